import type { LogIndex, NodeId } from '../raft/core/types.ts';
import type { AccountSettings } from './core/admission/account-settings.ts';
import type { RefusalCause } from './core/admission/admission-step.ts';
import type { BreakerState } from './core/admission/breaker.ts';
import type { ReplicaCandidate } from './core/replica-choice.ts';

/**
 * Where sessions of one port go. `local` is this node's mysqld, `remote` another node's forwarding
 * listener. `removed`: this node is no member any more, and hears of nobody who serves; new
 * sessions are refused, as to wait would be in vain.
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

/**
 * What the proxy must know of the cluster; replaced as a whole. Null: nobody can serve now, new
 * sessions wait.
 */
export interface ProxyView {
  readonly readWrite: ProxyTarget | null;
  readonly readOnly: ProxyTarget | null;
  /** All replicas that the read-only port chooses from. Without any, it leads to `readOnly`. */
  readonly replicas?: readonly ReplicaTarget[];
  readonly leaderLoss?: LeaderLoss;
  /** Nodes of a release before TLS between nodes: they forward and are forwarded to without. */
  readonly plainNodes?: readonly NodeId[];
  /** Nodes that were removed from the cluster: they forward no sessions any more. */
  readonly removedNodes?: readonly NodeId[];
  /**
   * Why nobody takes writes, for clients that are refused; null or absent when that is not known.
   */
  readonly reason?: string | null;
}

/**
 * Whether two views send every session to the same place, and tell the same to those that have
 * none.
 */
export function isSameView(left: ProxyView, right: ProxyView): boolean {
  return (
    (left.reason ?? null) === (right.reason ?? null) &&
    String(left.plainNodes ?? []) === String(right.plainNodes ?? []) &&
    String(left.removedNodes ?? []) === String(right.removedNodes ?? []) &&
    left.leaderLoss === right.leaderLoss &&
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

/** A session that kept a transfer from happening, for the operator. */
export interface BlockingSession {
  readonly id: number;
  readonly user: string;
  readonly peer: string;
  readonly inTransactionMs: number;
}

/** A session of a client on this node's server. */
export interface ListedSession {
  /** As `SHOW PROCESSLIST` of that server has it. */
  readonly connectionId: number;
  readonly port: 'read-write' | 'read-only';
  readonly user: string;
  /** Address and port of the client itself, wherever it came in. */
  readonly client: string;
  readonly isSecure: boolean;
  readonly ageMs: number;
  /** How long its statement or transaction has been running; null if idle. Absent before 0.2.0. */
  readonly busyMs?: number | null;
  /**
   * Why a switchover would end this read-write session; null if it would move. Absent before 0.2.0.
   */
  readonly endsBecause?: string | null;
  /** How many statements its driver has prepared on the primary. Absent up to 0.2.0. */
  readonly preparedStatements?: number;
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
   * Then short attempts come first: see `holdAtGoodMoment`.
   */
  readonly waitsFirst?: boolean;
}

export type HoldOutcome =
  | { readonly kind: 'quiet' }
  | { readonly kind: 'blocked'; readonly sessions: readonly BlockingSession[] };

/** What switchovers have done to sessions. Each session counts on only one node. */
export interface MoveCounts {
  readonly moved: number;
  readonly ended: number;
  /** The sessions that are on their way now. */
  readonly moving: number;
}

export interface ProxyCounts {
  readonly readWriteSessions: number;
  readonly readOnlySessions: number;
  readonly refusedSessions: number;
  readonly heldResponses: number;
  /** Since the node started. */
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
  /** Commands that wait for a place. */
  readonly waiting: number;
  /** Null if the account has no circuit breaker. */
  readonly breaker: BreakerState | null;
  /** This and `refused` are totals since the node started, or the account got settings. */
  readonly timedOut: number;
  readonly refused: Readonly<Record<RefusalCause, number>>;
}

/** What freshness and the limits of accounts need of the local MySQL. */
export interface AdmissionBackend {
  /** The accounts with settings, ordered by user and host; null while no server runs. */
  readAttributes(): Promise<readonly AccountAttribute[] | null>;
  /** Does `KILL QUERY`. A connection that is gone is no error. */
  killQuery(connectionId: number): Promise<void>;
  /** A reader waits: see `Freshness.refresh`. */
  refresh(): void;
}

/** What the proxy asks of its node; calls come from the main thread. */
export interface ProxyHost {
  /** As `Raft.readIndex`: settles after a quorum round begun after the call. */
  readIndex(): Promise<LogIndex>;
  /** As `Raft.leaseUntilMs`. */
  leaseUntilMs(): number;
}

/**
 * The two ports of a node (and the two that other nodes forward to), as the rest of the node drives
 * them.
 */
export interface Proxy {
  /**
   * Starts the worker threads and listeners. Rejects FatalError PORT_TAKEN naming port and, if it
   * can be found, owner.
   */
  open(): Promise<void>;
  close(): Promise<void>;
  setView(view: ProxyView): void;
  /** Responses of the local primary may leave, under this term. Asserts the gate is closed. */
  openGate(term: number): void;
  /**
   * From this call on no response of the local primary leaves any more, whatever thread it is in:
   * it takes effect in shared memory before the call returns. Sessions on it then end with a proper
   * error that says whether their last outcome is unknown. Fine on a closed gate.
   */
  closeGate(reason: string): void;
  /**
   * Sessions of the read-only port on the local server end; settles when none is left. Before a
   * promotion.
   */
  endLocalReadOnlySessions(): Promise<void>;
  /** Ends the read-only sessions with these connections to the local server: PROXY_READER_ENDED. */
  endReaders(connectionIds: readonly number[]): void;
  /**
   * Holds new statements of sessions outside a transaction, then settles when no statement runs and
   * no transaction is open, or at the deadline with the sessions in the way. Statements inside an
   * open transaction still pass.
   */
  holdStatements(options: HoldOptions): Promise<HoldOutcome>;
  /**
   * `aborted`: held statements go on here. `handed-over`: sessions move, or else end, told
   * that the held statement was not executed.
   */
  releaseStatements(outcome: 'aborted' | 'handed-over'): void;
  counts(): ProxyCounts;
}
