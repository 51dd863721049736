import type { BackgroundStatus } from '../../../mysql-bridge/consistency/compare/background-check.ts';
import type {
  CheckProgress,
  CheckSummary,
} from '../../../mysql-bridge/consistency/compare/check-report.ts';
import type { DataState } from '../../../mysql-bridge/consistency/repair/core/data-states.ts';
import type { RepairStatus } from '../../../mysql-bridge/consistency/repair/core/repair-types.ts';
import type { VerificationStatus } from '../../../mysql-bridge/consistency/verify/verification-status.ts';
import type { FlowControlStatus } from '../../../mysql-bridge/replication/flow/flow-status.ts';
import type { ServerActivity } from '../../../mysql-bridge/server/mysql-server.ts';
import type { WarmthStatus } from '../../../mysql-bridge/server-state/warming/core/warmth.ts';
import type { SnapshotStatus } from '../../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { SpaceLevel } from '../../../mysql-bridge/storage/space/core/space-limits.ts';
import type { AccountStatus, MoveCounts } from '../../../proxy/index.ts';
import type { RaftStatus } from '../../../raft/raft-api.ts';
import type { WatchedBackup } from './backup-report.ts';
import type { DatabaseMove } from './move-status.ts';
import type { NodeFiles } from './node-files.ts';
import type { OwnProblem } from './problems.ts';
import type { SuspectStatement } from './suspect-statement.ts';

/**
 * What `GET /status` answers and `binraft status --json` prints, one per node. Stable: fields are
 * only added.
 */
