import { type Entry, EntryKind } from '../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../raft/core/types.ts';
import { type AcceptedBatch, truncates } from './accepted-log.ts';
import { membershipIndexesMax, type StoredSnapshot, type StoredState } from './meta-codec.ts';
import { chainStart, encodeRecord } from './record-codec.ts';

/** A batch as it goes to disk. */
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

/** The truncation and the compaction of a batch, with the state of the log after only these. */
export type Removals = Pick<WritePlan, 'truncateFrom' | 'snapshot' | 'state'>;

export interface Checksums {
  /** The checksum of a durable record. */
  checksumAt(index: LogIndex): Promise<number>;
}

/** The truncation comes first, and then the compaction. */
export async function planRemovals(
  accepted: AcceptedBatch,
  context: Pick<WritePlan, 'state' | 'snapshot'> & { readonly checksums: Checksums },
): Promise<Removals> {
  const { batch } = accepted;
  let { firstIndex, lastIndex, lastChecksum, membershipIndexes } = context.state;
  const checksumAt = async (index: LogIndex): Promise<number> =>
    index < firstIndex
      ? (context.snapshot?.checksum ?? chainStart)
      : await context.checksums.checksumAt(index);

  const truncateFrom = truncates(accepted) ? batch.truncateFrom : null;
  if (truncateFrom !== null) {
    lastIndex = logIndex(truncateFrom - 1);
    lastChecksum = await checksumAt(lastIndex);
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

  const changed = { firstIndex, lastIndex, lastChecksum, membershipIndexes };
  return { truncateFrom, snapshot, state: { ...context.state, ...changed } };
}

/** Encodes the entries, which follow the removals. */
export function planWrite(batch: AcceptedBatch['batch'], removals: Removals): WritePlan {
  const { entries } = batch;
  const { truncateFrom, snapshot, state: before } = removals;
  const { firstIndex } = before;
  let { lastIndex, lastChecksum, membershipIndexes } = before;
  const records = entries.map((entry) => {
    const { buffers, checksum } = encodeRecord(entry, lastChecksum);
    lastIndex = entry.index;
    lastChecksum = checksum;
    if (entry.kind === EntryKind.membership)
      membershipIndexes = [...membershipIndexes, entry.index].slice(-membershipIndexesMax);
    return buffers;
  });

  const sequence = before.sequence + 1;
  const hardState = batch.hardState ?? before.hardState;
  const state = { sequence, hardState, firstIndex, lastIndex, lastChecksum, membershipIndexes };
  return { truncateFrom, snapshot, entries, records, state };
}
