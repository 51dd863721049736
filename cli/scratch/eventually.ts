import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/errors.ts';

export const pauseMsMin = 50;

class WaitTimeout extends Error {
  override readonly name = 'WaitTimeout';
}

/** A failed assertion, or an inner wait that timed out. */
const finalErrors: readonly string[] = ['AssertionError', 'AssertionFailure', 'WaitTimeout'];

/**
 * Asks until the answer is not null. A failed assertion ends the wait at once, and any other
 * rejection counts as "not yet". It pauses for a tenth of the time that it has waited so far, so
 * that requests to a cluster do not keep a core busy.
 */
export async function eventually<Answer>(
  ask: () => Promise<Answer | null>,
  what: string,
  timeoutMs: number,
  pauseMsMax = 300,
): Promise<Answer> {
  const startedMs = performance.now();
  const waitedMs = (): number => performance.now() - startedMs;
  let last: unknown = null;
  while (waitedMs() < timeoutMs) {
    const answer = await ask().catch((thrown: unknown) => {
      if (thrown instanceof Error && finalErrors.includes(thrown.name)) throw thrown;
      last = thrown;
      return null;
    });
    if (answer !== null) return answer;
    await delay(Math.min(pauseMsMax, Math.max(pauseMsMin, waitedMs() / 10)));
  }
  const message = `waited ${timeoutMs} ms in vain until ${withLastError(what, last)}`;
  throw new WaitTimeout(message, { cause: last });
}

export function withLastError(what: string, last: unknown): string {
  return last === null ? what : `${what} (last error: ${messageOf(last)})`;
}