export interface NodeStatus {
  readonly node: string;
  readonly clusterId: string;
  readonly version: string;
  readonly pid: number;
  readonly uptimeMs: number;
  readonly raft: RaftStatus;
  readonly mysql: MySqlStatus;
  /** Statements that were running at two crashes of MySQL, and are refused for a while. */
  readonly refusedStatements?: readonly SuspectStatement[];
  readonly proxy: {
    readonly readWriteSessions: number;
    readonly readOnlySessions: number;
    readonly refusedSessions: number;
    readonly heldResponses: number;
    /** The counts since the node started. */
    readonly moves: MoveCounts;
    /** Whether this node's primary may send responses to clients. */
    readonly isGateOpen: boolean;
  };
  readonly ports: {
    readonly readWrite: number;
    readonly readOnly: number;
    readonly binlog: number;
    readonly raft: number;
    readonly admin: number;
    readonly mysql: number;
    /** Absent if the node serves no gRPC. */
    readonly grpc?: number;
  };
  /** What this node knows to be wrong with itself. */
  readonly problems: readonly OwnProblem[];
  /** Nodes that refuse this one, each with its reason. */
  readonly refusals?: readonly PeerRefusal[];
  /** Always true. Without it, version 0.7.0 would forward sessions to this node without TLS. */
  readonly isTlsRequired?: boolean;
  /** The format of this node's data directory. A node in degraded mode may omit it. */
  readonly format?: FormatStatus;
  /** Equal on nodes that were given the same cluster secret, and no help in guessing it. */
  readonly secretCheck?: string;
  /** The same check value for the previous secret, while both are accepted. */
  readonly oldSecretCheck?: string;
  /** The entries of `mysql.options` that must be equal on all nodes. */
  readonly sharedOptions?: Readonly<Record<string, string>>;
  /** The entries of `mysql.options` that a backup records. */
  readonly recordedOptions?: Readonly<Record<string, string>>;
  /** The settings of `node.yaml` that decide who may log in. They should be equal on all nodes. */
  readonly loginSettings?: Readonly<Record<string, string>>;
  /** When `tls.certificateFile` expires, on the wall clock. */
  readonly certificateExpiresMs?: number;
  /** Whether the cluster accepted writes at this node's last poll, and since when. */
  readonly writes?: WritesSeen;
  /** `HOST:PORT` of this node's admin port, as others reach it. */
  readonly admin?: string;
  readonly files?: NodeFiles;
  /** This node's disk usage; null until it has been measured. */
  readonly disk?: DiskStatus | null;
  /** Absent on a node without MySQL. */
  readonly space?: SpaceStatus;
  /** The consistency checks that were started on this node. */
  readonly check?: CheckStatus;
  /** How far DDL and account statements are verified on this node. */
  readonly verification?: VerificationStatus;
  readonly snapshots?: SnapshotStatus;
  /** The accounts that have settings, and their work on this node's MySQL. */
  readonly accounts?: readonly AccountStatus[];
  /** The backups that report to this node, or that its `node.yaml` asks for. */
  readonly backups?: readonly WatchedBackup[];
  /** Changes whenever this node has a new event in its history. */
  readonly historyCursor?: string;
  readonly recentCommits?: CommitRate;
  readonly flowControl?: FlowControlStatus;
  /** This node's wall clock when it answered, in milliseconds since 1970. */
  readonly clockMs?: number;
  /** `priority` in `node.yaml`: of two equally healthy nodes, the higher one leads. */
  readonly priority: number;
  /** `zone` in `node.yaml`; null if it names none. */
  readonly zone?: string | null;
  /** Empty unless this node leads. Absent on nodes without MySQL. */
  readonly zones?: readonly ZoneStatus[];
  /**
   * Present with `membership: declared`: the members in this node's `node.yaml`. While the file has
   * a `fault`, they are those of its last valid version.
   */
  readonly declared?: { readonly members: readonly string[]; readonly fault?: string };
  /** The move of a live database; null except on the primary. Absent without MySQL. */
  readonly move?: DatabaseMove | null;
  readonly drain: DrainState;
  /** Present while this primary has been asked to stop, and waits for a successor. */
  readonly pendingStop?: PendingStop;
  /** How long this node's disk has taken for a sync lately; null until that has been measured. */
  readonly diskSync?: DiskSyncTimes | null;
  /**
   * The disconnected members whose attempts to connect arrive here and are never completed. Their
   * packets reach this node, and its answers do not reach them.
   */
  readonly halfOpenFrom?: readonly string[];
  /** The members that call this node from another Raft address than the one it dials in vain. */
  readonly movedPeers?: readonly { readonly id: string; readonly address: string }[];
  /** The members whose host names do not resolve on this node. */
  readonly dnsFaults?: readonly DnsFault[];
  /** The forwarding ports that this node cannot connect to. */
  readonly forwardingFaults?: readonly ForwardingFault[];
  /** Absent unless MySQL is a replica that is warmed. */
  readonly warmth?: WarmthStatus;
}

/**
 * Whether a node is out of service. `drained`: by `binraft drain`, until `binraft undrain`.
 * `stopping`: it is shutting down gracefully.
 */
export type DrainState = 'none' | 'drained' | 'stopping';

/** A zone, as the leader knows it. */
export interface ZoneStatus {
  readonly zone: string;
  /** Its members, including those that do not answer. */
  readonly nodes: readonly string[];
  /**
   * The age of the oldest committed transaction that no node of the zone has in its Raft log. It is
   * 0 if the zone lacks nothing, and null if the leader does not know.
   */
  readonly lagSeconds: number | null;
}

export interface DnsFault {
  readonly peer: string;
  readonly host: string;
  /** `no answer`, or an error code such as `ENOTFOUND`. */
  readonly reason: string;
  /** The address in use meanwhile; null if the name has not resolved since the node started. */
  readonly lastAddress: string | null;
}

export interface ForwardingFault {
  readonly peer: string;
  readonly sessions: 'read-write' | 'read-only';
  readonly port: number;
  /** `no answer`, or the error of the connection. */
  readonly reason: string;
}

export interface PendingStop {
  /** Why no replica can take over yet. */
  readonly reason: string;
  /** After this time the node stops anyway. */
  readonly secondsLeft: number;
}

