import { X509Certificate } from 'node:crypto';
import type { Validity } from '../../base/x509.ts';

const monthMs = 31 * 24 * 60 * 60 * 1000;

/**
 * A node's certificate is valid for three months, is renewed after two, and is backdated by one. A
 * clock that is wrong by a month therefore causes no refusals.
 */
export function validityFrom(nowMs: number): Validity {
  return { fromMs: nowMs - monthMs, untilMs: nowMs + 3 * monthMs };
}

/**
 * Renewal is also due after the clock was set back, because other nodes may see the certificate as
 * not yet valid.
 */
export function isRenewalDue(madeMs: number, nowMs: number): boolean {
  return nowMs < madeMs || nowMs >= madeMs + 2 * monthMs;
}

/** Takes the first certificate of a chain. */
export function validityOf(pem: string): Validity {
  const { validFromDate, validToDate } = new X509Certificate(pem);
  return { fromMs: validFromDate.getTime(), untilMs: validToDate.getTime() };
}
