import { type LogIndex, logIndex } from '../raft/core/types.ts';
import { logStoreCorrupt, readFailure } from './errors.ts';
import type { LogOutline } from './log-outline.ts';
import { chainStart, type DecodedRecord, decodeRecord } from './record-codec.ts';

export interface RecordRange {
  readonly first: LogIndex;
  readonly last: LogIndex;
  /** Reading ends once so many payload bytes are reached, but never before `countMin` records. */
  readonly bytesMax: number;
  readonly countMin: number;
}

/**
 * Yields the stored records of a range in groups, unchecked, as they are at the time of the call.
 * The reader stops when it has enough.
 */
export type RecordSource = (range: RecordRange) => AsyncIterable<readonly Uint8Array[]>;

/** Reads records, and checks all that can be known of them without a second copy of the log. */
export class RecordReader {
  readonly #source: RecordSource;
  readonly #outline: LogOutline;

  constructor(source: RecordSource, outline: LogOutline) {
    this.#source = source;
    this.#outline = outline;
  }

  /**
   * Consecutive records: none is missing, checksums hold, each stands in its place and term and
   * fits the one before it. Rejects with LOG_STORE_CORRUPT, naming the first that does not.
   */
  async range(range: RecordRange): Promise<DecodedRecord[]> {
    // Like the source, this sees the log as it is now, whatever is written during the read.
    const outline = this.#outline.part(range.first, range.last);
    const found: DecodedRecord[] = [];
    let bytes = 0;
    let next = range.first;
    try {
      for await (const values of this.#source(range)) {
        for (const value of values) {
          const record = checkRecord(outline, { index: next, value });
          checkChain(found.at(-1), record);
          found.push(record);
          next = logIndex(next + 1);
          bytes += record.entry.payload.length;
          const isEnough = bytes >= range.bytesMax && found.length >= range.countMin;
          if (isEnough || next > range.last) return found;
        }
      }
      throw missing(next, 'it is missing, and so are all behind it');
    } catch (thrown) {
      throw readFailure(next, thrown);
    }
  }

  /** The checksum of one record, whole but for its term: the outline may be ahead of the disk. */
  async checksumAt(index: LogIndex): Promise<number> {
    try {
      const range = { first: index, last: index, bytesMax: 1, countMin: 1 };
      for await (const [value] of this.#source(range))
        if (value !== undefined) return decode({ index, value }).checksum;
      throw missing(index, 'it is missing');
    } catch (thrown) {
      throw readFailure(index, thrown);
    }
  }
}

interface StoredRecord {
  readonly index: LogIndex;
  readonly value: Uint8Array;
}

/** What can be checked of a record without its neighbours. */
function checkRecord(outline: LogOutline, stored: StoredRecord): DecodedRecord {
  const record = decode(stored);
  const { index } = stored;
  const expectedTerm = outline.termAt(index);
  if (record.entry.term !== expectedTerm) {
    const reason = `it is of term ${record.entry.term}, the log has term ${expectedTerm} there`;
    throw logStoreCorrupt({ index, reason });
  }
  if (index === 1 && record.previousChecksum !== chainStart) {
    throw logStoreCorrupt({ index, reason: 'it follows another entry, but is the first' });
  }
  return record;
}

/** That `record` was written behind `previous`, and not behind an entry that this one replaced. */
export function checkChain(previous: DecodedRecord | undefined, record: DecodedRecord): void {
  if (previous === undefined || record.previousChecksum === previous.checksum) return;
  const { index } = record.entry;
  const reason = `it was written behind another entry ${index - 1} than the one that is there`;
  throw logStoreCorrupt({ index, reason });
}

function decode({ index, value }: StoredRecord): DecodedRecord {
  const result = decodeRecord(value, index);
  if (result.kind === 'damaged') throw logStoreCorrupt({ index, reason: result.reason });
  return result.record;
}

function missing(index: LogIndex, reason: string): Error {
  return logStoreCorrupt({ index, reason });
}
