import { randomBytes } from 'node:crypto';
import { dirname } from 'node:path';
import { aborted } from '../../base/aborted.ts';
import type { Clock } from '../../base/clock.ts';
import { CoalescingClock } from '../../base/coalescing-clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { enableDirectSockets } from '../../base/direct-socket.ts';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { whileProgressing } from '../../base/progress-deadline.ts';
import { queueStandardStreams } from '../../base/queued-output.ts';
import { RestartDelay } from '../../base/restart-delay.ts';
import { withinDeadline } from '../../base/within-deadline.ts';
import { HttpClusterLink } from '../../node/admin/client/http-cluster-link.ts';
import { ConfiguredAudit } from '../../node/audit/configured-audit.ts';
import { suspensionMsMax } from '../../node/cluster/declared/declared-members.ts';
import { announceExit } from '../../node/cluster/exit-reason.ts';
import { activityText } from '../../node/cluster/status/server-progress.ts';
import { recordingLogger } from '../../node/cluster/timeline/logged-events.ts';
import { EventTimeline } from '../../node/cluster/timeline/timeline.ts';
import { clusterFingerprint, configRefusal } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { accessOfHost } from '../../node/config/host-access.ts';
import { withCurrentMembers } from '../../node/config/members-file.ts';
import { fileFaults } from '../../node/config/named-files.ts';
import { isWitness } from '../../node/config/own-member.ts';
import {
  checkDataDirectory,
  claimDataDirectory,
  hasSpaceToStart,
  isClaimed,
  retireDirectory,
  retiredError,
} from '../../node/directory/data-directory.ts';
import { DataDirectoryWatch } from '../../node/directory/data-directory-watch.ts';
import { checkSeries } from '../../node/directory/data-series.ts';
import { discardData, isDiscardUnfinished } from '../../node/directory/discard-data.ts';
import { readPredecessor } from '../../node/directory/predecessor-file.ts';
import { makeFilesPrivate } from '../../node/directory/private-files.ts';
import { freeSpaceForStart } from '../../node/directory/start-space.ts';
import { TimelineFile } from '../../node/directory/timeline-file.ts';
import { boundHeapGrowth } from '../../node/heap-growth.ts';
import { Lifetime, type StopOptions } from '../../node/lifetime.ts';
import { startNode } from '../../node/node.ts';
import type { NodeOptions } from '../../node/node-options.ts';
import { checkPortsFree, portsOf } from '../../node/ports.ts';
import { PredecessorWatch } from '../../node/predecessor-watch.ts';
import { systemWorld } from '../../node/system-world.ts';
import { extraOptions } from '../../node/wiring/server-options.ts';
import { startWitness } from '../../node/witness.ts';
import { drainTailMs } from '../../proxy/session-drain.ts';
import { superviseBackup } from '../backup/backup-supervisor.ts';
import { locateMySql } from '../find-mysql/locate-mysql.ts';
import type { Terminal } from '../text/terminal.ts';
import { reportWhenReady } from '../up/ready-notice.ts';
import { abandonThreadsAtExit } from './forced-exit.ts';
import { discardIfSafe, restoreFirstNode, waitForSpace } from './offline-work.ts';
import { Parent } from './parent.ts';
import { checkPeerVersions } from './peer-versions.ts';
import { createLogger } from './pino-logger.ts';
import {
  type RequestedEnd,
  RestartRequests,
  type RestartRequestsOptions,
} from './restart-requests.ts';
import { SystemdStart } from './systemd.ts';

/** Makes the next signal call back instead of ending the process. Returns a cancel function. */
export type TakeNextSignal = (callback: () => void) => () => void;

export interface RunNodeOptions extends Pick<RestartRequestsOptions, 'failedRestore'> {
  readonly takeNextSignal?: TakeNextSignal;
  readonly config: NodeConfig;
  /** The path from which `config` was read. */
  readonly configFile: string;
  /** Rejects with the faults of the file as it is now. */
  readonly checkConfig: () => Promise<void>;
  readonly clock: Clock;
  /** The operator's terminal; null if there is none, and the log is the only output. */
  readonly terminal: Terminal | null;
}

/** A stop is given up after this long without progress, plus the time for the drain. */
const closeStallMs = scaledDeadline(15_000);
const killDeadlineMs = scaledDeadline(2000);
const diskDeadlineMs = scaledDeadline(1000);
const activityEveryMs = 10_000;

