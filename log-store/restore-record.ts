import type { Entry } from '../raft/core/entry.ts';
import { logIndex } from '../raft/core/types.ts';
import type { DurableLog } from './durable-log.ts';
import { encodeRecord } from './record-codec.ts';
import type { RecordReader } from './record-reader.ts';

/**
 * Overwrites the damaged record of an entry. Returns false unless the new record closes the
 * checksum chain between its neighbours, as far as the next one is intact. The log's outline must
 * match the disk at the time of the call.
 */
export async function restoreRecord(
  entry: Entry,
  log: DurableLog,
  reader: RecordReader,
): Promise<boolean> {
  const { index } = entry;
  const { firstIndex, lastIndex, lastChecksum } = log.state;
  const overwrite = log.segments.restorerOf(index);
  const next = logIndex(index + 1);
  const [previous, expected] = await Promise.allSettled([
    index === firstIndex ? log.baseChecksum : reader.checksumAt(logIndex(index - 1)),
    index === lastIndex
      ? lastChecksum
      : reader
          .range({ first: next, last: next, bytesMax: 1, countMin: 1 })
          .then(([record]) => record?.previousChecksum),
  ]);
  if (previous.status === 'rejected') return false;
  const { buffers, checksum } = encodeRecord(entry, previous.value);
  if (expected.status === 'fulfilled' && expected.value !== checksum) return false;
  return await overwrite(Buffer.concat(buffers));
}
