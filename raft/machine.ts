import type { Effect } from './core/effects.ts';
import type { Input } from './core/inputs.ts';
import type { SnapshotMeta } from './core/snapshot.ts';
import type { LogProgress, MachineStatus, MemberView } from './core/status.ts';
import type { LogIndex, Term } from './core/types.ts';

/** The state machine as `RaftNode` uses it. `RaftMachine` implements it. */
export interface Machine {
  /** Not reentrant. */
  step(input: Input): readonly Effect[];
  /** The view after the latest step. */
  readonly status: MachineStatus;
  /** The term in which this node leads, or null. Unlike `status`, it builds nothing. */
  readonly leadingTerm: Term | null;
  /** As in `status`. It builds nothing either, and the next step changes its fields. */
  readonly progress: LogProgress;
  readonly quorumRound: number;
  /** Whether only indexes have moved since this earlier status; see `isOnlyProgress`. */
  isOnlyProgressSince(shown: MemberView): boolean;
  /** The metadata for a snapshot at `index`; null unless that entry is applied. */
  describeSnapshot(index: LogIndex): SnapshotMeta | null;
}
