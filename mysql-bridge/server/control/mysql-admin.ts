import { assert } from '../../../base/assert.ts';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { lacksDescriptors } from '../../../base/descriptors.ts';
import { codeOf } from '../../../base/errors.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import {
  type ApplierFailure,
  statementRefused,
} from '../../replication/role/core/applier-errors.ts';
import type { CommitWaits } from '../../replication/role/core/commit-progress.ts';
import type { ApplierBlocker } from '../../replication/role/core/reader-holds.ts';
import type { Bypasses, RestoredSettings } from '../../replication/role/core/server-trust.ts';
import { type AccountReader, accountReader } from '../accounts/account-reader.ts';
import {
  type AccountOutcome,
  type AppAccount,
  ensureAppAccount,
  previewAppAccount,
} from '../accounts/app-account.ts';
import type { CheckedRole } from '../config/required-settings.ts';
import { roleStatement, schedulerStatement } from '../config/role-settings.ts';
import {
  checkSemisync,
  formatFaults,
  type SemisyncStatus,
  type SettingFault,
} from '../config/settings-check.ts';
import { SettingsKeeper } from '../config/settings-keeper.ts';
import { SqlConnection, type StatementDeadline } from '../connection/sql-connection.ts';
import type { OpenSqlSession } from '../connection/sql-session.ts';
import { MySqlServerError } from '../errors.ts';
import type { InternalAccount } from '../mysql-server.ts';
import { isAtLeast, type MySqlVersion, parseVersion } from '../mysql-version.ts';
import { chosenOptions } from '../options/option-names.ts';
import { BinlogSwitch } from '../sessions/binlog-switch.ts';
import { readBlockingSessions } from '../sessions/blocking-sessions.ts';
import { readCommitWaits } from '../sessions/commit-waits.ts';
import { readHoldings, type ServerHoldings } from '../sessions/session-holdings.ts';
import { becomeReadOnly } from './become-read-only.ts';
import { channelStatements, mayTakeRowsOnly, retryApplier } from './replica-channel.ts';
import {
  type ReplicaStatus,
  readApplierFailure,
  readReplicaStatus,
  replicaFaultsOf,
} from './replica-status.ts';
import type { ServerAdmin, SourceAddress } from './server-admin.ts';
import { readSemisyncStatus, readVariables, textOf } from './server-facts.ts';
import { readPulse, type ServerPulse } from './server-pulse.ts';
import { stopReplica } from './stop-replica.ts';
import { waitForGtids } from './wait-for-gtids.ts';

export interface MySqlAdminOptions {
  readonly adminPort: number;
  readonly account: InternalAccount;
  /** The version of MySQL, such as `9.7.4`. */
  readonly version: string;
  /** The user's own options of the server. */
  readonly extraOptions?: Readonly<Record<string, string>>;
  /** `MySqlServer.progress`. Statements whose work grows with the data may run while it changes. */
  readonly progress?: StatementDeadline['progress'];
  readonly clock: Clock;
  /** The default connects to a real server. */
  readonly openSession?: OpenSqlSession;
}

const connectTimeoutMs = scaledDeadline(5_000);
/** The timeout for statements that wait for nothing but the server itself. */
const statementTimeoutMs = scaledDeadline(5_000);
/** Setting up replication syncs many times, and must succeed on a slow disk too. */
const followTimeoutMs = scaledDeadline(30_000);
/** On an overloaded machine, a late answer is better than a session that cannot move. */
const holdingsTimeoutMs = scaledDeadline(60_000);
/** STOP REPLICA waits for the current transaction, which may be an ALTER TABLE of hours. */
const stopTimeoutMs = scaledDeadline(60_000);
/**
 * In effect no timeout, which would replace the connection. A shutdown can overlook a connection
 * that is made just as it begins.
 */
const renewalTimeoutMs = 24 * 60 * 60 * 1000;

