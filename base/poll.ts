import type { Clock } from './clock.ts';

/**
 * Runs `task` every `everyMs` until the returned function is called. A run is skipped while the
 * previous one is still in progress. `task` must handle its own errors. This is for commands and
 * for short waits: a node's lasting work belongs in `background-tasks.ts`.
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
