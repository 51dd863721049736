import type { SnapshotMeta } from './snapshot.ts';
import type { RaftState } from './state.ts';
import { type LogIndex, logIndex } from './types.ts';

// Dropping the front of the log (Raft thesis §5.1). Each node does it on its own; the leader is not
// asked.

/**
 * Drops the entries up to `upTo`, but never one that is not yet applied or durable here (HAZARDS
 * "compaction past an unapplied index"). Applied entries are committed, so they will never be
 * replaced. A node without a database applies nothing, and is limited by the commit index; only the
 * caller knows which of its entries other nodes still need.
 */
export function compact(state: RaftState, upTo: LogIndex): void {
  const { log, writes } = state;
  const settled = state.isStateless ? log.commitIndex : log.appliedIndex;
  const index = Math.min(upTo, settled, writes.persistedIndex);
  if (index <= log.base.index) return;
  const meta = snapshotAt(state, logIndex(index));
  if (meta !== null) state.compact(meta);
}

/**
 * The metadata for a snapshot at `index`, which must be in the log. Null if the configuration at
 * that index is no longer known; the caller then needs a later index.
 */
export function snapshotAt(state: RaftState, index: LogIndex): SnapshotMeta | null {
  const membership = state.memberships.at(index);
  if (membership === null) return null;
  const last = state.log.idAt(index);
  return { last, membership: membership.index === 0 ? null : membership };
}