/**
 * Runs the node's administrative statements on one mysqld process. The connections use the admin
 * port, which clients cannot exhaust. Those that leadership depends on are opened in advance. Each
 * kind of statement has its own connection, so that none queues after one that waits for commits.
 * All statements are idempotent, and use the `replica` and `source` names of MySQL 8.0.26 and
 * later.
 */
export class MySqlAdmin implements ServerAdmin, AsyncDisposable {
  readonly #options: MySqlAdminOptions;
  readonly #version: MySqlVersion;
  readonly #newConnection: () => SqlConnection;
  /** Used only for the liveness probe. */
  readonly #reserved: SqlConnection;
  /** Used only for `waitsForAcks`. */
  readonly #renewals: SqlConnection;
  readonly #facts: SqlConnection;
  readonly #control: SqlConnection;
  readonly #waits: SqlConnection;
  /**
   * The connection for logins and the limits of accounts. Leadership does not depend on it, so it
   * opens late.
   */
  readonly #accounts: SqlConnection;
  readonly accountReader: AccountReader;
  /** The connection that reads what clients' sessions hold. It also opens on demand. */
  readonly #holdings: SqlConnection;
  /** For changes to the accounts of `node.yaml`, which must not delay a change of role. */
  readonly #accountChanges: SqlConnection;
  /** For fresh reads, and also opened on demand. */
  readonly #readerWaits: SqlConnection;
  /** For `syncToDisk`, which waits for commits. Opened by its first call. */
  readonly #flushes: SqlConnection;
  /** For the periodic checks, which a user's lock can hold up. Opened on demand. */
  readonly #checks: SqlConnection;
  /** Reading the locks of sessions can take long. Opened on demand. */
  readonly #locks: SqlConnection;
  readonly #settings: SettingsKeeper;
  readonly #binlogSwitch: BinlogSwitch;
  readonly #matches = new Map<string, string>();
  #role: CheckedRole | 'changing' = 'replica';
  /** The source from which the server replicates. */
  #source: SourceAddress | null = null;
  #stopsPending = 0;

