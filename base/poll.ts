import type { Clock } from './clock.ts';

/**
 * Runs `task` every `everyMs` until the returned function is called. A run is skipped while the
 * previous one is still in progress. `task` must handle its own errors.
 */
export function poll(
  clock: Clock,
  { everyMs, startsNow = false }: { readonly everyMs: number; readonly startsNow?: boolean },
  task: () => Promise<void>,
): () => void {
  let isRunning = false;
  const run = async (): Promise<void> => {
    if (isRunning) return;
    isRunning = true;
    try {
      await task();
    } finally {
      isRunning = false;
    }
  };
  const stop = clock.every(everyMs, () => void run());
  if (startsNow) void run();
  return stop;
}

/**
 * Runs `task` again and again until `signal` is aborted, with a pause after each run. Unlike
 * `poll`, it rests even after a slow run, and rejects if `task` does.
 */
export async function pollUntilAborted(
  clock: Clock,
  { pauseMs, signal }: { readonly pauseMs: number | (() => number); readonly signal: AbortSignal },
  task: () => Promise<void>,
): Promise<void> {
  while (!signal.aborted) {
    await task();
    if (signal.aborted) return;
    const ms = typeof pauseMs === 'number' ? pauseMs : pauseMs();
    await clock.delay(ms, { signal }).catch(() => undefined);
  }
}
