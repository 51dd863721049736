import type { Clock } from './clock.ts';

/**
 * Returns true once `work` is done, and false if `ms` pass first. Rejects as `work` does, but a
 * rejection after the deadline is ignored.
 */
export async function withinDeadline(
  work: Promise<void>,
  ms: number,
  clock: Clock,
): Promise<boolean> {
  const timeout = new AbortController();
  const late = clock.delay(ms, { signal: timeout.signal }).then(
    () => false,
    () => false,
  );
  work.catch(() => undefined);
  try {
    return await Promise.race([work.then(() => true), late]);
  } finally {
    timeout.abort();
  }
}
