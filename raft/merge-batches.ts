import type { LogBatch } from './log-store.ts';

/**
 * Returns one batch with the effect of `first` followed by `second`. Group commit uses it, so that
 * all batches that wait during a write share the next sync. `second` must be valid for the log that
 * `first` leaves.
 */
export function mergeBatches(first: LogBatch, second: LogBatch): LogBatch {
  const cut = second.truncateFrom ?? Infinity;
  const compacted = second.snapshot?.last.index ?? 0;
  // A batch's entries come after its snapshot, so drop those that the snapshot covers.
  const isCut = first.entries.some(({ index }) => index >= cut || index <= compacted);
  const kept = isCut
    ? first.entries.filter(({ index }) => index < cut && index > compacted)
    : first.entries;
  return {
    hardState: second.hardState ?? first.hardState,
    truncateFrom: mergedTruncation(first, second),
    snapshot: second.snapshot ?? first.snapshot,
    entries: kept.length === 0 ? second.entries : [...kept, ...second.entries],
  };
}

function mergedTruncation(first: LogBatch, second: LogBatch): LogBatch['truncateFrom'] {
  if (second.truncateFrom === null) return first.truncateFrom;
  if (first.truncateFrom !== null) {
    return first.truncateFrom < second.truncateFrom ? first.truncateFrom : second.truncateFrom;
  }
  // If only entries of `first` are truncated, the store never gets them, and removes nothing.
  const firstAppended = first.entries[0]?.index;
  if (firstAppended !== undefined && second.truncateFrom >= firstAppended) return null;
  return second.truncateFrom;
}
