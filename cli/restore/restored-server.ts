import { randomBytes } from 'node:crypto';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import { usableMemoryBytes } from '../../base/memory-limit.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import {
  decodeEventHeader,
  eventHeaderBytes,
} from '../../mysql-bridge/formats/binlog/event-header.ts';
import { formatGtid } from '../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { ReadableLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { TransactionLedger } from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import type { Replay } from '../../mysql-bridge/replication/replay/replay.ts';
import {
  type ApplierFailure,
  classifyApplierError,
  statementRefused,
} from '../../mysql-bridge/replication/role/core/applier-errors.ts';
import { SourceServer } from '../../mysql-bridge/replication/source/source-server.ts';
import { identifiedByHash } from '../../mysql-bridge/server/accounts/stored-password.ts';
import { defaultTuning } from '../../mysql-bridge/server/config/server-config.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import type { SnapshotManifest } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { rootPasswordName, writeSecret } from '../../mysql-bridge/server/disk/data-directory.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { MysqldProcess } from '../../mysql-bridge/server/process/mysqld-process.ts';
import { deriveServerId, deriveUuid } from '../../node/identity/secrets.ts';
import { checkPortsFree } from '../../node/ports.ts';
import { internalUser, replicaUser } from '../../node/wiring/proxy-options.ts';
import { briefMs, incomplete, RestoreProgress, stallMs } from './restore-progress.ts';
import { type RestoreReplayOptions, restoreReplay, stoppedAt } from './restore-replay.ts';
import { restoreSizes } from './restore-sizes.ts';

const host = '127.0.0.1';
const pollIntervalMs = 1000;
/** The length of the magic number at the start of a binlog file. */
const magicBytes = 4;

