import { type LogIndex, logIndex, type NodeId } from '../../../raft/core/types.ts';

/** A member's durably applied index; null while it is unknown. */
export interface MemberApplied {
  readonly id: NodeId;
  readonly durablyAppliedIndex: LogIndex | null;
}

export interface CompactionFacts {
  readonly firstIndex: LogIndex;
  readonly commitIndex: LogIndex;
  /** This node's durably applied index; null on a witness. */
  readonly durablyAppliedIndex: LogIndex | null;
  /**
   * The newest entry in the newest snapshot that this node can give to others; 0 when it has none.
   */
  readonly snapshotIndex: LogIndex;
  /** Every other member that has a state. Witnesses have none. */
  readonly others: readonly MemberApplied[];
  /** About how many bytes one entry takes in the log. */
  readonly entryBytes: number;
}

export interface CompactionLimits {
  /**
   * Entries that are kept although nobody needs them: a node that was away for a moment is not sent
   * a snapshot for it.
   */
  readonly entriesKept: number;
  /** A larger log is compacted up to the newest snapshot, even if a member needs the entries. */
  readonly entriesMax: number;
  readonly bytesMax: number;
}

/**
 * Returns how far a node may compact its log now, or null. The usual limit is what every member has
 * durably applied. A log above its size limits is compacted up to a snapshot instead, but never
 * past what this node has durably applied. Without a snapshot the log grows rather than lose
 * entries.
 *
 * A witness has no snapshots, and its log may have the last copy of an entry. So it compacts only
 * committed entries that the others have durably applied, and nothing while that is unknown.
 */
export function compactionIndex(facts: CompactionFacts, limits: CompactionLimits): LogIndex | null {
  const { firstIndex, commitIndex, snapshotIndex, others, entryBytes } = facts;
  const isStateKnown = facts.durablyAppliedIndex !== null || others.length > 0;
  const settled = Math.min(facts.durablyAppliedIndex ?? commitIndex, commitIndex);
  const slowest = others.reduce(
    (least, other) => Math.min(least, other.durablyAppliedIndex ?? 0),
    isStateKnown ? settled : 0,
  );
  const count = settled + 1 - firstIndex;
  const isTooLarge = count > limits.entriesMax || count * entryBytes > limits.bytesMax;
  const covered = isTooLarge ? Math.min(snapshotIndex, settled) : 0;
  const behindAll = Math.min(slowest, settled - limits.entriesKept);
  const index = Math.max(behindAll, covered);
  return index >= firstIndex ? logIndex(index) : null;
}