/** The durations of the test syncs of the last ten seconds. */
export interface DiskSyncTimes {
  readonly minMs: number;
  readonly medianMs: number;
  /** What the node and its MySQL asked of their disks meanwhile. */
  readonly readBytesPerSecond?: number;
  readonly writtenBytesPerSecond?: number;
}

export interface FormatStatus {
  /** A new or rebuilt node of the last release needs this, to choose its own format. */
  readonly current: number;
  /** The newest format that the node can read. */
  readonly newest: number;
  /** The node started with an empty log, and has met only members of which the same is true. */
  readonly mayBeNewCluster: boolean;
}

/** Why a peer refuses Raft connections from this node. */
export interface PeerRefusal {
  readonly by: string;
  /** `wire-version`, `cluster-id`, `config-fingerprint`, …: see `raft/tcp/refusal-reason.ts`. */
  readonly reason: string;
}

/** What a node has committed as the primary, over about the last five seconds. */
export interface CommitRate {
  readonly perSecond: number;
  /** The median time that a commit waited for a majority; null if there were no commits. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
}

export interface WritesSeen {
  readonly arePossible: boolean;
  /** Wall clock, ISO 8601. */
  readonly since: string;
}

export interface SpaceStatus {
  /** The state of the fullest disk under MySQL's data and the log. */
  readonly level: SpaceLevel;
  /** As the primary it refuses writes, because it or a majority lacks space. */
  readonly refusesWrites: boolean;
}

export interface DiskStatus {
  readonly freeBytes: number;
  /** The size of the Raft log. */
  readonly logBytes: number;
  readonly mysqlBytes: number;
  /** The size of the node's snapshots. */
  readonly snapshotBytes?: number;
  /** The size of the file with the rows that a repair has replaced. */
  readonly replacedRowsBytes?: number;
  /** A forecast from the growth of the last day; null if unknown, or if the disk is not filling. */
  readonly fullInHours: number | null;
}

export interface CheckStatus {
  readonly isRunning: boolean;
  /** The last check of all tables; null if there was none since this node started. */
  readonly last: CheckSummary | null;
  /** How far a `binraft check` on this node is. */
  readonly progress?: CheckProgress | null;
  readonly background?: BackgroundStatus;
  /** Present while `binraft repair --keep` runs here: the node whose data it keeps. */
  readonly keeps?: string;
}

