import type { Effect } from './core/effects.ts';
import type { Input } from './core/inputs.ts';
import type { SnapshotMeta } from './core/snapshot.ts';
import type { MachineStatus } from './core/status.ts';
import type { LogIndex, Term } from './core/types.ts';

/** The state machine as `RaftNode` uses it. `RaftMachine` implements it. */
export interface Machine {
  /** Not reentrant. */
  step(input: Input): readonly Effect[];
  /** The view after the latest step. */
  readonly status: MachineStatus;
  /** The term in which this node leads, or null. Unlike `status`, it builds nothing. */
  readonly leadingTerm: Term | null;
  /** The metadata for a snapshot at `index`; null unless that entry is applied. */
  describeSnapshot(index: LogIndex): SnapshotMeta | null;
}
