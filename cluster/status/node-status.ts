import type { CheckSummary } from '../../mysql-bridge/compare/check-report.ts';
import type { SnapshotStatus } from '../../mysql-bridge/snapshot/core/snapshot-status.ts';
import type { VerificationStatus } from '../../mysql-bridge/verify/verification-status.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { NodeFiles } from './node-files.ts';
import type { OwnProblem } from './problems.ts';
import type { SuspectStatement } from './statement-news.ts';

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
  /** Servers died twice while these ran: they do not pass for a while. */
  readonly refusedStatements?: readonly SuspectStatement[];
  readonly proxy: {
    readonly readWriteSessions: number;
    readonly readOnlySessions: number;
    readonly refusedSessions: number;
    readonly heldResponses: number;
    /** Responses of this node's primary may leave. */
    readonly isGateOpen: boolean;
  };
  readonly ports: {
    readonly readWrite: number;
    readonly readOnly: number;
    readonly binlog: number;
    readonly raft: number;
    readonly admin: number;
    readonly mysql: number;
  };
  // What follows is absent in the answer of an earlier version.
  /** What this node knows to be wrong with itself. */
  readonly problems?: readonly OwnProblem[];
  /** Nodes that refuse this one, each with its reason. */
  readonly refusals?: readonly PeerRefusal[];
  /** Whether this node speaks with others over TLS alone. */
  readonly isTlsRequired?: boolean;
  /** Equal on nodes that were given the same cluster secret, and no help in guessing it. */
  readonly secretCheck?: string;
  /** The same of the secret before, while both hold. */
  readonly oldSecretCheck?: string;
  /** Of its `mysql.options` those that must be equal on all nodes. */
  readonly sharedOptions?: Readonly<Record<string, string>>;
  /**
   * Whether anybody took writes when this node last asked all others, and since when that is so.
   */
  readonly writes?: WritesSeen;
  /** `HOST:PORT` of this node's admin port, as others reach it. */
  readonly admin?: string;
  readonly files?: NodeFiles;
  /** What this node takes of its disk; null until it has looked. */
  readonly disk?: DiskStatus | null;
  /** Comparisons of all nodes that began at this one. */
  readonly check?: CheckStatus;
  /** How far DDL and account statements are verified on this node. */
  readonly verification?: VerificationStatus;
  readonly snapshots?: SnapshotStatus;
}

/** Why another node lets this one send it nothing. */
export interface PeerRefusal {
  readonly by: string;
  /** `wire-version`, `cluster-id`, `config-fingerprint`, …: see `raft/tcp/handshake.ts`. */
  readonly reason: string;
}

export interface WritesSeen {
  readonly arePossible: boolean;
  /** Wall clock, ISO 8601. */
  readonly since: string;
}

export interface DiskStatus {
  readonly freeBytes: number;
  /** The log of the cluster. */
  readonly logBytes: number;
  readonly mysqlBytes: number;
  /** Absent in the answer of an earlier version. */
  readonly snapshotBytes?: number;
  /** If it goes on as in the last day; null while that is not known, or nothing is taken. */
  readonly fullInHours: number | null;
}

export interface CheckStatus {
  readonly isRunning: boolean;
  /** The last one of everything; null when there was none since this node's start. */
  readonly last: CheckSummary | null;
}

/** The MySQL server of a node, as its bridge sees it. */
export interface MySqlStatus {
  /** `primary`, `replica`, or what it is doing meanwhile; see `mysql-bridge/role`. */
  readonly role: string;
  /** Why it is in this role, in words. */
  readonly reason: string;
  /** Wall clock, ISO 8601. */
  readonly since: string;
  readonly health: 'ok' | 'starting' | 'degraded' | 'down';
  /** What is wrong when health is not `ok`; empty otherwise. */
  readonly complaints: readonly string[];
  /**
   * The transaction that this server cannot apply; null while everything passes. Its data is kept,
   * and can be read.
   */
  readonly standstill: {
    readonly gtid: string;
    readonly statement: string;
    /** MySQL's number and words. */
    readonly number: number;
    readonly error: string;
    /**
     * `passing` ends by itself, `server` is about the program and its settings, `data` about what
     * it holds.
     */
    readonly kind: string;
    /** It was built anew from the log, and stopped at the same. */
    readonly isReplayed: boolean;
  } | null;
  /**
   * Whether it is to be built anew from the log: `none`, `wanted` while it waits for its turn,
   * `under-way` until that is applied.
   */
  readonly rebuild: 'none' | 'wanted' | 'under-way';
  readonly version: string;
  readonly pid: number | null;
  readonly gtidExecuted: string;
  /**
   * Newest log entry in effect on this server. Behind `raft.appliedIndex`, which never goes back,
   * on a server that was built anew or lost its newest transactions in a crash.
   */
  readonly appliedIndex: number;
  /** Log entries committed and not yet applied here. */
  readonly entriesBehind: number;
  /** CRC chain over the committed log up to `logHashIndex`; equal on all nodes at equal indexes. */
  readonly logHash: string;
  readonly logHashIndex: number;
  /** Transactions whose commit waits for the quorum. Only a primary has any. */
  readonly unackedTransactions: number;
  /**
   * How long this server would need to apply what is committed before it could be the primary, at
   * the pace of late. Nodes of earlier versions do not tell, nor who holds them up.
   */
  readonly takeOverSeconds?: number;
  /** The session that its applier waits for, in words; null: none. */
  readonly heldBy?: string | null;
}

/** Every member, asked by the node that was asked. `GET /cluster` answers this with a `summary`. */
export interface ClusterStatus {
  readonly askedNode: string;
  readonly nodes: readonly MemberStatus[];
}

export type MemberStatus =
  | { readonly kind: 'reached'; readonly id: string; readonly status: NodeStatus }
  | UnreachableMember;

/** A member that gave no answer, whatever it was asked. */
export interface UnreachableMember {
  readonly kind: 'unreachable';
  readonly id: string;
  readonly address: string;
  readonly reason: string;
  /** When the node that was asked last reached it; absent when it never did. */
  readonly lastSeen?: LastSeen;
  /** What it said when it ended because it could not go on; absent when it said nothing. */
  readonly lastWords?: LastWords;
}

/** Why a node ended, as it told the others. */
export interface LastWords {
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

/** What those say that answer. */
export function reachedOf({ nodes }: Pick<ClusterStatus, 'nodes'>): readonly NodeStatus[] {
  return nodes.flatMap((member) => (member.kind === 'reached' ? [member.status] : []));
}
