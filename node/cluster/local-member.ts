import type { HandOverCheck } from '../../mysql-bridge/consistency/verify/hand-over-check.ts';
import type { WarmthStatus } from '../../mysql-bridge/server-state/warming/core/warmth.ts';
import type { SnapshotRequestResult } from '../../mysql-bridge/storage/snapshot/snapshot-schedule.ts';
import type { SessionList } from '../../proxy/index.ts';
import type { NodeDrain } from './drain.ts';
import type { MemberReport, MemberRequest } from './member-change.ts';
import type { MovedSessions } from './moved-sessions.ts';
import type { LatencyReport } from './status/latency-report.ts';
import type { NodeStatus } from './status/node-status.ts';
import type { StatementRequest, SuspectStatement } from './status/suspect-statement.ts';
import type { ReplayLeader } from './stuck-transactions.ts';

/** How a leadership transfer (switchover) ended. */
export interface TransferReport {
  /** `unknown`: the leader was asked and did not answer. */
  readonly outcome: 'handed-over' | 'aborted' | 'refused' | 'unknown';
  readonly reason: string;
  readonly from: string;
  readonly to: string | null;
  readonly durationMs: number;
  /**
   * Set after `handed-over`: whether `to` accepts writes. If not, `reason` says what is pending.
   */
  readonly isServing?: boolean;
  /** Set if `isServing`. */
  readonly sessions?: MovedSessions;
}

/** The answer to a request to warm a replica at full speed. */
export interface WarmReport {
  /** Null if the node is not a replica that is being warmed, or does not answer. */
  readonly warmth: WarmthStatus | null;
}

/** How a request to take a snapshot ended. */
export interface SnapshotReport {
  /** `unknown`: `node` was asked and did not answer. */
  readonly outcome: SnapshotRequestResult['outcome'] | 'unknown';
  readonly reason: string;
  /** The node that takes the snapshot, or that would have taken it. */
  readonly node: string;
}

/** How a request to restart one node ended. */
export interface RestartReport {
  /** `restarting`: the node stops now, and then starts again. `unknown`: it did not answer. */
  readonly outcome: 'restarting' | 'refused' | 'unknown';
  readonly reason: string;
}

/** How a request to keep data that is marked for rebuild was received. */
export interface KeepReport {
  /** After `begun`, the node's status has the result. `unknown`: it did not answer. */
  readonly outcome: 'begun' | 'refused' | 'unknown';
  readonly reason: string;
}

/** What this node can report and do by itself. No method contacts another node's admin port. */
export interface LocalMember {
  status(): NodeStatus;
  latency(): LatencyReport;
  /** The client sessions on this node's MySQL. */
  sessions(): Promise<SessionList>;
  /** See `Bridge.transfer`. Null lets Raft choose. Never rejects. */
  transfer(
    target: string | null,
    confirm?: (signal: AbortSignal) => Promise<void>,
  ): Promise<TransferReport>;
  /** Verifies the target of a switchover. Needs MySQL. */
  readonly handOver?: Pick<HandOverCheck, 'confirm' | 'prepare'>;
  /** See `ReplicaWarmer.hurry`. Needs MySQL. */
  warm?(): Promise<WarmthStatus | null>;
  /** See `Repairs.keep`. Needs MySQL. */
  keepMarked?(): boolean;
  /** Takes this node out of service. */
  readonly drain?: Pick<NodeDrain, 'recordReadyCheck' | 'set'>;
  /** Shows, replaces or skips a transaction, which only a leader can. Needs MySQL. */
  readonly replay?: ReplayLeader;
  /** Proposes a membership change, which only a leader can. Never rejects. */
  changeMembers(request: MemberRequest): Promise<MemberReport>;
  /** Starts a snapshot of this node's MySQL. */
  takeSnapshot(): SnapshotRequestResult;
  /** The statements that ran when servers died, including a death that has only just happened. */
  suspects(): Promise<readonly SuspectStatement[]>;
  /** Applies what a peer or an operator reports about statements that may crash MySQL. */
  applyStatementRequest(statements: StatementRequest): void;
}
