import { setTimeout as delay } from 'node:timers/promises';

const pauseMsMin = 50;
const pauseMsMax = 300;
/**
 * For what cannot be seen to have failed. Long enough for a machine that has something else to do.
 */
const lastResortMs = 240_000;

/**
 * Asks until the answer is not null; rejections count as "not yet". It pauses for a tenth of the
 * time that it has waited so far, so that questions to a cluster do not keep a core busy.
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
  while (performance.now() - startedMs < timeoutMs) {
    const answer = await ask().catch((thrown: unknown) => {
      last = thrown;
      return null;
    });
    if (answer !== null) return answer;
    await delay(pauseMsAfter(performance.now() - startedMs));
  }
  throw new Error(`waited ${timeoutMs} ms in vain until ${what}`, { cause: last });
}
