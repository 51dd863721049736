import type { Validity } from '../../base/x509.ts';

const monthMs = 31 * 24 * 60 * 60 * 1000;

/**
 * What a node shows holds for three months, is renewed after two, and was made out a month early: a
 * clock that is wrong by a month refuses nobody.
 */
export function validityFrom(nowMs: number): Validity {
  return { fromMs: nowMs - monthMs, untilMs: nowMs + 3 * monthMs };
}

/** A clock that was set back has made certificates that do not hold yet for others. */
export function isRenewalDue(madeMs: number, nowMs: number): boolean {
  return nowMs < madeMs || nowMs >= madeMs + 2 * monthMs;
}
