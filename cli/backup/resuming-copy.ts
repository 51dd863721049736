import { AbsenceWait } from '../../base/absence.ts';
import type { Clock } from '../../base/clock.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import { SnapshotGoneError } from '../../raft/errors.ts';

const retryMs = 1000;

/** The same snapshot, whose reads wait for an absent node and continue at the same byte. */
export function resumingCopy(
  copy: SnapshotCopy,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): SnapshotCopy {
  const absence = new AbsenceWait(clock);
  return {
    manifest: copy.manifest,
    async *read(file, from) {
      for (let at = from; ; await clock.delay(retryMs, { signal })) {
        try {
          for await (const chunk of copy.read(file, at)) {
            absence.answered();
            at += chunk.length;
            yield chunk;
          }
          return;
        } catch (thrown) {
          endOnAssertion(thrown);
          if (thrown instanceof SnapshotGoneError || !absence.mayRetry()) throw thrown;
        }
      }
    },
  };
}
