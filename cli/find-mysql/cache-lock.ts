import type { Clock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { acquireDirectoryLock } from '../../node/directory/directory-lock.ts';

const pollMs = 250;
const waitMinutesMax = 30;

/**
 * Waits until no other process fills this cache directory. The lock only avoids duplicate work: a
 * process in another container does not see it. Rejects with DATA_IN_USE after a long wait.
 */
export async function lockCache(
  directory: string,
  purpose: string,
  { clock, signal }: { readonly clock: Clock; readonly signal?: AbortSignal },
): Promise<AsyncDisposable> {
  const message = `another process has been filling ${directory} for ${waitMinutesMax} minutes; stop it, and try again`;
  const endMs = clock.monotonicMs() + waitMinutesMax * 60_000;
  for (;;) {
    try {
      return await acquireDirectoryLock(directory, purpose, message);
    } catch (thrown) {
      if (codeOf(thrown) !== 'DATA_IN_USE' || clock.monotonicMs() >= endMs) throw thrown;
    }
    await clock.delay(pollMs, signal === undefined ? {} : { signal });
  }
}
