import { isDeepStrictEqual } from 'node:util';
import type { LogIndex, NodeId } from '../raft/core/types.ts';
import type { AccountSettings } from './core/admission/account-settings.ts';
import type { RefusalCause } from './core/admission/admission-step.ts';
import type { BreakerState } from './core/admission/breaker.ts';
import type { ReplicaCandidate } from './core/replica-choice.ts';

/**
 * The destination of a port's sessions. `local` is this node's mysqld, and `remote` is another
 * node's forwarding listener. `removed`: this node has left the cluster and will learn of no
 * server, so new sessions are refused without waiting.
 */
export type ProxyTarget =
  | { readonly kind: 'local'; readonly port: number }
  | { readonly kind: 'removed' }
  | {
      readonly kind: 'remote';
      readonly nodeId: NodeId;
      readonly host: string;
      readonly port: number;
    };

/** A replica that new read-only sessions may be sent to. */
export interface ReplicaTarget extends ReplicaCandidate {
  readonly target: ProxyTarget;
}

/**
 * `lost`: this node has known no leader for longer than elections take, so the sessions that it has
 * forwarded to one end. `isolated`: it is also cut off from the majority, so new ones do not wait.
 */
export type LeaderLoss = 'lost' | 'isolated';

/** A voter that the leader's workers may ask for its term, at its forwarding port. */
export interface ProbedVoter {
  readonly nodeId: NodeId;
  /** Another process of that node may have lost its votes, so its answers do not count. */
  readonly incarnation: number;
  readonly host: string;
  readonly port: number;
}

/** Whose answers confirm leadership, as long as Raft has this term and this configuration. */
export interface ProbeQuorum {
  readonly term: number;
  readonly membershipIndex: number;
  /** This many of `voters` are a majority with the leader. */
  readonly needed: number;
  readonly voters: readonly ProbedVoter[];
}

/**
 * The proxy's view of the cluster, which is replaced as a whole. A null target means that no server
 * is available, so new sessions wait.
 */
export interface ProxyView {
  readonly readWrite: ProxyTarget | null;
  readonly readOnly: ProxyTarget | null;
  /** All replicas that the read-only port chooses from. Without any, it leads to `readOnly`. */
  readonly replicas?: readonly ReplicaTarget[];
  /** The local replica is about to become the primary, so its read-only sessions leave it. */
  readonly isPromoting?: boolean;
  /** Without it, only Raft's own rounds confirm leadership. */
  readonly probeQuorum?: ProbeQuorum;
  readonly leaderLoss?: LeaderLoss;
  /** The network may only be disturbed, so forwarded sessions stay in spite of `leaderLoss`. */
  readonly isPatient?: boolean;
  /** Nodes that were removed from the cluster: they forward no sessions any more. */
  readonly removedNodes?: readonly NodeId[];
  /** The members to which Raft has no connection. */
  readonly disconnectedNodes?: readonly NodeId[];
  /** On the leader: the members that Raft does not hear. */
  readonly silentNodes?: readonly NodeId[];
  /** Why no node accepts writes, for the error of refused clients; null or absent if unknown. */
  readonly reason?: string | null;
}

/** Whether two views route all sessions alike, and give refused clients the same reason. */
export function isSameView(left: ProxyView, right: ProxyView): boolean {
  return (
    (left.reason ?? null) === (right.reason ?? null) &&
    String(left.removedNodes ?? []) === String(right.removedNodes ?? []) &&
    String(left.disconnectedNodes ?? []) === String(right.disconnectedNodes ?? []) &&
    String(left.silentNodes ?? []) === String(right.silentNodes ?? []) &&
    left.leaderLoss === right.leaderLoss &&
    left.isPatient === right.isPatient &&
    isDeepStrictEqual(left.probeQuorum, right.probeQuorum) &&
    areSameReplicas(left.replicas ?? [], right.replicas ?? []) &&
    isSameTarget(left.readWrite, right.readWrite) &&
    isSameTarget(left.readOnly, right.readOnly)
  );
}

function areSameReplicas(left: readonly ReplicaTarget[], right: readonly ReplicaTarget[]): boolean {
  return (
    left.length === right.length &&
    left.every(
      ({ isFit, target }, at) =>
        isFit === right[at]?.isFit && isSameTarget(target, right[at].target),
    )
  );
}

function isSameTarget(left: ProxyTarget | null, right: ProxyTarget | null): boolean {
  if (left?.kind === 'remote' && right?.kind === 'remote') {
    return left.nodeId === right.nodeId && left.host === right.host && left.port === right.port;
  }
  if (left?.kind === 'local' && right?.kind === 'local') return left.port === right.port;
  return left?.kind === right?.kind;
}

/** A session that has blocked a switchover, as it is reported to the operator. */
export interface BlockingSession {
  readonly id: number;
  readonly user: string;
  readonly peer: string;
  readonly inTransactionMs: number;
}

