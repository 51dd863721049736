import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/errors.ts';
import { deadlineScale } from './deadline-scale.ts';

const pauseMsMin = 50;
const pauseMsMax = 300;
/** After this time a wait prints what it is for, so that a run that hangs explains itself. */
const noticeMs = 20_000;
/** The longest wait. Programs outside vitest get more time, because they move gigabytes. */
export const lastResortMs: number =
  (process.env['VITEST'] === undefined ? 60_000 : 40_000) * deadlineScale;

class WaitTimeout extends Error {
  override readonly name = 'WaitTimeout';
}

/** A failed assertion of vitest, Node or binraft, or an inner wait that timed out. */
const finalErrors: readonly string[] = ['AssertionError', 'AssertionFailure', 'WaitTimeout'];

/**
 * Asks until the answer is not null. A failed assertion ends the wait at once, and any other
 * rejection counts as "not yet". It pauses for a tenth of the time that it has waited so far, so
 * that requests to a cluster do not keep a core busy.
 */
export async function eventually<Answer>(
  ask: () => Promise<Answer | null>,
  what: string,
  timeoutMs: number = lastResortMs,
): Promise<Answer> {
  const pauseMsAfter = (waitedMs: number): number =>
    Math.min(pauseMsMax, Math.max(pauseMsMin, waitedMs / 10));
  return await poll(ask, { what, timeoutMs, pauseMsAfter });
}

/** For a condition that is cheap to test: it is tested often, however long the wait is. */
export async function until(condition: () => boolean, what: string): Promise<void> {
  const ask = async (): Promise<true | null> => (condition() ? true : null);
  await poll(ask, { what, timeoutMs: lastResortMs, pauseMsAfter: () => pauseMsMin });
}

interface Polling {
  readonly what: string;
  readonly timeoutMs: number;
  readonly pauseMsAfter: (waitedMs: number) => number;
}

async function poll<Answer>(
  ask: () => Promise<Answer | null>,
  { what, timeoutMs, pauseMsAfter }: Polling,
): Promise<Answer> {
  const startedMs = performance.now();
  let last: unknown = null;
  const awaited = (): string => (last === null ? what : `${what} (last error: ${messageOf(last)})`);
  const printNotice = (): boolean => process.stderr.write(`still waiting until ${awaited()}\n`);
  using _notice = setTimeout(printNotice, noticeMs).unref();
  while (performance.now() - startedMs < timeoutMs) {
    const answer = await ask().catch((thrown: unknown) => {
      if (thrown instanceof Error && finalErrors.includes(thrown.name)) throw thrown;
      last = thrown;
      return null;
    });
    if (answer !== null) return answer;
    await delay(pauseMsAfter(performance.now() - startedMs));
  }
  throw new WaitTimeout(`waited ${timeoutMs} ms in vain until ${awaited()}`, { cause: last });
}