/**
 * A node did not stop in time. Its mysqld is killed; whatever still hangs ends with the process.
 */
class StopTimeoutError extends OperationalError {
  override readonly name = 'StopTimeoutError';

  constructor(stallMs: number) {
    const message = `the node's shutdown made no progress for ${stallMs} ms; its mysqld is killed, and nothing acknowledged is lost`;
    super('STOP_TIMEOUT', message, { retryable: true });
  }
}

/**
 * Runs one node until `signal` aborts, its parent goes, or it cannot go on. Rejects with the error
 * to exit with.
 */
export async function runNode(options: RunNodeOptions, signal: AbortSignal): Promise<void> {
  boundHeapGrowth();
  const { config, clock } = options;
  const self = config.node;
  const timeline = new EventTimeline({ self, run: randomBytes(5).toString('hex'), clock });
  const timelineFile = new TimelineFile(config.dataDirectory, timeline);
  const output = queueStandardStreams(clock);
  const logger = recordingLogger(createLogger(config.logLevel, { node: self }, output), {
    self,
    timeline,
    clock,
  });
  await enableDirectSockets(logger);
  const parent = new Parent();
  const configuredAudit = new ConfiguredAudit({ output, clock, logger });
  const context = { logger, parent, signal, timeline, timelineFile, configuredAudit };
  // Logs a bug before it ends the process. The process must end, because an unforeseen state must
  // not serve clients. The kernel ends mysqld with it.
  const logBug = (error: Error, origin: string): void =>
    logger.error('node-bug', { origin, message: messageOf(error), stack: error.stack });
  process.on('uncaughtExceptionMonitor', logBug);
  try {
    using _start = await SystemdStart.begin({ config, clock, logger }, signal);
    using _watch = watchPredecessor(options, logger);
    await runUntilStopped(options, context);
  } catch (thrown) {
    const message = messageOf(thrown);
    const code = codeOf(thrown) ?? 'INTERNAL';
    logger.error('node-failed', {
      code,
      message,
      stack: thrown instanceof Error ? thrown.stack : undefined,
    });
    parent.send({ kind: 'fatal', code, message });
    await reportExit(options, { code, message });
    throw thrown;
  } finally {
    await configuredAudit.close();
    if (configuredAudit.hasHung) abandonThreadsAtExit();
    await withinDeadline(timelineFile.close(), diskDeadlineMs, clock);
    parent.close();
    process.off('uncaughtExceptionMonitor', logBug);
  }
}

/** Starts the node again after `binraft restart`, and after the work of degraded mode. */
async function runUntilStopped(first: RunNodeOptions, context: ProcessContext): Promise<void> {
  const { clock } = first;
  const { parent } = context;
  const pause = new RestartDelay();
  const parentStop = new AbortController();
  void parent.stopped.then(() => parentStop.abort());
  const signal = AbortSignal.any([context.signal, parentStop.signal]);
  let options = first;
  do {
    const begunMs = clock.monotonicMs();
    const end = await runOnce(options, context);
    if (end.kind === 'stopped') return;
    const pauseMs = pause.after(clock.monotonicMs() - begunMs);
    const audit = await context.configuredAudit.open(options.config);
    const offline = { ...options, ...context, audit, signal, pauseMs };
    if (end.kind === 'restart') options = { ...first, config: end.config };
    else if (end.kind === 'restore') {
      const reason = await restoreFirstNode(offline, end.backup);
      if (reason !== null) options = { ...options, failedRestore: { ...end.backup, reason } };
    } else {
      parent.send(end);
      await (end.code === 'DISK_FULL' ? waitForSpace : discardIfSafe)(offline, end.message);
    }
  } while (!signal.aborted);
}

function watchPredecessor(
  { config, clock }: RunNodeOptions,
  logger: Logger,
): PredecessorWatch | null {
  const { dataDirectory, clusterId: into } = config;
  const predecessor = readPredecessor(dataDirectory);
  return predecessor && new PredecessorWatch({ predecessor, into, clock, logger });
}

/** Tells the other members why this node exits, so that their status can show it. Never rejects. */
async function reportExit(
  { config, clock }: RunNodeOptions,
  reason: { readonly code: string; readonly message: string },
): Promise<void> {
  try {
    const others = withCurrentMembers(config).members.filter(({ id }) => id !== config.node);
    const link = new HttpClusterLink(await accessOfHost(config), clock);
    await announceExit(others, { node: config.node, ...reason }, link);
  } catch {
    // Without a readable cluster secret, no node would accept the message.
  }
}

