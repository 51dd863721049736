import { type Entry, EntryKind } from '../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../raft/core/types.ts';
import { type AcceptedBatch, truncates } from './accepted-log.ts';
import { membershipIndexesMax, type StoredSnapshot, type StoredState } from './meta-codec.ts';
import { chainStart, encodeRecord } from './record-codec.ts';

/** A batch as it goes to disk, in any format. */
export interface WritePlan {
  /** Null unless entries are removed. */
  readonly truncateFrom: LogIndex | null;
  /** Null unless the batch compacts the log. */
  readonly snapshot: StoredSnapshot | null;
  readonly entries: readonly Entry[];
  /** For each entry, the buffers of its record. */
  readonly records: readonly (readonly Uint8Array[])[];
  /** The state of the log once the batch is durable. */
  readonly state: StoredState;
}

export interface WritePlanContext {
  readonly state: StoredState;
  readonly snapshot: StoredSnapshot | null;
  /** The checksum of a durable record. */
  readonly checksumAt: (index: LogIndex) => Promise<number>;
}

/** Takes the parts of a batch in their order: truncation, compaction, entries. */
export async function planWrite(
  accepted: AcceptedBatch,
  context: WritePlanContext,
): Promise<WritePlan> {
  const { batch } = accepted;
  const { entries } = batch;
  let { firstIndex, lastIndex, lastChecksum, recheckFrom, membershipIndexes } = context.state;
  const checksumAt = async (index: LogIndex): Promise<number> =>
    index < firstIndex
      ? (context.snapshot?.checksum ?? chainStart)
      : await context.checksumAt(index);

  const truncateFrom = truncates(accepted) ? batch.truncateFrom : null;
  if (truncateFrom !== null) {
    lastIndex = logIndex(truncateFrom - 1);
    lastChecksum = await checksumAt(lastIndex);
    recheckFrom = logIndex(Math.min(recheckFrom, truncateFrom));
    membershipIndexes = membershipIndexes.filter((index) => index < truncateFrom);
  }

  let snapshot: StoredSnapshot | null = null;
  if (batch.snapshot !== null) {
    const { index } = batch.snapshot.last;
    const isHeld = index <= lastIndex;
    snapshot = { meta: batch.snapshot, checksum: isHeld ? await checksumAt(index) : chainStart };
    firstIndex = logIndex(index + 1);
    if (!isHeld) [lastIndex, lastChecksum] = [index, chainStart];
  }

  const records = entries.map((entry) => {
    const { buffers, checksum } = encodeRecord(entry, lastChecksum);
    lastIndex = entry.index;
    lastChecksum = checksum;
    if (entry.kind === EntryKind.membership)
      membershipIndexes = [...membershipIndexes, entry.index].slice(-membershipIndexesMax);
    return buffers;
  });

  const sequence = context.state.sequence + 1;
  const hardState = batch.hardState ?? context.state.hardState;
  const state = {
    sequence,
    hardState,
    firstIndex,
    lastIndex,
    lastChecksum,
    recheckFrom,
    membershipIndexes,
  };
  return { truncateFrom, snapshot, entries, records, state };
}
