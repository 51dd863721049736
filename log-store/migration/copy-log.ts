import { promisify } from 'node:util';
import { logIndex } from '../../raft/core/types.ts';
import { logStoreCorrupt } from '../errors.ts';
import { chainStart, encodeRecord, recordLength } from '../record-codec.ts';
import type { SegmentFiles } from '../segments/segment-files.ts';
import { emptySegment, type Segment, SegmentIndex } from '../segments/segment-index.ts';
import { SegmentWriter } from '../segments/segment-writer.ts';
import type { FoundLog } from './found-log.ts';

/** The payload of one read. More small records would outlive V8's young generation. */
const chunkBytesMax = 256 * 1024;
const chunksPerWrite = 16;

export interface CopyTarget {
  readonly files: SegmentFiles;
  /** No segment of the log has this number, or a later one. */
  readonly firstSegment: number;
  readonly segmentBytes: number;
  readonly onCopied: (bytes: number) => void;
}

/**
 * Durably writes every record into new segments, and returns their indexes. The records keep their
 * checksums. They get no batch headers, so a recovery ignores the files until a checkpoint names
 * them. Rejects with LOG_STORE_CORRUPT unless the checksum chain is whole.
 */
export async function copyLog(log: FoundLog, target: CopyTarget): Promise<readonly Segment[]> {
  const { files, segmentBytes } = target;
  const { firstIndex, lastIndex: last, lastChecksum } = log.state;
  const index = new SegmentIndex([emptySegment(target.firstSegment)], logIndex(firstIndex - 1));
  const bytesMax = Math.min(chunkBytesMax, segmentBytes);
  let [first, checksum, copiedBytes] = [firstIndex, log.snapshot?.checksum ?? chainStart, 0];

  const hasMore = (): boolean => first <= last && index.active.bytes < segmentBytes;
  const nextChunk = async (): Promise<Buffer> => {
    const buffers: Uint8Array[] = [];
    for (const record of await log.reader.range({ first, last, bytesMax, countMin: 1 })) {
      const encoded = encodeRecord(record.entry, checksum);
      if (encoded.checksum !== record.checksum) {
        const reason = `it was written behind another entry ${first - 1} than the one that is there`;
        throw logStoreCorrupt({ index: first, reason });
      }
      buffers.push(...encoded.buffers);
      index.addRecord(recordLength(record.entry));
      [first, checksum] = [logIndex(first + 1), encoded.checksum];
    }
    return Buffer.concat(buffers);
  };

  while (first <= last) {
    if (index.active.bytes > 0) index.beginSegment();
    await using closers = new AsyncDisposableStack();
    const writer = await SegmentWriter.open(files.pathOf(index.active.number), { isEmpty: true });
    closers.defer(() => writer.close());
    while (hasMore()) {
      const start = index.active.bytes;
      const chunks: Buffer[] = [];
      while (hasMore() && chunks.length < chunksPerWrite) chunks.push(await nextChunk());
      await promisify(writer.write.bind(writer))(chunks, start);
      copiedBytes += index.active.bytes - start;
      target.onCopied(copiedBytes);
    }
  }
  if (checksum === lastChecksum) return index.segments;
  throw logStoreCorrupt({ index: last, reason: 'it is not the entry that was written last' });
}