  private constructor(options: MySqlAdminOptions, version: MySqlVersion) {
    const endpoint = { kind: 'port', port: options.adminPort } as const;
    const connection = (): SqlConnection =>
      new SqlConnection({ ...options.account, endpoint }, options.clock, options.openSession);
    this.#options = options;
    this.#version = version;
    this.#newConnection = connection;
    this.#reserved = connection();
    this.#renewals = connection();
    this.#facts = connection();
    this.#control = connection();
    this.#waits = connection();
    this.#accounts = connection();
    this.accountReader = accountReader(this.#accounts, { timeoutMs: statementTimeoutMs });
    this.#accountChanges = connection();
    this.#holdings = connection();
    this.#flushes = connection();
    this.#readerWaits = connection();
    this.#checks = connection();
    this.#locks = connection();
    this.#binlogSwitch = new BinlogSwitch(this.#checks, options.account.user);
    this.#settings = new SettingsKeeper({
      version,
      checks: this.#checks,
      control: this.#control,
      chosen: chosenOptions(options.extraOptions ?? {}),
      role: () => this.#role,
      killConnections: (connectionIds) => this.killConnections(connectionIds),
    });
  }

  /** Opens all connections to a server that was just started, and is therefore read-only. */
  static async connect(options: MySqlAdminOptions): Promise<MySqlAdmin> {
    const version = parseVersion(options.version);
    assert(version !== null, 'an installation has a version');
    const admin = new MySqlAdmin(options, version);
    try {
      const open = { timeoutMs: connectTimeoutMs };
      await Promise.all(admin.#connections.map((connection) => connection.open(open)));
      return admin;
    } catch (error) {
      admin.close();
      throw error;
    }
  }

  /**
   * What the server has committed, as a GTID set in text without spaces. Does not wait for commits
   * in progress.
   */
  async executedGtids(): Promise<string> {
    const sql = 'SELECT @@GLOBAL.gtid_executed AS executed';
    const [row] = await this.#facts.query(sql, { timeoutMs: statementTimeoutMs });
    return textOf(row, 'executed').replaceAll(/\s/g, '');
  }

  async serverUuid(): Promise<string> {
    const sql = 'SELECT @@GLOBAL.server_uuid AS uuid';
    const [row] = await this.#facts.query(sql, { timeoutMs: statementTimeoutMs });
    return textOf(row, 'uuid');
  }

  async markExecuted(gtidSet: string): Promise<void> {
    await this.#control.query('SET GLOBAL gtid_purged = ?', {
      values: [`+${gtidSet}`],
      timeoutMs: statementTimeoutMs,
    });
  }

  async replaceExecuted(gtidSet: string): Promise<void> {
    const what = isAtLeast(this.#version, '8.2.0') ? 'BINARY LOGS AND GTIDS' : 'MASTER';
    await this.#control.query(`RESET ${what}`, this.#unlessStalled(followTimeoutMs));
    await this.markExecuted(gtidSet);
  }

  /** A rotation stores the GTIDs that only the binlog has, but does not promise to sync them. */
  async syncToDisk(): Promise<void> {
    for (const logs of ['BINARY', 'ENGINE'])
      await this.#flushes.query(
        `FLUSH LOCAL ${logs} LOGS`,
        this.#unlessStalled(statementTimeoutMs),
      );
  }

  async binlogEnd(): Promise<BinlogPosition> {
    const files = await this.#facts.query('SHOW BINARY LOGS', { timeoutMs: statementTimeoutMs });
    const newest = files.at(-1);
    return { file: textOf(newest, 'Log_name'), offset: BigInt(textOf(newest, 'File_size')) };
  }

  waitForExecuted(gtidSet: string, timeoutMs: number): Promise<boolean> {
    return waitForGtids(this.#waits, gtidSet, timeoutMs);
  }

  commitWaits(): Promise<CommitWaits | null> {
    return readCommitWaits(this.#waits, { timeoutMs: statementTimeoutMs });
  }

  waitForApplied(gtidSet: string, timeoutMs: number): Promise<boolean> {
    return waitForGtids(this.#readerWaits, gtidSet, timeoutMs);
  }

  /**
   * Follows a source by GTID from whatever is executed here; relay logs of an earlier source are
   * dropped.
   */
  async follow(source: SourceAddress): Promise<void> {
    await this.stopFollowing();
    const takes = mayTakeRowsOnly(this.#version) ? 'rows' : 'everything';
    for (const sql of channelStatements(source, takes))
      await this.#control.query(sql, this.#unlessStalled(followTimeoutMs));
    this.#source = source;
  }

  /**
   * Stops both threads with one statement. Two would save some 2 ms, but could leave one running.
   */
  async stopFollowing(): Promise<void> {
    this.#source = null;
    this.#stopsPending += 1;
    try {
      await stopReplica(this.#control, this.#unlessStalled(stopTimeoutMs));
    } finally {
      this.#stopsPending -= 1;
    }
  }

  async applierFailure(): Promise<ApplierFailure | null> {
    return await readApplierFailure(this.#facts, { timeoutMs: statementTimeoutMs });
  }

  /**
   * Restarts the applier. A rows-only channel that has refused a statement accepts statements from
   * now on.
   */
  async applyAgain(): Promise<void> {
    const source = this.#source;
    if (source === null) return;
    const number = (await this.applierFailure())?.number;
    if (number === statementRefused && this.#isFollowing)
      await stopReplica(this.#control, this.#unlessStalled(statementTimeoutMs));
    // All changes of replication use this connection, so they take effect in order.
    await retryApplier(source, number, {
      run: (sql) => this.#control.query(sql, this.#unlessStalled(statementTimeoutMs)),
      isFollowing: () => this.#isFollowing,
    });
  }

  /**
   * Runs INSTALL PLUGIN on a replica, with the library that is named like the plugin. MySQL does
   * not log the statement, so it waits for no ack. `read_only` stays on, so clients cannot write
   * meanwhile.
   */
  async installPlugin(name: string): Promise<void> {
    if (!/^[A-Za-z]\w*$/.test(name) || !this.#isFollowing) return;
    const before = this.#role;
    const options = { timeoutMs: statementTimeoutMs };
    this.#role = 'changing';
    try {
      await this.#control.query('SET GLOBAL super_read_only = OFF', options);
      await this.#control.query(`INSTALL PLUGIN ${name} SONAME '${name}.so'`, options);
    } finally {
      // Leave the setting to the promotion if one has begun meanwhile.
      if (this.#isFollowing) {
        await this.#control.query('SET GLOBAL super_read_only = ON', options);
        this.#role = before;
      }
    }
  }

  /**
   * Turns `super_read_only` off or on. Turning it on waits for commits in progress. At the deadline
   * the attempt is undone, and rejects with MYSQL_STATEMENT_TIMEOUT.
   */
  async setWritable(isWritable: boolean, options: { readonly timeoutMs: number }): Promise<void> {
    const { clock } = this.#options;
    const before = this.#role;
    this.#role = 'changing';
    try {
      // Both settings change: `read_only = OFF` and `super_read_only = ON` each imply the other
      // setting.
      if (isWritable) await this.#control.query('SET GLOBAL read_only = OFF', options);
      else
        await becomeReadOnly({ control: this.#control, other: this.#facts }, { ...options, clock });
      this.#role = isWritable ? 'primary' : 'replica';
    } catch (error) {
      this.#role = before;
      throw error;
    }
  }

  async setSuperReadOnly(isOn: boolean): Promise<void> {
    // A repair that never lifted the protection has nothing to restore.
    if (this.#role !== (isOn ? 'changing' : 'replica')) return;
    this.#role = 'changing';
    const sql = `SET GLOBAL super_read_only = ${isOn ? 'ON' : 'OFF'}`;
    await this.#control.query(sql, { timeoutMs: statementTimeoutMs });
    if (isOn) this.#role = 'replica';
  }

  /**
   * Applies the sync settings of a role, and the others in `role-settings.ts`. No server needs to
   * sync at commit, because it reapplies from the Raft log what a crash loses.
   */
  async setFlush(role: 'primary' | 'replica'): Promise<void> {
    const chosen = chosenOptions(this.#options.extraOptions ?? {});
    const sql = roleStatement(role, chosen);
    await this.#control.query(sql, { timeoutMs: statementTimeoutMs });
  }

  async setEventScheduler(isOn: boolean): Promise<void> {
    const sql = schedulerStatement(isOn, chosenOptions(this.#options.extraOptions ?? {}));
    await this.#control.query(sql, { timeoutMs: statementTimeoutMs });
  }

  /** Returns a message for each required setting that has a wrong value, and changes nothing. */
  async settingsFaults(): Promise<readonly string[]> {
    return formatEach(await this.#settings.faults());
  }

  restoreSettings(): Promise<RestoredSettings> {
    return this.#settings.restore();
  }

  restoreSemisync(): Promise<void> {
    return this.#settings.restoreSemisync(this.#facts);
  }

  restoreInstruments(): Promise<readonly string[]> {
    return this.#settings.restoreInstruments();
  }

  unloggedWriteDoubt(): Promise<string | null> {
    return this.#binlogSwitch.poll({ timeoutMs: statementTimeoutMs });
  }

  async semisyncFaults(): Promise<readonly string[]> {
    return formatEach(checkSemisync(await this.semisyncStatus()));
  }

  async bypasses(): Promise<Bypasses> {
    const { bypasses } = await this.pulse({ withSemisync: true });
    assert(bypasses !== null, 'a pulse with semisync has the counters');
    return bypasses;
  }

  pulse({ withSemisync }: { readonly withSemisync: boolean }): Promise<ServerPulse> {
    const isReplica = (): boolean => this.#role === 'replica';
    return readPulse(this.#facts, { timeoutMs: statementTimeoutMs, withSemisync, isReplica });
  }

  async waitsForAcks(): Promise<boolean> {
    const sql = 'SELECT @@GLOBAL.rpl_semi_sync_source_enabled AS waits';
    const [row] = await this.#renewals.query(sql, { timeoutMs: renewalTimeoutMs });
    return textOf(row, 'waits') === '1';
  }

  async replicaFaults(): Promise<readonly string[]> {
    if (!this.#isFollowing) return [];
    const status = await this.replicaStatus();
    return this.#isFollowing ? replicaFaultsOf(status) : [];
  }

  globalVariables(): Promise<ReadonlyMap<string, string>> {
    return readVariables(this.#facts, { timeoutMs: statementTimeoutMs });
  }

  semisyncStatus(): Promise<SemisyncStatus> {
    return readSemisyncStatus(this.#facts, { timeoutMs: statementTimeoutMs });
  }

  /** Returns null if replication was never configured. */
  replicaStatus(): Promise<ReplicaStatus | null> {
    return readReplicaStatus(this.#facts, { timeoutMs: statementTimeoutMs });
  }

  async probe(timeoutMs: number): Promise<boolean> {
    const ask = (): Promise<unknown> => this.#reserved.query('DO 1', { timeoutMs });
    try {
      await ask().catch((thrown: unknown) => {
        if (codeOf(thrown) === 'MYSQL_STATEMENT_TIMEOUT') throw thrown;
        // Somebody may have killed only this connection. A dead server refuses a new one at once.
        return ask();
      });
      return true;
    } catch (thrown) {
      // A node that cannot open a connection knows nothing against its server.
      return lacksDescriptors(thrown);
    }
  }

  async blockingSessions(): Promise<readonly ApplierBlocker[]> {
    // STOP REPLICA waits for an applier, and so for the readers that block it.
    if (!this.#isFollowing && this.#stopsPending === 0) return [];
    const ownUser = this.#options.account.user;
    return await readBlockingSessions(this.#locks, { timeoutMs: statementTimeoutMs, ownUser });
  }

  async killConnections(connectionIds: readonly number[]): Promise<void> {
    for (const id of connectionIds) await kill(this.#facts, `KILL ${id}`);
  }

  async killQuery(connectionId: number): Promise<void> {
    await kill(this.#accounts, `KILL QUERY ${connectionId}`);
  }

  async ensureAppAccount(account: AppAccount): Promise<AccountOutcome> {
    const matches = this.#matches;
    return await ensureAppAccount({ account, matches, control: this.#accountChanges });
  }

  async previewAppAccount(account: AppAccount): Promise<void> {
    const matches = this.#matches;
    await previewAppAccount({ account, matches, control: this.#accounts });
  }

  async readHoldings(): Promise<ServerHoldings | null> {
    const probe = this.#newConnection();
    const deadline = { timeoutMs: holdingsTimeoutMs };
    return await readHoldings(
      {
        query: (sql) => this.#holdings.query(sql, deadline),
        probe: (sql) => probe.query(sql, deadline),
      },
      this.#settings.unmeasured,
    ).finally(() => probe.close());
  }

  close(): void {
    this.#accounts.close();
    this.#accountChanges.close();
    this.#holdings.close();
    this.#flushes.close();
    this.#readerWaits.close();
    this.#checks.close();
    this.#locks.close();
    for (const connection of this.#connections) connection.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  get #isFollowing(): boolean {
    return this.#source !== null;
  }

  get #connections(): readonly SqlConnection[] {
    return [this.#reserved, this.#renewals, this.#facts, this.#control, this.#waits];
  }

  #unlessStalled(timeoutMs: number): StatementDeadline {
    return { timeoutMs, progress: this.#options.progress };
  }
}

async function kill(connection: SqlConnection, sql: string): Promise<void> {
  try {
    await connection.query(sql, { timeoutMs: statementTimeoutMs });
  } catch (thrown) {
    const isGone =
      thrown instanceof MySqlServerError && thrown.serverErrorNumber === ErrorNumber.noSuchThread;
    if (!isGone) throw thrown;
  }
}

function formatEach(faults: readonly SettingFault[]): readonly string[] {
  return faults.map((fault) => formatFaults([fault]));
}