interface ProcessContext {
  readonly logger: Logger;
  readonly parent: Parent;
  readonly signal: AbortSignal;
  readonly timeline: EventTimeline;
  readonly timelineFile: TimelineFile;
  readonly configuredAudit: ConfiguredAudit;
}

/** Why a node has shut down cleanly. */
type RunEnd =
  | { readonly kind: 'stopped' }
  | RequestedEnd
  | {
      readonly kind: 'waiting';
      readonly code: 'DISK_FULL' | 'LOG_STORE_CORRUPT';
      readonly message: string;
    };

/** Rejects with any error that the process must exit with. */
async function runOnce(options: RunNodeOptions, context: ProcessContext): Promise<RunEnd> {
  const { config } = options;
  // A node that hangs keeps its files and ports until the process exits, so it cannot restart.
  let isHanging = false;
  const onHang = (): void => {
    isHanging = true;
  };
  using directory = new DataDirectoryWatch(config.dataDirectory);
  try {
    checkFiles(options, context.logger);
    await checkPeerVersions(config, options.clock);
    await claimDirectory(config, context.logger);
    await checkPortsFree(config.listen.host, portsOf(config));
    await context.timelineFile.open();
    return await runClaimed(options, { ...context, onHang, directory });
  } catch (thrown) {
    // Another part may meet deleted files before the watch does, and take them for damage.
    await withinDeadline(directory.check(), diskDeadlineMs, options.clock);
    const code = codeOf(thrown);
    const canWait =
      code === 'DISK_FULL' || (code === 'LOG_STORE_CORRUPT' && config.membership === 'declared');
    if (canWait && !isHanging) return { kind: 'waiting', code, message: messageOf(thrown) };
    throw thrown;
  }
}

async function claimDirectory(config: NodeConfig, logger: Logger): Promise<void> {
  const { dataDirectory, clusterId, node } = config;
  const identity = { clusterId, node };
  const mustDiscard = isDiscardUnfinished(dataDirectory);
  const lacksSpace = isClaimed(dataDirectory) && !hasSpaceToStart(dataDirectory);
  if (mustDiscard || lacksSpace) {
    checkDataDirectory(dataDirectory, identity);
    // A process that is still at work in this directory holds the ports.
    await checkPortsFree(config.listen.host, portsOf(config));
  }
  if (lacksSpace) await freeSpaceForStart(dataDirectory, extraOptions(config));
  if (mustDiscard) {
    logger.warn('data-discarded', { reason: 'a deletion or a restore did not finish' });
    await discardData(dataDirectory);
  }
  claimDataDirectory(dataDirectory, identity);
  await makeFilesPrivate(dataDirectory, logger);
}

/**
 * Throws FatalError CONFIG_INVALID for unusable secret and certificate files, before anything is
 * derived from them.
 */
function checkFiles({ config, configFile }: RunNodeOptions, logger: Logger): void {
  const { refused, tolerated } = fileFaults(config, {
    directory: dirname(configFile),
    hasData: isClaimed,
  });
  if (refused.length > 0) throw configRefusal(configFile, refused);
  if (tolerated.length > 0) logger.warn('secret-files', { faults: tolerated });
}

