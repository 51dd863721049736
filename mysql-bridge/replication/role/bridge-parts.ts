import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/logger.ts';
import type { NewFormats } from '../../../base/new-formats.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import type { Raft } from '../../../raft/raft-api.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';
import type { Backlog } from '../flow/backlog.ts';
import type { CopySource } from '../repair/copy-source.ts';
import type { RepairPeer } from '../repair/core/repair-types.ts';
import type { RepairRecords } from '../repair/repair-records.ts';
import type { AccountRow, AttributeRow } from '../server/account-rows.ts';
import type { AppAccount } from '../server/app-account.ts';
import type { MySqlServer } from '../server/mysql-server.ts';
import type { ServerHoldings } from '../server/session-holdings.ts';
import type { ApplierFailure } from './core/applier-errors.ts';
import type { SessionInTheWay } from './core/reader-holds.ts';
import type { Bypasses } from './core/server-trust.ts';

export type { Bypasses } from './core/server-trust.ts';

// What the bridge needs of its parts, declared by it: small enough that a simulation can stand in
// for each.

/** Where a replica connects to. */
export interface SourceAddress {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

/**
 * Connections of the sidecar to its own server; every statement has a timeout and is idempotent.
 */
export interface ServerAdmin {
  executedGtids(): Promise<string>;
  serverUuid(): Promise<string>;
  /** Adds a GTID set to `gtid_executed` without running anything. */
  markExecuted(gtidSet: string): Promise<void>;
  /** No crash takes back what was executed before this call. Waits for commits in progress. */
  syncToDisk(): Promise<void>;
  /** Where the next event goes. */
  binlogEnd(): Promise<BinlogPosition>;
  /** False at the timeout. */
  waitForExecuted(gtidSet: string, timeoutMs: number): Promise<boolean>;
  /** The same wait for readers, on a connection of its own, so that it delays no promotion. */
  waitForApplied(gtidSet: string, timeoutMs: number): Promise<boolean>;
  follow(source: SourceAddress): Promise<void>;
  stopFollowing(): Promise<void>;
  /** Turning read-only waits for commits in progress. */
  setWritable(isWritable: boolean, options: { readonly timeoutMs: number }): Promise<void>;
  /** For a row repair on a replica. `read_only` stays on. */
  setSuperReadOnly(isOn: boolean): Promise<void>;
  setFlush(role: 'primary' | 'replica'): Promise<void>;
  setEventScheduler(isOn: boolean): Promise<void>;
  /** Faults in words; empty when every setting that safety depends on is as it must be. */
  settingsFaults(): Promise<readonly string[]>;
  /**
   * Faults in words; empty when semisync waits for exactly one replica, ours, and has never been
   * bypassed.
   */
  semisyncFaults(): Promise<readonly string[]>;
  /** Cheap: asked several times a second. */
  bypasses(): Promise<Bypasses>;
  /** Errors of the receiver and the appliers, see `isApplierError`; empty when they run. */
  replicaFaults(): Promise<readonly string[]>;
  /** What an applier that stopped with an error met; null when none did. */
  applierFailure(): Promise<ApplierFailure | null>;
  /**
   * Starts an applier that stopped with an error; nothing happens on a server that does not follow.
   */
  applyAgain(): Promise<void>;
  /** Loads a plug-in that the primary has, for good. */
  installPlugin(name: string): Promise<void>;
  /** False when the server did not answer in time. */
  probe(timeoutMs: number): Promise<boolean>;
  /** Whom the applier waits for, our own connections left out; empty while it goes on. */
  sessionsInTheWay(): Promise<readonly SessionInTheWay[]>;
  /** Ends these connections; one that is gone is no error. */
  killConnections(connectionIds: readonly number[]): Promise<void>;
  /** Ends the statement that this connection runs, if any. */
  killQuery(connectionId: number): Promise<void>;
  ensureAppAccount(account: AppAccount): Promise<void>;
  /** Changes nothing on the server, and makes a later `ensureAppAccount` quicker. */
  previewAppAccount(account: AppAccount): Promise<void>;
  /** The accounts of these users, and those without a name. */
  readAccounts(users: readonly string[]): Promise<readonly AccountRow[]>;
  /** What the sessions of the server hold. Sessions do not move if this is left out. */
  readHoldings?(): Promise<ServerHoldings | null>;
  /** See `readOpenAccounts` of `account-rows.ts`. */
  readOpenAccounts(ownUsers: readonly string[]): Promise<readonly AccountRow[]>;
  /** See `password-key.ts`. */
  readPasswordKey?(): Promise<string | null>;
  /** See `readAttributes` of `account-rows.ts`. */
  readAttributes(): Promise<readonly AttributeRow[]>;
  /** Drops every connection at once. */
  close(): void;
}

/** The bridge posing as the only semisync replica of its server. */
export interface Intake {
  attach(exclude: GtidSet): Promise<void>;
  /**
   * Propose what arrives from now on, and ack what commits, under this term only. False, and
   * nothing changes, when an errant write arrived before or the connection is lost: whoever listens
   * has been told.
   */
  beginProposing(term: number): boolean;
  /**
   * From this call on nothing is proposed and nothing acked; what arrives is an errant write
   * attempt.
   */
  stopAcks(): void;
  readonly unackedCount: number;
  /** Where the newest transaction ends that came to be proposed; null: none came. */
  readonly receivedEnd: BinlogPosition | null;
  /**
   * A transaction that is executed, by what the server told before this call, though no ack of ours
   * has covered it; null: there is none.
   */
  passedWithoutAck(executed: GtidSet): Gtid | null;
  /**
   * The connection is lost for good, or what came is not understood: the server cannot commit any
   * more.
   */
  onLost(listener: (reason: string) => void): void;
  /** A transaction arrived while not proposing. It waits for an ack it will never get. */
  onErrant(listener: (gtid: Gtid) => void): void;
  /**
   * While proposing: a GTID came that the log holds already. Nothing of it was proposed, and
   * nothing is from here on.
   */
  onReused(listener: (gtid: Gtid) => void): void;
  close(): void;
}

/** A transaction of the log that a server has not executed. */
export interface MissingTransaction {
  readonly gtid: Gtid;
  /**
   * A later one of the log is there. A server commits in the order of the log, so it was told to
   * forget what it has applied.
   */
  readonly isGap: boolean;
}

/** The transactions that a server lacks although it has later ones of the log. */
export interface Gaps {
  /**
   * Statements without rows that the server ran as a primary. It commits in the order of the log,
   * so it did run them. InnoDB records no GTID for a statement that commits nothing in it, such as
   * `DROP TABLE IF EXISTS` of a missing table, so only the binlog knew of them.
   */
  readonly unrecorded: GtidSet;
  /** The first of any other kind. No crash leaves such a gap. */
  readonly unexplained: Gtid | null;
}

/** What the log says about transactions. */
export interface Ledger {
  readonly committed: GtidSet;
  /** No longer in the log. */
  readonly purged: GtidSet;
  readonly ledgerIndex: LogIndex;
  readonly logHash: string;
  hasTransaction(gtid: Gtid): boolean;
  caughtUpTo(index: LogIndex, options?: { readonly signal?: AbortSignal }): Promise<void>;
  indexOfApplied(executed: GtidSet): Promise<LogIndex>;
  missingIn(executed: GtidSet): Promise<MissingTransaction | null>;
  gapsIn(executed: GtidSet, writer: string | null): Promise<Gaps>;
  errantOf(executed: GtidSet): GtidSet;
}

/** The part of the proxy that the role of the server governs. */
export interface ClientGate {
  openGate(term: number): void;
  closeGate(reason: string): void;
  endLocalReadOnlySessions(): Promise<void>;
  /**
   * Ends the read-only sessions that have these connections to the local server, and tells them
   * that they held up replication.
   */
  endReaders(connectionIds: readonly number[]): void;
  holdStatements(options: { readonly deadlineMs: number; readonly waitsFirst?: boolean }): Promise<
    | { readonly kind: 'quiet' }
    | {
        readonly kind: 'blocked';
        readonly sessions: readonly {
          readonly id: number;
          readonly user: string;
          readonly peer: string;
          readonly inTransactionMs: number;
        }[];
      }
  >;
  releaseStatements(outcome: 'aborted' | 'handed-over'): void;
}

/** Keeps the status of scheduled events during one period as a writable primary. */
export interface ScheduledEvents {
  /** Connects while the server is still a replica, which shortens `start`. Never rejects. */
  prepare(): Promise<void>;
  /** Settles when events have the status that they had on the former primary. Never rejects. */
  start(): Promise<void>;
  stop(): void;
}

/** The feed of this node's server, which can send a refused transaction in another form. */
export interface CarefulReplay {
  /** True if the transaction will be sent in another form when the server connects again. */
  retry(failure: ApplierFailure): boolean;
}

export interface BridgeParts {
  readonly raft: Raft;
  readonly server: MySqlServer;
  readonly ledger: Ledger;
  readonly backlog: Pick<Backlog, 'costs' | 'readBackTo'>;
  readonly gate: ClientGate;
  readonly formats: Pick<NewFormats, 'whenOn'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Opens the connections, reserved one included. */
  connectAdmin(): Promise<ServerAdmin>;
  createIntake(): Intake;
  /** Absent: events keep the status that replication gave them. */
  createEventKeeper?(): ScheduledEvents;
  /**
   * The servers of all other members, as each says now; of one that does not answer, that it does
   * not. Never rejects.
   */
  otherServers(): Promise<readonly RepairPeer[]>;
  /** A new leader waits for this before its server becomes writable. Never rejects. */
  readonly beforeServing?: () => Promise<void>;
  /** Absent: servers are built from the whole log alone. */
  readonly copies?: CopySource;
  /** Absent: statements are not verified, and pending repairs are forgotten at a restart. */
  readonly records?: RepairRecords;
  /** Called once for each transaction that the applier refuses. */
  readonly onRefusal?: () => void;
  /** Absent: a refused transaction is only retried as it is. */
  readonly replay?: CarefulReplay;
  /** Removes the binlog; answers the GTIDs in it that were not committed. */
  cutBinlog(isCommitted: (gtid: Gtid) => boolean): Promise<readonly string[]>;
}

export interface BridgeOptions {
  /** The source this node's own server replicates from: the bridge's own listener. */
  readonly source: SourceAddress;
  readonly appAccount: AppAccount | null;
  /** An account for people; none when left out. */
  readonly administrator?: AppAccount | null;
  /** Runs on each new primary before its accounts are made: no application finds it undone. */
  readonly prepare?: () => Promise<void>;
  readonly probeTimeoutMs: number;
  /** A disk that does not take a write for so long is given up. */
  readonly diskTimeoutMs: number;
  readonly transferDeadlineMs: number;
  /** For so long a session may hold up the applier of a replica. */
  readonly readerHoldMs: number;
}