export interface RestoredServerOptions {
  readonly directory: string;
  readonly clusterId: string;
  /** The password of binraft's own account on this server. */
  readonly password: string;
  /** A loopback port. The next port is used too. */
  readonly port: number;
  readonly installation: MySqlInstallation;
  /** The options that results depend on, as the cluster had them. */
  readonly mysqlOptions: Readonly<Record<string, string>>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A log index, and the ledger's checkpoint there. */
export type FeedStart = Pick<SnapshotManifest, 'index' | 'ledger'>;

/** A standalone MySQL server with a node's settings, so that it applies the log as a node does. */
export function restoredServer(options: RestoredServerOptions, dataBytes = 0): MysqldProcess {
  const memory = { totalBytes: usableMemoryBytes(), freeBytes: process.availableMemory() };
  const { port, clusterId, password } = options;
  return new MysqldProcess({
    ...options,
    adminPort: port + 1,
    serverId: deriveServerId(clusterId, 'restored'),
    account: { user: internalUser, password },
    tuning: {
      ...defaultTuning,
      ...restoreSizes(memory, dataBytes),
      extraOptions: options.mysqlOptions,
    },
    startTimeoutMs: stallMs,
  });
}

/** FatalError PORT_TAKEN unless `port` and the next one are free. */
export async function checkServerPorts(port: number): Promise<void> {
  await checkPortsFree(host, [
    { port, purpose: 'MySQL' },
    { port: port + 1, purpose: 'MySQL, for binraft' },
  ]);
}

/**
 * A backup does not hold root's password, so a server that starts from its snapshot gets a new one.
 */
export async function ensureRootPassword(directory: string, ask: SqlAsk): Promise<void> {
  const path = join(directory, rootPasswordName);
  if ((await readFile(path, 'utf8').catch(() => '')) !== '') return;
  const password = randomBytes(24).toString('base64url');
  await ask('SET SESSION sql_log_bin = OFF');
  await ask('SET GLOBAL super_read_only = OFF');
  await ask(`ALTER USER IF EXISTS 'root'@'localhost' ${await identifiedByHash(password)}`);
  await ask('SET GLOBAL super_read_only = ON');
  await writeSecret(path, `${password}\n`);
}

/**
 * Replicates the whole log to the server, as a node does, and returns its executed GTIDs. Rejects
 * with RESTORE_INCOMPLETE or BACKUP_DAMAGED, or with the signal's reason.
 */
export async function feedServer(
  server: MysqldProcess,
  feed: RestoredServerOptions & {
    readonly log: ReadableLog;
    /** What the server has before the log's first entry; null if the log starts at 1. */
    readonly start: FeedStart | null;
    readonly wanted: GtidSet;
    readonly acceptsErrant?: boolean;
    /** Gets the server's GTIDs before anything is applied. */
    readonly onStart: (executed: GtidSet) => void;
    readonly onProgress: (executed: GtidSet) => void;
    /** The log is read once before it is applied. */
    readonly onRead: (share: number) => void;
  } & Pick<RestoreReplayOptions, 'decisions' | 'onDoubt' | 'onNotice'>,
  signal: AbortSignal,
): Promise<GtidSet> {
  const { clock, logger, password, installation } = feed;
  await using closers = new AsyncDisposableStack();
  const progress = closers.use(new RestoreProgress({ server, clock, signal }));
  const log = progress.watched(feed.log);
  const broken = Promise.withResolvers<never>();
  const ledger = await TransactionLedger.open({
    raft: log,
    checkpointPath: null,
    snapshots: { held: feed.start === null ? [] : [feed.start] },
    logger,
    onFailure: broken.reject,
  });
  closers.defer(() => ledger.close());
  const admin = await MySqlAdmin.connect({
    adminPort: server.adminPort,
    clock,
    account: { user: internalUser, password },
    version: installation.version,
    progress: () => server.progress,
  });
  closers.use(admin);
  if (feed.acceptsErrant === true) await dropErrant(admin, feed);
  const executed = await executedOf(admin, progress);
  const lacking = ledger.purged.subtract(executed);
  if (!lacking.isEmpty) throw incomplete(`its snapshot lacks ${lacking}`);
  feed.onStart(executed);
  if (feed.wanted.isSubsetOf(executed)) return executed;
  const { firstIndex, commitIndex } = log.status;
  const stopReports = clock.every(briefMs, () =>
    feed.onRead((ledger.ledgerIndex + 1 - firstIndex) / (commitIndex + 1 - firstIndex)),
  );
  // The source refuses a server that has more than its ledger.
  const caughtUp = ledger.caughtUpTo(commitIndex, { signal });
  await Promise.race([caughtUp, broken.promise]).finally(stopReports);
  if (feed.start !== null) await fillGaps(admin, ledger, executed);
  if (!executed.isSubsetOf(feed.wanted)) return GtidSet.parse(await admin.executedGtids());
  const account = { user: replicaUser, password: randomBytes(24).toString('base64url') };
  const binlog = join(server.dataDirectory, (await progress.ask(() => admin.binlogEnd())).file);
  const endpoint = { kind: 'port', port: server.adminPort } as const;
  const replay = await restoreReplay({
    ...feed,
    log,
    ledger,
    version: installation.version,
    connect: () => new SqlConnection({ user: internalUser, password, endpoint }, clock),
  });
  const source = await openSource(binlog, { ...feed, log, ledger, account, replay });
  closers.use(source.server);
  closers.defer(
    server.onExit(({ lastErrors }) => broken.reject(incomplete(lastErrors.join('\n')))),
  );
  await progress.ask(() => admin.setFlush('replica'));
  for (;;) {
    await admin.follow({ host, port: source.port, ...account });
    const failure = await Promise.race([untilApplied(admin, feed, progress), broken.promise]);
    if (failure === null) break;
    if (!replay.retry(failure)) throw await stoppedAt({ log, ledger }, failure);
  }
  await admin.stopFollowing();
  return await executedOf(admin, progress);
}

/** The log is sent only to a server that has nothing else. */
async function dropErrant(
  admin: MySqlAdmin,
  { wanted, onNotice }: Pick<Parameters<typeof feedServer>[1], 'wanted' | 'onNotice'>,
): Promise<void> {
  const executed = GtidSet.parse(await admin.executedGtids());
  const errant = executed.subtract(wanted);
  if (errant.isEmpty || wanted.isSubsetOf(executed)) return;
  onNotice(`The log lacks ${errant}. Their rows stay, without these GTIDs.`);
  await admin.replaceExecuted(executed.subtract(errant).toString());
}

async function executedOf(admin: MySqlAdmin, progress: RestoreProgress): Promise<GtidSet> {
  return GtidSet.parse(await progress.ask(() => admin.executedGtids()));
}

/**
 * A copy has no binlog, and so lacks the GTIDs of statements that changed nothing. They must not be
 * applied again after later ones: see "Gaps" in mysql-bridge/replication/cut/DESIGN.md.
 */
async function fillGaps(
  admin: MySqlAdmin,
  ledger: TransactionLedger,
  executed: GtidSet,
): Promise<void> {
  const { unrecorded, unexplained } = await ledger.gapsIn(executed, null);
  if (unexplained !== null)
    throw incomplete(`its data lacks ${formatGtid(unexplained)}, and has later transactions`);
  if (!unrecorded.isEmpty) await admin.markExecuted(unrecorded.toString());
}

/** Returns the failure if the server refuses a transaction. */
async function untilApplied(
  admin: MySqlAdmin,
  { wanted, onProgress }: Pick<Parameters<typeof feedServer>[1], 'wanted' | 'onProgress'>,
  progress: RestoreProgress,
): Promise<ApplierFailure | null> {
  let count = 0n;
  let resortedGtid: string | null = null;
  while (!(await progress.ask(() => admin.waitForExecuted(wanted.toString(), pollIntervalMs)))) {
    const failure = await progress.ask(() => admin.applierFailure());
    if (failure?.number === statementRefused) await admin.applyAgain();
    else if (failure?.number === ErrorNumber.outOfSortMemory && failure.gtid !== resortedGtid) {
      resortedGtid = failure.gtid;
      await admin.applyAgain();
    } else if (failure !== null) {
      const { kind } = classifyApplierError(failure);
      if (failure.gtid !== '' && (kind === 'data' || kind === 'server')) return failure;
      throw incomplete(`${failure.gtid}: ${failure.number} ${failure.error}`);
    }
    const executed = await executedOf(admin, progress);
    if (executed.count > count) progress.advance();
    count = executed.count;
    onProgress(executed);
  }
  return null;
}

async function openSource(
  binlog: string,
  options: Pick<RestoredServerOptions, 'clusterId' | 'installation' | 'clock' | 'logger'> & {
    readonly log: ReadableLog;
    readonly ledger: TransactionLedger;
    readonly replay: Replay;
    readonly account: { readonly user: string; readonly password: string };
  },
): Promise<{ readonly server: SourceServer; readonly port: number }> {
  const { clusterId, installation, ledger, log, account, clock, logger } = options;
  const formatDescription = await readFormatDescription(binlog);
  const server = new SourceServer({
    listen: { host, port: 0 },
    accounts: [account],
    internalUser,
    raft: log,
    ledger,
    ownFeed: {
      serverId: deriveServerId(clusterId, 'restored'),
      ledger,
      appliers: defaultTuning.replicaWorkers,
      open: options.replay.openFeed,
    },
    formatDescription: () => formatDescription,
    serverUuid: deriveUuid(clusterId, 'archive'),
    serverId: deriveServerId(clusterId, 'archive'),
    version: installation.version,
    clock,
    logger,
  });
  return { server, port: await server.open() };
}

/** Reads the format description event of the server's own binlog, which it is sure to accept. */
async function readFormatDescription(path: string): Promise<Uint8Array> {
  await using file = await open(path, 'r');
  const read = async (length: number): Promise<Uint8Array> => {
    const bytes = new Uint8Array(length);
    await file.read(bytes, 0, length, magicBytes);
    return bytes;
  };
  return await read(decodeEventHeader(await read(eventHeaderBytes)).eventSize);
}
