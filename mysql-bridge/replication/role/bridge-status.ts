import type { LogIndex } from '../../../raft/core/types.ts';
import type { DataState } from '../../consistency/repair/core/data-states.ts';
import type { RebuildStage } from '../../consistency/repair/core/rebuild-turn.ts';
import type { RepairStatus } from '../../consistency/repair/core/repair-types.ts';
import type { ServerDiskFault } from '../../server/mysql-server.ts';
import type { ReplicationStop } from './core/applier-policy.ts';
import type { ServerCondition } from './core/reaction-policy.ts';
import type { RoleState } from './core/role-types.ts';

/** How a planned transfer ended, seen from the node that was primary. */
export interface TransferOutcome {
  readonly outcome: 'handed-over' | 'aborted' | 'refused' | 'unknown';
  readonly reason: string;
}

export interface ServerFailure {
  /** The error code of the latest failure; null if the server exited or was fenced. */
  readonly code: string | null;
  readonly reason: string;
  /** The wall-clock time of the first failure. */
  readonly sinceMs: number;
}

/** A running server exited by itself, or stopped answering. */
export interface ServerCrash {
  readonly reason: string;
  /** The time of the crash, on the wall clock. */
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
  /** Why the server's disk does not accept writes. Also listed in `complaints`. */
  readonly diskFault: ServerDiskFault | null;
  /** Set while a replica that applies the log awaits a reseed. Also listed in `complaints`. */
  readonly reseedNotice: string | null;
  readonly condition: ServerCondition;
  /** Why no write succeeds on this primary; null if nothing is known to stop them. */
  readonly writeObstacle: string | null;
  /** Why the server does not serve, from its first failure until it does; null while it serves. */
  readonly failure: ServerFailure | null;
  readonly lastCrash: ServerCrash | null;
  /** See `DamageMachine` for these two. */
  readonly repeatedCrashes: string | null;
  readonly mayBeDamaged: boolean;
  /** The transaction at which replication has stopped; null if it has not. */
  readonly replicationStop: ReplicationStop | null;
  readonly dataState: DataState;
  readonly rebuild: RebuildStage;
  readonly repair: RepairStatus;
  readonly gtidExecuted: string;
  /** Every transaction up to this log index is in `gtidExecuted`. */
  readonly appliedIndex: LogIndex;
  readonly unackedTransactions: number;
  /** How long a replica would need to apply its backlog before a promotion; 0 on a primary. */
  readonly takeOverMs: number;
  /** A description of the session that blocks the applier. */
  readonly heldBy: string | null;
  /** The account for applications exists, or none is configured; known on a primary only. */
  readonly isAppAccountReady: boolean;
  /** Why the application account could not be created; null if no attempt has failed. */
  readonly appAccountFault: string | null;
  /** The users whose password files this primary does not apply. */
  readonly outdatedUsers?: readonly string[];
  /** Whether the server had no transactions when it last became the primary. */
  readonly isFirstPrimary: boolean;
}
