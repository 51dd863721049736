import type { Clock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { ReadableLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import type { ReplayDecision } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { SqlRow } from '../../mysql-bridge/server/connection/sql-session.ts';
import {
  bytesOf,
  recordOf,
  type SnapshotManifest,
} from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import type { MySqlExit, MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import type { MysqldProcess } from '../../mysql-bridge/server/process/mysqld-process.ts';
import { oldestStartFor } from '../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { decisionsAfter } from '../../node/backup/backup-decisions.ts';
import { startsFor } from '../../node/backup/backup-layout.ts';
import { BackupLog, ledgerAt } from '../../node/backup/backup-log.ts';
import { openBackupSnapshot } from '../../node/backup/backup-snapshot.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import { seriesOf, settingsAt } from '../../node/backup/server-settings.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { acquireDirectoryLock } from '../../node/directory/directory-lock.ts';
import { internalUser } from '../../node/wiring/proxy-options.ts';
import type { LogIndex } from '../../raft/core/types.ts';
import { asTyped } from '../text/own-command.ts';
import type { Terminal } from '../text/terminal.ts';
import { backupDoubts, changedOptions } from './doubts.ts';
import { holdsLaterData, installStart, type RestoreStarts } from './install-start.ts';
import { claimRestoreDirectory, recordDecisions } from './restore-directory.ts';
import { type JudgedSource, RestoreJudge } from './restore-judge.ts';
import type { MySqlOptions } from './restore-options.ts';
import { mergedOptions, optionSourcesText, startOptions } from './restore-options.ts';
import { stallMs } from './restore-progress.ts';
import {
  checkServerPorts,
  ensureRootPassword,
  type FeedStart,
  feedServer,
  restoredServer,
} from './restored-server.ts';

/** The largest `wait_timeout` that MySQL accepts. */
const idleSecondsMax = 365 * 24 * 3600;

/** The snapshots, log and settings from which a server is restored. */
export interface RestoreSource extends RestoreStarts, JudgedSource {
  readonly clusterId: string;
  readonly wanted: GtidSet;
  /** The MySQL series that the cluster ran; null when it is not known. */
  readonly mysqlSeries: string | null;
  /** Replacements and skips of transactions, in addition to those in the restored log. */
  readonly decisions: readonly ReplayDecision[];
  /** The decisions that came from the command line. */
  readonly given?: readonly ReplayDecision[];
  /** A node's data can be ahead of its log after a power cut. What it has was committed. */
  readonly acceptsLaterData?: boolean;
  /** The data was marked for rebuild. Transactions that the log lacks keep only their rows. */
  readonly acceptsErrant?: boolean;
  /** Returns the log from `first` up to the restore point. */
  logFrom(first: number): ReadableLog;
}

export interface RestoreShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  findMySql(): Promise<MySqlInstallation>;
}

/** A restored server, which runs until it is disposed of. */
export interface Restoration extends AsyncDisposable {
  readonly server: MysqldProcess;
  readonly installation: MySqlInstallation;
  readonly ended: Promise<MySqlExit>;
  /** The transactions that the server has. */
  readonly reached: GtidSet;
  /** binraft's own account on this server. */
  readonly login: { readonly socketPath: string; readonly user: string; readonly password: string };
  ask(sql: string): Promise<readonly SqlRow[]>;
  /** Applies the log up to a later restore point. `from` is the point that the server is at. */
  advance(later: RestoreSource, from: FeedStart): Promise<void>;
}

/** Rejects with RESTORE_MOMENT_UNKNOWN if no snapshot and log of the backup lead to `last`. */
export async function backupSource(
  backup: StoredBackup,
  last: LogIndex,
  given: MySqlOptions = {},
): Promise<RestoreSource> {
  const { store, identity, segments } = backup;
  const starts = startsFor(last, segments, identity);
  if (starts.length === 0 && oldestStartFor(last, identity.suspicions) > 0) {
    const message = `that restore point follows a statement that cannot be replayed, and the backup has no snapshot between the two: restore a time before the statement or after the next snapshot (docs/operating/check.md)`;
    throw new BackupError('RESTORE_MOMENT_UNKNOWN', message);
  }
  if (starts.length === 0) {
    const message = `no snapshot and log of the backup lead to that restore point: \`${asTyped('binraft backup verify')}\` lists the times that they cover`;
    throw new BackupError('RESTORE_MOMENT_UNKNOWN', message);
  }
  const settings = settingsAt(identity.serverSettings, last);
  let log = backup;
  const allStarts = async (): Promise<RestoreSource['starts']> => {
    log = await openBackup(store);
    return startsFor(last, log.segments, log.identity);
  };
  return {
    starts,
    allStarts: backup.isPartial ? allStarts : undefined,
    decisions: await decisionsAfter(backup, last),
    clusterId: identity.clusterId,
    options: { known: settings?.options ?? null, origin: 'the backup', given },
    mysqlSeries: settings?.mysqlSeries ?? null,
    wanted: last === 0 ? new GtidSet() : (await ledgerAt(backup, last)).committed.clone(),
    doubtsFrom: (start) => backupDoubts(identity, start),
    optionsChangedAfter: (start) => changedOptions(identity, start?.index ?? 0, last),
    open: (start) => openBackupSnapshot(store, start),
    logFrom: (first) => new BackupLog(log, last, first),
  };
}

/** Adds the decisions of the command line. Throws RESTORE_REFUSED for one that has no effect. */
export function withDecisions(
  source: RestoreSource,
  decisions: readonly ReplayDecision[],
): RestoreSource {
  const unknown = decisions.find(({ gtid }) => !GtidSet.parse(gtid).isSubsetOf(source.wanted));
  if (unknown !== undefined)
    throw new BackupError(
      'RESTORE_REFUSED',
      `${unknown.gtid} is not among the restored transactions`,
    );
  return { ...source, decisions: [...source.decisions, ...decisions], given: decisions };
}

/** Restores a server in `directory`, or resumes the restore there. Rejects with a `BackupError`. */
export async function restore(
  source: RestoreSource,
  { directory, port }: { readonly directory: string; readonly port: number },
  { terminal, clock, findMySql }: RestoreShell,
  signal: AbortSignal,
): Promise<Restoration> {
  const { clusterId, wanted, given = [] } = source;
  await using closers = new AsyncDisposableStack();
  const mysqlOptions = mergedOptions(source.options);
  const { password } = claimRestoreDirectory(directory, { clusterId, mysqlOptions });
  const inUse = `another \`binraft restore\` uses ${directory}; stop it, or give another directory`;
  closers.adopt(
    await acquireDirectoryLock(directory, 'restore', inUse),
    (lock) => void lock.close(),
  );
  await checkServerPorts(port);
  const installation = await findMySql();
  terminal.line(`${seriesText(source, installation)}\n${optionSourcesText(source.options)}`);
  const account = { user: internalUser, password };
  const doubts = new RestoreJudge(source, directory, terminal);
  const { onDoubt } = doubts;
  // These are known before hours of work. The best snapshot may turn out to be damaged.
  doubts.judge(source.starts[0] ?? null);
  const destination = { directory, account, version: installation.version, terminal, signal };
  const start = await installStart(source, { ...destination, onDoubt });
  if (start !== null) checkReplayed(given, start);
  doubts.judge(start);
  const parts = {
    directory,
    clusterId,
    password,
    port,
    installation,
    mysqlOptions: startOptions(source.options),
    clock,
    logger: silentLogger,
  };
  const server = restoredServer(parts, start === null ? 0 : bytesOf(start));
  terminal.line('… starting MySQL');
  await server.prepare();
  await server.start();
  closers.defer(() => server.stop({ deadlineMs: stallMs }));
  const ended = new Promise<MySqlExit>((resolve) => server.onExit(resolve));

  const log = source.logFrom((start?.index ?? 0) + 1);
  const onStart = (executed: GtidSet): void => recordDecisions(directory, given, executed);
  const hooks = { ...reportsTo(terminal, start, wanted), onDoubt, onStart };
  const feed = { ...source, ...parts, ...hooks, log, start };
  const reached = await feedServer(server, feed, signal);
  terminal.line(`wanted:  ${wanted.toString()}\nreached: ${reached.toString()}`);
  const isAhead = source.acceptsLaterData === true && wanted.isSubsetOf(reached);
  if (!(reached.equals(wanted) || isAhead)) throw holdsLaterData(directory);

  const ask = await openSession(server, account, { clock, closers });
  await ensureRootPassword(directory, ask);
  await doubts.judgeRestored(start, ask);
  const kept = closers.move();
  return {
    server,
    installation,
    ended,
    reached,
    login: { ...account, socketPath: server.socketPath },
    ask,
    async advance(later, from): Promise<void> {
      const rest = { ...later, log: later.logFrom(from.index + 1), start: from };
      const executed = await feedServer(
        server,
        { ...feed, ...rest, onProgress: () => undefined },
        signal,
      );
      if (!executed.equals(later.wanted)) throw holdsLaterData(directory);
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

async function openSession(
  server: MysqldProcess,
  account: { readonly user: string; readonly password: string },
  { clock, closers }: { readonly clock: Clock; readonly closers: AsyncDisposableStack },
): Promise<Restoration['ask']> {
  const connection = new SqlConnection(
    { ...account, endpoint: { kind: 'socket', path: server.socketPath } },
    clock,
  );
  closers.defer(() => connection.close());
  const ask: Restoration['ask'] = (sql) =>
    connection.query(sql, { timeoutMs: stallMs, progress: () => server.progress });
  // The session keeps its settings while a large table is copied on another one.
  await ask(`SET SESSION wait_timeout = ${idleSecondsMax}`);
  return ask;
}

function reportsTo(
  terminal: Terminal,
  start: FeedStart | null,
  wanted: GtidSet,
): Pick<Parameters<typeof feedServer>[1], 'onNotice' | 'onProgress' | 'onRead'> {
  const before = start === null ? 0n : recordOf(start).committed.count;
  const total = Number(wanted.count - before || 1n);
  return {
    onNotice: (line) => terminal.line(line),
    onRead: (share) => terminal.progress('reading the log', share),
    onProgress: ({ count }) =>
      terminal.progress('applying the log', Number(count - before) / total),
  };
}

/** Throws RESTORE_REFUSED for a server of another series, unless the user has named it. */
export function seriesText(
  { mysqlSeries }: RestoreSource,
  { version, origin }: Pick<MySqlInstallation, 'version' | 'origin'>,
): string {
  if (mysqlSeries === null) return `MySQL: ${version}`;
  if (seriesOf(version) === mysqlSeries || origin === 'option')
    return `MySQL: ${version} (the cluster ran ${mysqlSeries})`;
  throw new BackupError(
    'RESTORE_REFUSED',
    `the cluster ran MySQL ${mysqlSeries}, but this host has ${version}: install MySQL ${mysqlSeries} and give its mysqld with --mysqld`,
  );
}

function checkReplayed(decisions: readonly ReplayDecision[], start: SnapshotManifest): void {
  const { committed } = recordOf(start);
  const early = decisions.find(({ gtid }) => GtidSet.parse(gtid).isSubsetOf(committed));
  if (early === undefined) return;
  const message = `${early.gtid} is part of the snapshot from which the restore begins, so it cannot be replaced or skipped`;
  throw new BackupError('RESTORE_REFUSED', message);
}
