import type { BinlogPosition } from '../../formats/binlog/position.ts';
import type { ApplierFailure } from '../../replication/role/core/applier-errors.ts';
import type { CommitWaits } from '../../replication/role/core/commit-progress.ts';
import type { ApplierBlocker } from '../../replication/role/core/reader-holds.ts';
import type { Bypasses, RestoredSettings } from '../../replication/role/core/server-trust.ts';
import type { AccountReader } from '../accounts/account-reader.ts';
import type { AccountOutcome, AppAccount } from '../accounts/app-account.ts';
import type { ServerHoldings } from '../sessions/session-holdings.ts';
import type { ServerPulse } from './server-pulse.ts';

/** The address and account from which a replica replicates. */
export interface SourceAddress {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

/**
 * The node's administrative connections to its own server. Every statement has a timeout and is
 * idempotent.
 */
export interface ServerAdmin {
  executedGtids(): Promise<string>;
  serverUuid(): Promise<string>;
  /** Adds a GTID set to `gtid_executed` without running anything. */
  markExecuted(gtidSet: string): Promise<void>;
  /** Sets `gtid_executed`, and empties the binlog. A crash in the middle leaves no GTIDs. */
  replaceExecuted(gtidSet: string): Promise<void>;
  /** No crash takes back what was executed before this call. Waits for commits in progress. */
  syncToDisk(): Promise<void>;
  /** Returns the position at which the next binlog event will be written. */
  binlogEnd(): Promise<BinlogPosition>;
  /** Returns false if the timeout passes first. */
  waitForExecuted(gtidSet: string, timeoutMs: number): Promise<boolean>;
  /** The same wait for readers, on a connection of its own, so that it delays no promotion. */
  waitForApplied(gtidSet: string, timeoutMs: number): Promise<boolean>;
  follow(source: SourceAddress): Promise<void>;
  stopFollowing(): Promise<void>;
  /** Turning read-only waits for commits in progress. */
  setWritable(isWritable: boolean, options: { readonly timeoutMs: number }): Promise<void>;
  /** A row repair on a replica needs this. `read_only` stays on. */
  setSuperReadOnly(isOn: boolean): Promise<void>;
  setFlush(role: 'primary' | 'replica'): Promise<void>;
  setEventScheduler(isOn: boolean): Promise<void>;
  /** Sets back the required settings that somebody has changed, as far as that is safe. */
  restoreSettings(): Promise<RestoredSettings>;
  /** Gives all variables of semisync their required values. */
  restoreSemisync(): Promise<void>;
  /** Turns on what the node needs of `performance_schema`. Returns a message for each change. */
  restoreInstruments(): Promise<readonly string[]>;
  /** See `BinlogSwitch.poll`. */
  unloggedWriteDoubt(): Promise<string | null>;
  /**
   * Returns no messages if semisync waits for exactly one replica, this node, and has never been
   * bypassed.
   */
  semisyncFaults(): Promise<readonly string[]>;
  /** Returns evidence of writes that bypassed the log. */
  bypasses(): Promise<Bypasses>;
  /** Reads in one round trip what the node needs several times a second. */
  pulse(options: { readonly withSemisync: boolean }): Promise<ServerPulse>;
  /**
   * Whether semisync is switched on. No lock or disk can delay the answer. Rejects from the moment
   * at which a shutdown of the server begins.
   */
  waitsForAcks(): Promise<boolean>;
  /** Errors of the receiver and the appliers, see `isApplierError`; empty when they run. */
  replicaFaults(): Promise<readonly string[]>;
  /** Returns the error that stopped the applier, or null if there is none. */
  applierFailure(): Promise<ApplierFailure | null>;
  /**
   * Starts an applier that stopped with an error; nothing happens on a server that does not follow.
   */
  applyAgain(): Promise<void>;
  /** Permanently installs a plugin that the primary has. */
  installPlugin(name: string): Promise<void>;
  /** Null if no session of this primary is committing, or waits to. */
  commitWaits(): Promise<CommitWaits | null>;
  /** False when the server did not answer in time. */
  probe(timeoutMs: number): Promise<boolean>;
  /** Returns the sessions that block the applier, except for the node's own connections. */
  blockingSessions(): Promise<readonly ApplierBlocker[]>;
  /** Kills these connections, and ignores those that have already closed. */
  killConnections(connectionIds: readonly number[]): Promise<void>;
  /** Ends the statement that this connection runs, if any. */
  killQuery(connectionId: number): Promise<void>;
  ensureAppAccount(account: AppAccount): Promise<AccountOutcome>;
  /** Changes nothing on the server, and makes a later `ensureAppAccount` quicker. */
  previewAppAccount(account: AppAccount): Promise<void>;
  readonly accountReader: AccountReader;
  /** What the sessions of the server hold. Sessions do not move if this is left out. */
  readHoldings?(): Promise<ServerHoldings | null>;
  /** Drops every connection at once. */
  close(): void;
}