/** A session of a client on this node's server. */
export interface ListedSession {
  /** The id in that server's `SHOW PROCESSLIST`. */
  readonly connectionId: number;
  readonly port: 'read-write' | 'read-only';
  readonly user: string;
  /** Address and port of the client itself, wherever it came in. */
  readonly client: string;
  readonly isSecure: boolean;
  readonly ageMs: number;
  /** The age of its statement or transaction; null if idle. */
  readonly busyMs: number | null;
  // Only a read-write session has the following fields.
  /** Why a switchover would end it; null if it would move. */
  readonly endsBecause?: string | null;
  /** How many statements its driver has prepared on the primary. */
  readonly preparedStatements?: number;
  /** See `UnreportedState`. */
  readonly mayHaveNamedObjects?: boolean;
}

export interface SessionList {
  /** The oldest first, up to a maximum. */
  readonly sessions: readonly ListedSession[];
  readonly total: number;
}

export interface HoldOptions {
  readonly deadlineMs: number;
  /**
   * Nothing is held until the work that has been running for a while has ended, or the deadline.
   * Then short attempts come first: see `holdWhenSafe`.
   */
  readonly waitsFirst?: boolean;
  /** Limits the attempt that follows the short ones. Without it, only the deadline does. */
  readonly holdMsMax?: number;
  /** Runs after that wait, right before the first statement is held. */
  readonly beforeHold?: () => Promise<void>;
}

export type HoldOutcome =
  | { readonly kind: 'quiet' }
  | { readonly kind: 'blocked'; readonly sessions: readonly BlockingSession[] };

/** Counts the sessions that switchovers have moved or ended. Each counts on only one node. */
export interface MoveCounts {
  readonly moved: number;
  readonly ended: number;
  /** The sessions that are moving now. */
  readonly moving: number;
}

export interface ProxyCounts {
  readonly readWriteSessions: number;
  readonly readOnlySessions: number;
  readonly refusedSessions: number;
  readonly heldResponses: number;
  /** The totals since the node started. */
  readonly moves: MoveCounts;
}

/** An account of the server that has the key `binraft` in its attributes. */
export interface AccountAttribute {
  readonly user: string;
  readonly host: string;
  /** The value of that key, as JSON. */
  readonly json: string;
}

/** An account with settings, and what its sessions do on this node's server. */
export interface AccountStatus {
  readonly user: string;
  /** The settings that are in effect. */
  readonly settings: AccountSettings;
  /** Sessions with a statement or a transaction under way. */
  readonly running: number;
  /** Commands that wait because of the `running` limit. */
  readonly waiting: number;
  /** Null if the account has no circuit breaker. */
  readonly breaker: BreakerState | null;
  /** This and `refused` are totals since the node started, or the account got settings. */
  readonly timedOut: number;
  readonly refused: Readonly<Record<RefusalCause, number>>;
}

/** The access to the local MySQL that fresh reads and account limits need. */
export interface AdmissionBackend {
  /** The accounts with settings, ordered by user and host; null while no server runs. */
  readAttributes(): Promise<readonly AccountAttribute[] | null>;
  /** Runs `KILL QUERY`, and ignores a connection that is gone. */
  killQuery(connectionId: number): Promise<void>;
  /** A reader waits: see `Freshness.refresh`. */
  refresh(): void;
}

/** The Raft functions that the proxy needs. It calls them on the main thread. */
export interface ProxyHost {
  /** As `Raft.readIndex`: settles after a quorum round begun after the call. */
  readIndex(): Promise<LogIndex>;
  /** Returns when the leader's lease ends; see `Raft.leaseUntilMs`. */
  leaseUntilMs(): number;
}

/**
 * The node's interface to its two application ports, and to the two ports for forwarded sessions.
 */
export interface Proxy {
  /**
   * Starts the worker threads and listeners. Rejects with the FatalError PORT_TAKEN, which names
   * the port and, if possible, its owner.
   */
  open(): Promise<void>;
  close(): Promise<void>;
  setView(view: ProxyView): void;
  /** Lets responses of the local primary reach clients in this term. The gate must be closed. */
  openGate(term: number): void;
  /**
   * Stops all responses of the local primary in every thread, through shared memory, before it
   * returns. Sessions on the primary then end with an error that says whether their last outcome is
   * unknown. Does nothing if the gate is closed.
   */
  closeGate(reason: string): void;
  /**
   * Lets responses of the local server leave until this time on the monotonic clock, on both ports.
   * Before the first call, and after that time, they wait.
   */
  renewPermissions(untilMs: number): void;
  /**
   * Before a promotion, moves the read-only sessions of the local server to other replicas, or ends
   * them. Settles when none of their commands runs on that server, or can reach it.
   */
  endLocalReadOnlySessions(): Promise<void>;
  /** Ends the read-only sessions with these connections to the local server: PROXY_READER_ENDED. */
  endReaders(connectionIds: readonly number[]): void;
  /**
   * Holds new statements outside transactions; those inside an open transaction still pass.
   * Resolves when no statement runs and no transaction is open, or at the deadline with the
   * blocking sessions.
   */
  holdStatements(options: HoldOptions): Promise<HoldOutcome>;
  /**
   * `aborted`: the held statements continue here. `handed-over`: sessions move, or else end with an
   * error that says that the held statement was not executed.
   */
  releaseStatements(outcome: 'aborted' | 'handed-over'): void;
  counts(): ProxyCounts;
}
