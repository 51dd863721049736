import { setImmediate as nextTurn } from 'node:timers/promises';
import type { QueuedOutput } from '../../base/queued-output.ts';
import type { Appended, AuditDestination } from './destination.ts';
import { nextLines } from './lines.ts';

/** The most that the main thread writes at once, and that a line of the node's log waits for. */
const chunkBytesMax = 32 * 1024;

/** The node's standard output, from which the journal or a container runtime collects lines. */
export function standardOutput(output: Pick<QueuedOutput, 'writeWhenIdle'>): AuditDestination {
  return {
    async append(lines: Buffer): Promise<Appended> {
      let writtenBytes = 0;
      while (writtenBytes < lines.length) {
        const chunk = nextLines(lines.subarray(writtenBytes), chunkBytesMax);
        const failure = await output.writeWhenIdle(chunk);
        if (failure !== null) return { writtenBytes, failure };
        writtenBytes += chunk.length;
        await nextTurn();
      }
      return { writtenBytes, failure: null };
    },
    sync: () => Promise.resolve(),
    close: () => Promise.resolve(),
  };
}