async function runClaimed(
  options: RunNodeOptions,
  context: ProcessContext & { readonly onHang: () => void; readonly directory: DataDirectoryWatch },
): Promise<RunEnd> {
  const { logger, parent, signal, directory } = context;
  const { terminal } = options;
  const closing = new AbortController();
  const fatal = Promise.withResolvers<never>();
  // Awaited only once the node is open, because a half-open node cannot shut down cleanly. It does
  // not serve before then.
  const retired = Promise.withResolvers<never>();
  for (const { promise } of [fatal, retired]) promise.catch(() => undefined);
  const start = isWitness(options.config) ? startWitness : startNode;
  const lifetime = new Lifetime(logger);
  const restart = new RestartRequests(options);
  const onProgress = (text: string): void => {
    parent.send({ kind: 'progress', text });
    terminal?.line(`… ${text}`);
  };
  const stopReports = options.clock.every(activityEveryMs, () => {
    const text = activityText(lifetime.serverActivity);
    if (text === null) return;
    logger.info('mysqld-busy', { ...lifetime.serverActivity });
    onProgress(`${options.config.node}: ${text}`);
  });
  const nodeOptions: NodeOptions = {
    ...options,
    world: systemWorld(new CoalescingClock(options.clock)),
    timeline: context.timeline,
    audit: await context.configuredAudit.open(options.config),
    logger,
    locateServer: async () => {
      const installation = await locateMySql(options.config.mysql.mysqld, { logger, terminal });
      const upgrade = checkSeries(options.config.dataDirectory, installation);
      if (upgrade !== null) nodeOptions.onProgress?.(upgrade);
      return installation;
    },
    onFatal: (error) => fatal.reject(error),
    onRetire: async ({ into }) => {
      const { dataDirectory } = options.config;
      logger.error('node-retired', { into });
      // The node also stops if its retirement cannot be recorded on disk.
      await retireDirectory(dataDirectory, options.config).finally(() =>
        retired.reject(retiredError(dataDirectory)),
      );
    },
    onRestart: () => restart.request(),
    onRestore: (backup) => restart.restore(backup),
    onProgress,
  };
  let isBroken = false;
  try {
    const fingerprint = clusterFingerprint(options.config);
    logger.info('node-starting', { cluster: options.config.clusterId, fingerprint });
    await Promise.race([start(nodeOptions, lifetime), fatal.promise]);
    directory.start(nodeOptions.world.clock, fatal.reject);
    await using _backup = superviseBackup({ ...options, logger });
    logger.info('node-open');
    parent.send({ kind: 'open' });
    if (terminal !== null)
      void reportWhenReady(options.config, { ...options, terminal }, closing.signal);
    const stopped = Promise.race([aborted(signal), parent.stopped]).then(() => null);
    const end = await Promise.race([stopped, fatal.promise, retired.promise, restart.requested]);
    const failed = Promise.race([fatal.promise, retired.promise]);
    await awaitSuccessor(lifetime, { ...options, parent, failed, onProgress });
    if (end === null) return { kind: 'stopped' };
    if (end.kind === 'restart') logger.info('node-restarting');
    return end;
  } catch (thrown) {
    isBroken = true;
    throw thrown;
  } finally {
    closing.abort();
    const skipHandover = isBroken || parent.isClusterStopping;
    await closeInTime(lifetime, { skipHandover, isBroken }, { ...options, ...context }).finally(
      stopReports,
    );
    logger.info('node-closed');
  }
}

/**
 * Keeps a primary serving until a replica can take over. A second signal ends the wait, and so does
 * a stop of the whole cluster. Rejects as `failed` does.
 */
async function awaitSuccessor(
  node: Lifetime,
  context: Pick<RunNodeOptions, 'takeNextSignal'> & {
    readonly parent: Parent;
    readonly failed: Promise<never>;
    readonly onProgress: (text: string) => void;
  },
): Promise<void> {
  const { parent, failed, onProgress } = context;
  const over = new AbortController();
  if (parent.isClusterStopping) over.abort();
  const release = context.takeNextSignal?.(() => over.abort());
  try {
    const waited = node.awaitSuccessor({ signal: over.signal, onProgress });
    await Promise.race([waited, parent.stopped, failed]);
  } finally {
    over.abort();
    release?.();
  }
}

/** A switchover is tried before the sessions are ended, and again afterwards. */
function drainMsMax({ drain, membership, transferDeadlineMs }: NodeConfig): number {
  return (
    Math.max(drain.noticeMs, transferDeadlineMs) +
    drain.deadlineMs +
    drainTailMs +
    (membership === 'declared' ? suspensionMsMax : 0) +
    transferDeadlineMs
  );
}

/** Closes the node, unless that stalls. A node that has already failed exits with that error. */
async function closeInTime(
  node: Lifetime,
  how: StopOptions,
  context: RunNodeOptions & ProcessContext & { readonly onHang: () => void },
): Promise<void> {
  const { config, clock, logger, parent } = context;
  const stallMs = closeStallMs + (how.skipHandover ? 0 : drainMsMax(config));
  const progress = (): string => {
    parent.send({ kind: 'stopping' });
    return node.closeProgress;
  };
  if (await whileProgressing(node.close(how), { stallMs, progress, clock })) return;
  const late = new StopTimeoutError(stallMs);
  logger.error('node-close-hangs', { code: late.code, message: late.message });
  await withinDeadline(node.killServer(), killDeadlineMs, clock);
  if (!how.isBroken) throw late;
  context.onHang();
}
