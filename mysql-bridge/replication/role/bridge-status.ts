import type { LogIndex } from '../../../raft/core/types.ts';
import type { RebuildStage } from '../repair/core/rebuild-turn.ts';
import type { RepairStatus } from '../repair/core/repair-types.ts';
import type { Standstill } from './core/applier-policy.ts';
import type { RoleState } from './core/role-types.ts';

/** How a planned transfer ended, seen from the node that was primary. */
export interface TransferOutcome {
  readonly outcome: 'handed-over' | 'aborted' | 'refused';
  readonly reason: string;
}

export interface ServerFailure {
  /** Of the newest failure; null when the server ended, or was ended, by itself. */
  readonly code: string | null;
  readonly reason: string;
  /** Wall clock of the first one. */
  readonly sinceMs: number;
}

/** A running server exited by itself, or stopped answering. */
export interface ServerCrash {
  readonly reason: string;
  /** On the wall clock. */
  readonly atMs: number;
  /** The number of crashes since the node started, including this one. */
  readonly count: number;
}

export interface BridgeStatus {
  readonly state: RoleState;
  /** The node is shutting down. `state` is then the last role that the server had. */
  readonly isStopping: boolean;
  readonly reason: string;
  readonly sinceMs: number;
  readonly complaints: readonly string[];
  /** What the disk under the server has against writes; one of `complaints` too. */
  readonly diskFault: string | null;
  /** Why the server does not serve, from its first failure until it does; null while it serves. */
  readonly failure: ServerFailure | null;
  readonly lastCrash: ServerCrash | null;
  /** What this server cannot apply; null while everything passes. */
  readonly standstill: Standstill | null;
  readonly rebuild: RebuildStage;
  readonly repair: RepairStatus;
  readonly gtidExecuted: string;
  /** Everything up to it is in `gtidExecuted`. */
  readonly appliedIndex: LogIndex;
  readonly unackedTransactions: number;
  /** What a replica would need to apply before it could be the primary; 0 on a primary. */
  readonly takeOverMs: number;
  /** Who holds up the applier, in words. */
  readonly heldBy: string | null;
  /** The account for applications exists, or none is configured; known on a primary only. */
  readonly isAppAccountReady: boolean;
  /** Why it could not be made yet; null when that was not tried, or worked. */
  readonly appAccountFault: string | null;
  /** Whether the server had no transactions when it last became the primary. */
  readonly isFirstPrimary: boolean;
}
