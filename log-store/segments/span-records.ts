import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { findRecord, recordIndexAt, recordLengthAt } from '../record-codec.ts';
import { batchHeaderLength, decodeBatchHeader } from './batch-codec.ts';
import type { Span } from './segment-index.ts';

// Finds the records in the bytes of a span. Pure.

/**
 * The records from `first` on, unchecked. Each length leads to the next record. Where one is
 * damaged, the record is searched for, so that damage costs only the entries that it has hit. If a
 * record cannot be found, the list ends with the bytes in its place.
 */
export function recordsOf(bytes: Buffer, span: Span, first: LogIndex): Uint8Array[] {
  const records: Uint8Array[] = [];
  const recordAt = (at: number): Uint8Array => bytes.subarray(at, at + recordLengthAt(bytes, at));
  for (let [index, offset]: [number, number] = [span.firstIndex, 0]; index <= span.lastIndex;) {
    const headerLength = batchHeaderLength(bytes, offset);
    if (headerLength !== null) {
      offset += headerLength;
      continue;
    }
    if (recordIndexAt(bytes, offset) !== index) {
      index = Math.max(index, first);
      const found = findRecord(bytes, logIndex(index));
      if (found === null) return [...records, recordAt(offset)];
      offset = found;
    }
    if (index >= first) records.push(recordAt(offset));
    offset += recordLengthAt(bytes, offset);
    index += 1;
  }
  return records;
}

/**
 * Where a damaged record is written again: after the previous record and any intact batch headers,
 * or at the start of the span if the previous record is not needed. That is never later than where
 * it was, so no intact entry is overwritten. Null if a needed record is damaged.
 */
export function offsetToRestore(
  bytes: Buffer,
  index: LogIndex,
  { salt, isFirst }: { readonly salt: number; readonly isFirst: boolean },
): number | null {
  const previous = findRecord(bytes, logIndex(index - 1));
  if (previous === null) return isFirst ? 0 : null;
  let offset = previous + recordLengthAt(bytes, previous);
  while (decodeBatchHeader(bytes, offset, salt) !== null)
    offset += batchHeaderLength(bytes, offset) ?? 0;
  return offset;
}
