import type { Readable } from 'node:stream';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import type { ReadRequest } from '../../mysql-bridge/server-state/warming/core/read-stock.ts';
import type { ReadAnswer } from '../../mysql-bridge/server-state/warming/read-supplier.ts';
import type {
  CloneReply,
  CloneRequest,
} from '../../mysql-bridge/storage/snapshot/clone-protocol.ts';
import type { SnapshotLabel } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { LogStart } from '../../mysql-bridge/storage/snapshot/log-start.ts';
import type { TunnelRequest } from '../../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import type { SessionList } from '../../proxy/index.ts';
import type { BootstrapReport, BootstrapRequest } from './declared/bootstrap.ts';
import type { DrainReport, DrainRequest } from './drain.ts';
import type {
  KeepReport,
  RestartReport,
  SnapshotReport,
  TransferReport,
  WarmReport,
} from './local-member.ts';
import type { MemberReport, MemberRequest } from './member-change.ts';
import type { LatencyReport } from './status/latency-report.ts';
import type { ExitError, NodeStatus } from './status/node-status.ts';
import type { StatementRequest, SuspectStatement } from './status/suspect-statement.ts';
import type { DecisionRequest, ReplayReport } from './stuck-transactions.ts';
import type { TimelinePart } from './timeline/timeline-event.ts';

/** The address at which a member takes requests from other nodes. */
export interface AdminPeer {
  readonly id: string;
  readonly host: string;
  readonly adminPort: number;
}

/** Every request that one node sends to another. */
export type NodeRequest =
  | { readonly kind: 'status' }
  | { readonly kind: 'relay-status'; readonly node: string }
  | { readonly kind: 'latency' }
  | { readonly kind: 'sessions' }
  | { readonly kind: 'history'; readonly after: string | null }
  | { readonly kind: 'suspects' }
  | {
      readonly kind: 'transfer';
      readonly target: string | null;
      readonly isWarmedFirst?: boolean;
      readonly isInsisted?: boolean;
    }
  | { readonly kind: 'warm'; readonly node: string }
  | { readonly kind: 'reads'; readonly request: ReadRequest }
  | ({ readonly kind: 'drain' } & DrainRequest)
  | { readonly kind: 'change-members'; readonly change: MemberRequest }
  | { readonly kind: 'bootstrap'; readonly request: BootstrapRequest }
  | { readonly kind: 'replay'; readonly decision: DecisionRequest | null }
  | { readonly kind: 'restart'; readonly node: string }
  | { readonly kind: 'keep-marked'; readonly node: string }
  | { readonly kind: 'take-snapshot'; readonly node: string }
  | { readonly kind: 'log-start'; readonly index: number }
  | { readonly kind: 'log-entry'; readonly index: number }
  | { readonly kind: 'clone'; readonly request: CloneRequest }
  | { readonly kind: 'statements'; readonly statements: StatementRequest }
  | { readonly kind: 'exit-reason'; readonly node: string; readonly reason: ExitError };

/** The answer to each kind of request. */
export interface NodeAnswers {
  readonly status: NodeStatus;
  /** Null if that node does not answer the receiver either. */
  readonly 'relay-status': { readonly status: NodeStatus | null };
  readonly latency: LatencyReport;
  readonly sessions: SessionList;
  readonly history: TimelinePart;
  readonly suspects: { readonly suspects: readonly SuspectStatement[] };
  readonly transfer: TransferReport;
  readonly warm: WarmReport;
  /** Null unless the node's server is the primary. */
  readonly reads: { readonly answer: ReadAnswer | null };
  readonly drain: DrainReport;
  readonly 'change-members': MemberReport;
  readonly bootstrap: BootstrapReport;
  readonly replay: ReplayReport;
  readonly restart: RestartReport;
  readonly 'keep-marked': KeepReport;
  readonly 'take-snapshot': SnapshotReport;
  readonly 'log-start': { readonly start: LogStart | null };
  /** The entry as the log store encodes it, in base64; null if the node has no intact copy. */
  readonly 'log-entry': { readonly record: string | null };
  readonly clone: CloneReply;
  readonly statements: unknown;
  readonly 'exit-reason': unknown;
}

/**
 * How a request ended. `rejected`: the peer says that it did nothing. `failed`: it reports an
 * error, and may have acted. `unanswered`: it may or may not have received the request.
 */
export type PeerReply<Answer> =
  | { readonly kind: 'answered'; readonly answer: Answer }
  | { readonly kind: 'rejected' | 'failed' | 'unanswered'; readonly reason: string };

export interface SendOptions {
  readonly timeoutMs: number;
  /** The node that forwards this request. The receiver must not forward it again. */
  readonly forwardedBy?: string;
}

/** Carries requests to other nodes: over HTTP in the product, in memory in the simulation. */
export interface ClusterLink {
  /** Never rejects. */
  send<Request extends NodeRequest>(
    peer: AdminPeer,
    request: Request,
    options: SendOptions,
  ): Promise<PeerReply<NodeAnswers[Request['kind']]>>;
  /** Opens a snapshot that the peer holds, to read its files. */
  openCopy(peer: AdminPeer, snapshot: SnapshotLabel, signal: AbortSignal): Promise<SnapshotCopy>;
  /** Connects a client to the peer's MySQL, for a clone. Returns what MySQL answers. */
  openTunnel(peer: AdminPeer, tunnel: TunnelRequest): Promise<Readable>;
}