/** The MySQL server of a node, as its bridge sees it. */
export interface MySqlStatus {
  /** `primary`, `replica`, or what it is doing meanwhile; see `mysql-bridge/replication/role`. */
  readonly role: string;
  /** Why it is in this role, in words. */
  readonly reason: string;
  /** Wall clock, ISO 8601. */
  readonly since: string;
  readonly health: 'ok' | 'starting' | 'degraded' | 'down';
  /** What is wrong when health is not `ok`; empty otherwise. */
  readonly complaints: readonly string[];
  /**
   * The server or its disk has a fault, or is overdue with an answer. This and the next two fields
   * are absent on nodes without MySQL.
   */
  readonly isUnwell?: boolean;
  /** Clients can be served, if only with reads. */
  readonly canServe?: boolean;
  /** Why no write succeeds on this primary; null if nothing is known to stop them. */
  readonly writeObstacle?: string | null;
  /**
   * The transaction at which replication has stopped (a "standstill"); null if it has not. The
   * server's data is kept, and can be read.
   */
  readonly standstill: {
    readonly gtid: string;
    readonly statement: string;
    /** MySQL's error number. Its message follows. */
    readonly number: number;
    readonly error: string;
    /**
     * `passing`: a transient error. `server`: caused by the program or its settings. `data`: caused
     * by the server's data.
     */
    readonly kind: string;
    /** Whether the server was rebuilt from the log, and stopped at the same transaction again. */
    readonly isReplayed: boolean;
  } | null;
  /**
   * Whether the server is to be rebuilt: `wanted` while it waits for its turn, `under-way` until it
   * has applied the log.
   */
  readonly rebuild: 'none' | 'wanted' | 'under-way';
  /** Absent on nodes without MySQL. */
  readonly repair?: RepairStatus;
  readonly version: string;
  readonly pid: number | null;
  /** Absent while no mysqld runs. */
  readonly activity?: ServerActivity;
  readonly gtidExecuted: string;
  /**
   * The newest log entry that this server has applied. After a rebuild or a crash it can be lower
   * than `raft.appliedIndex`, which never decreases.
   */
  readonly appliedIndex: number;
  /** Log entries committed and not yet applied here. */
  readonly entriesBehind: number;
  /**
   * How far this replica's data may be behind the primary's, exact to half a second. It also grows
   * while the node cannot reach a leader. It is 0 on a primary, and absent on a witness. It is
   * null on a server that is neither, and until it has been measured.
   */
  readonly lagSeconds?: number | null;
  /**
   * Whether this is the primary, or has been nearly up to date at some time since it became a
   * replica. Absent on a witness.
   */
  readonly hasCaughtUp?: boolean;
  /** CRC chain over the committed log up to `logHashIndex`; equal on all nodes at equal indexes. */
  readonly logHash: string;
  readonly logHashIndex: number;
  /** Transactions whose commit waits for the quorum. Only a primary has any. */
  readonly unackedTransactions: number;
  /**
   * How long this server would need, at its recent pace, to apply its backlog before it could be
   * the primary.
   */
  readonly takeOverSeconds?: number;
  /** Describes the session that blocks the applier; null if there is none. */
  readonly heldBy?: string | null;
  /**
   * When and why this server last crashed or hung, and how often that has happened since the node
   * started. Absent if it has not.
   */
  readonly lastCrash?: { readonly at: string; readonly reason: string; readonly count: number };
  /** It may be damaged, as after a crash that is not examined yet. */
  readonly isSuspect?: boolean;
  /** How far its data is trusted. Absent on nodes without MySQL. */
  readonly dataState?: DataState;
}

/** The status of all members, as one node collected it. `GET /cluster` adds a `summary`. */
export interface ClusterStatus {
  readonly askedNode: string;
  readonly nodes: readonly MemberStatus[];
}

export type MemberStatus = ReachedMember | UnreachableMember;

/** A member whose status is known. */
export interface ReachedMember {
  readonly kind: 'reached';
  readonly id: string;
  readonly status: NodeStatus;
  /** How far its wall clock is at least ahead of the asked node's clock; negative if behind. */
  readonly clockAheadMs?: number;
  /** Set if the member did not answer the asked node, and the node `by` fetched its status. */
  readonly relay?: { readonly by: string; readonly direct: UnreachableMember };
}

/** A member that did not answer a query. */
export interface UnreachableMember {
  readonly kind: 'unreachable';
  readonly id: string;
  readonly address: string;
  readonly reason: string;
  /** When the node that was asked last reached it; absent when it never did. */
  readonly lastSeen?: LastSeen;
  /** The error with which it exited; absent if it reported none. */
  readonly lastWords?: ExitError;
}

/** The error with which a node exited, as it reported it to the others. */
export interface ExitError {
  /** A code of docs/reference/errors.md, such as `PORT_TAKEN`. */
  readonly code: string;
  readonly message: string;
}

/** What was last known of a node that gives no answer now. */
export interface LastSeen {
  /** Wall clock, ISO 8601. */
  readonly at: string;
  readonly files: NodeFiles | null;
}

/** The status of every member that answered. */
export function reachedOf({ nodes }: Pick<ClusterStatus, 'nodes'>): readonly NodeStatus[] {
  return nodes.flatMap((member) => (member.kind === 'reached' ? [member.status] : []));
}

/** The cluster without what third nodes relayed, for choosing a node to connect to. */
export function withoutRelays(cluster: ClusterStatus): ClusterStatus {
  const nodes = cluster.nodes.map(
    (member) => (member.kind === 'reached' ? member.relay?.direct : null) ?? member,
  );
  return { ...cluster, nodes };
}
