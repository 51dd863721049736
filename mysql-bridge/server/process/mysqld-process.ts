import { type ChildProcess, spawn } from 'node:child_process';
import { mkdir, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '../../../base/assert.ts';
import { messageOf } from '../../../base/errors.ts';
import { ProgressDeadline, whileProgressing } from '../../../base/progress-deadline.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import { classifyAccount, writeAccountMark } from '../accounts/account-mark.ts';
import { repairAccounts } from '../accounts/account-repair.ts';
import { providePasswordKey } from '../accounts/password-key.ts';
import { serverConfig } from '../config/server-config.ts';
import { SqlConnection } from '../connection/sql-connection.ts';
import { installSnapshot } from '../copy/install-snapshot.ts';
import type { SnapshotCopy } from '../copy/snapshot-files.ts';
import { correctBinlogDates } from '../disk/binlog-dates.ts';
import { reserveBinlogNumbers } from '../disk/binlog-numbers.ts';
import {
  createDataDirectory,
  dataDirectoryOf,
  draftDirectoryOf,
  freeBytesOf,
  isComplete,
  markComplete,
  moveDataDirectoryAside,
  rebuildFaultOf,
  removeDiscarded,
} from '../disk/data-directory.ts';
import { DataDisk } from '../disk/data-disk.ts';
import { writeIdentity } from '../disk/identity-file.ts';
import {
  markedForRebuildError,
  readRebuildMark,
  removeRebuildMark,
  writeRebuildMark,
} from '../disk/rebuild-mark.ts';
import { readRebuildTarget, writeRebuildTarget } from '../disk/rebuild-target.ts';
import { checkTmpdir, removeTemporaryTables } from '../disk/temporary-files.ts';
import { MySqlServerError } from '../errors.ts';
import { pathExists, runAs } from '../machine.ts';
import type {
  MySqlExit,
  MySqlServer,
  MySqlServerState,
  RebuildMark,
  ServerActivity,
  ServerDiskFault,
} from '../mysql-server.ts';
import { type MySqlVersion, parseVersion } from '../mysql-version.ts';
import { recordInitialOptions } from '../options/initial-options.ts';
import type { MysqldOptions } from '../options/mysqld-options.ts';
import { type ActivityMeter, meterOf, readCounters } from './activity-meter.ts';
import { serverEnvironment } from './client-address.ts';
import {
  copyErrorLog,
  crashedConnectionOf,
  lastErrorsOf,
  logTailOf,
  rotateErrorLog,
  trimErrorLog,
} from './error-log.ts';
import { endedWhileStarting, startFailureOf } from './explain-failure.ts';
import { finishStart } from './finish-start.ts';
import { hasLostDirectory, isCrashing, isEnding } from './is-ending.ts';
import { deathLauncher } from './launcher.ts';
import { dataDirectoryArgument, killLeftBehind, removeApplierFiles } from './left-behind.ts';
import { makeSocketDirectory, removeSocketFiles, socketPathFor } from './socket-path.ts';
import { AccountsLostError, StartProbe } from './start-probe.ts';
import { startingServerId } from './uuid-short.ts';

const readyPollMs = 20;
const repairStopMs = 60_000;

/** The one mysqld of a node, as a child process. See `MySqlServer` for what each call promises. */
export class MysqldProcess implements MySqlServer {
  readonly port: number;
  readonly adminPort: number;
  readonly dataDirectory: string;
  readonly socketPath: string;
  readonly #options: MysqldOptions;
  readonly #version: MySqlVersion;
  /** The current error log. Those of earlier runs are next to it. */
  readonly errorLogPath: string;
  readonly #temporaryDirectory: string;
  readonly #exitListeners = new Set<(exit: MySqlExit) => void>();
  readonly #crashListeners = new Set<() => void>();
  readonly #disk: DataDisk;
  readonly #probe: StartProbe;
  #launcher: readonly string[] = [];
  #environment: NodeJS.ProcessEnv | undefined;
  #run: Run | null = null;
  #isReady = false;
  /** Counts requests to stop or kill. A start that is overtaken by one spawns no process. */
  #endsAsked = 0;

  constructor(options: MysqldOptions) {
    const version = parseVersion(options.installation.version);
    assert(version !== null, 'an installation has a version');
    this.#options = options;
    this.#version = version;
    this.port = options.port;
    this.adminPort = options.adminPort;
    this.dataDirectory = dataDirectoryOf(options.directory);
    this.socketPath = socketPathFor(options.directory);
    this.errorLogPath = join(options.directory, 'log', 'mysqld.log');
    this.#temporaryDirectory = join(options.directory, 'tmp');
    this.#disk = new DataDisk({
      directory: this.dataDirectory,
      clock: options.clock,
      readBytes: () => (this.pid === null ? 0 : (readCounters(this.pid)?.io?.readBytes ?? 0)),
    });
    const { dataDirectory, socketPath } = this;
    this.#probe = new StartProbe({ ...options, dataDirectory, socketPath, version });
  }

  get state(): MySqlServerState {
    if (this.#run === null) return 'stopped';
    return this.#isReady ? 'running' : 'starting';
  }

  get pid(): number | null {
    return this.#run?.child.pid ?? null;
  }

  get activity(): ServerActivity | null {
    const phase = this.#run?.phase;
    return phase ? { phase: phase.name, ...phase.meter.activity } : null;
  }

  get progress(): number | null {
    return this.#run?.phase?.meter.progress ?? null;
  }

  async prepare(): Promise<void> {
    assert(this.#run === null, 'a server is prepared while it is stopped');
    const { directory, clock, logger } = this.#options;
    // The key takes a moment, and is needed only once there is a leader.
    void this.#options.passwordKey?.();
    const directories = [this.dataDirectory, draftDirectoryOf(directory)];
    const killed = await killLeftBehind(directories, clock);
    if (killed.length > 0) logger.warn('mysqld-left-behind-killed', { pids: killed });
    await removeSocketFiles(this.socketPath);
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await mkdir(this.#temporaryDirectory, { recursive: true, mode: 0o700 });
    await mkdir(join(directory, 'log'), { recursive: true, mode: 0o700 });
    await makeSocketDirectory(this.socketPath);
    await removeDiscarded(directory);
    await this.#removeTemporaryTables();
    // An unsafe option is refused here, when the node opens: a start comes later, and only once
    // there is a leader.
    await this.#writeConfig();
    await checkTmpdir(this.#options.tuning.extraOptions);
    this.#launcher = await deathLauncher();
    this.#environment = await serverEnvironment(this.#options);
    await this.#createDataDirectory();
  }

  async start({ ignoresMark } = { ignoresMark: false }): Promise<void> {
    assert(this.#run === null, 'a server is started while it is stopped');
    const endsAsked = this.#endsAsked;
    const mark = await this.rebuildMark();
    if (mark !== null && !ignoresMark) throw markedForRebuildError(mark);
    if ((await classifyAccount(this.dataDirectory, this.#options)) === 'another')
      throw this.#probe.otherSecretError;
    await this.#writeConfig();
    await providePasswordKey(this.dataDirectory, this.#options);
    await rotateErrorLog(this.errorLogPath);
    await removeApplierFiles(this.#temporaryDirectory);
    await removeSocketFiles(this.socketPath);
    await reserveBinlogNumbers(this.dataDirectory);
    try {
      await this.#startOnce(endsAsked);
    } catch (error) {
      if (!(error instanceof AccountsLostError)) throw error;
      await this.#repairAccounts(error);
      // The failed start has itself stopped the server once.
      await this.#startOnce(endsAsked + 1);
    }
    this.#isReady = true;
    // The login worked, so record the password. If that fails, the next start does it.
    const { password } = this.#options.account;
    await writeAccountMark(this.dataDirectory, password).catch(() => undefined);
    const { extraOptions } = this.#options.tuning;
    await recordInitialOptions(this.dataDirectory, extraOptions).catch(() => undefined);
  }

  async #startOnce(endsAsked: number): Promise<void> {
    const run = await this.#spawn(endsAsked);
    try {
      await this.#untilReady(run);
      if (!run.isEndWanted) this.#enter(run, 'running');
    } catch (error) {
      // The account repair needs a clean shutdown. That is safe, because recovery is over and
      // nothing was written.
      if (error instanceof AccountsLostError) await this.stop({ deadlineMs: repairStopMs });
      else await this.kill();
      throw error;
    }
  }

  async #repairAccounts({ message }: AccountsLostError): Promise<void> {
    const { account, directory, clock, logger } = this.#options;
    logger.warn('own-accounts-lost', { reason: message });
    await repairAccounts({ command: this.#command, account, directory, clock });
    logger.info('own-accounts-made-again', { user: account.user });
  }

  async kill(): Promise<void> {
    const run = this.#end('SIGKILL');
    if (run === null) return;
    run.phase = null;
    await run.exited.promise;
  }

  async stop({ deadlineMs: stallMs }: { readonly deadlineMs: number }): Promise<void> {
    const { clock, logger } = this.#options;
    const run = this.#end('SIGTERM');
    if (run === null) return;
    this.#enter(run, 'stopping');
    const progress = (): number | null => {
      // InnoDB tries to open a deleted redo log for ever, and its errors look like progress.
      if (hasLostDirectory(run.child.pid ?? 0)) run.child.kill('SIGKILL');
      return this.progress;
    };
    if (await whileProgressing(run.exited.promise, { stallMs, progress, clock })) return;
    logger.warn('mysqld-stop-stalled', { stalledMs: stallMs });
    run.phase = null;
    run.child.kill('SIGKILL');
    await run.exited.promise;
  }

  diskFault(timeoutMs: number): Promise<ServerDiskFault | null> {
    return this.#disk.fault(timeoutMs);
  }

  async markForRebuild(mark: RebuildMark): Promise<void> {
    await writeRebuildMark(this.dataDirectory, mark);
  }

  async removeRebuildMark(): Promise<void> {
    await removeRebuildMark(this.dataDirectory);
  }

  async rebuildMark(): Promise<RebuildMark | null> {
    return await readRebuildMark(this.dataDirectory);
  }

  async freeBytes(): Promise<number> {
    return await freeBytesOf(this.#options.directory);
  }

  async rebuildFault(): Promise<string | null> {
    return await rebuildFaultOf(this.#options.directory);
  }

  async rebuild(from: SnapshotCopy | null = null): Promise<void> {
    assert(this.#run === null, 'a server is rebuilt while it is stopped');
    await moveDataDirectoryAside(this.#options.directory);
    if (from !== null) await installSnapshot(from, this.#options);
    await this.#createDataDirectory();
  }

  async recordReplay(gtids: string): Promise<void> {
    await writeRebuildTarget(this.#options.directory, {
      gtids,
      atMs: this.#options.clock.wallMs(),
    });
  }

  async replay(): Promise<{ readonly gtids: string; readonly isComplete: boolean } | null> {
    const target = await readRebuildTarget(this.#options.directory);
    return target && { gtids: target.gtids, isComplete: await isComplete(this.dataDirectory) };
  }

  async markComplete(): Promise<void> {
    await markComplete(this.dataDirectory);
  }

  onExit(listener: (exit: MySqlExit) => void): () => void {
    this.#exitListeners.add(listener);
    return () => this.#exitListeners.delete(listener);
  }

  onCrash(listener: () => void): () => void {
    this.#crashListeners.add(listener);
    return () => this.#crashListeners.delete(listener);
  }

  crashedConnection(): Promise<number | null> {
    return crashedConnectionOf(this.errorLogPath);
  }

  watchForCrash(isOn: boolean): void {
    const run = this.#run;
    if (run === null || run.isOver) return;
    void run.crashPolls?.stop();
    const { pid } = run.child;
    if (!isOn || pid === undefined) return;
    run.crashPolls = schedule(this.#options, 'crash', {
      run: () => {
        if (!run.isEndWanted && isCrashing(pid)) this.#reportCrash(run);
      },
    });
  }

  #reportCrash(run: Run): void {
    if (run.isCrashReported) return;
    run.isCrashReported = true;
    run.isSudden = true;
    for (const listener of this.#crashListeners) listener();
  }

  async #removeTemporaryTables(): Promise<void> {
    const { extraOptions } = this.#options.tuning;
    await removeTemporaryTables(this.dataDirectory, extraOptions).catch(() => undefined);
  }

  async #createDataDirectory(): Promise<void> {
    await createDataDirectory({
      ...this.#options,
      launcher: this.#launcher,
      temporaryDirectory: this.#temporaryDirectory,
      runAs: runAs(),
      extraOptions: this.#options.tuning.extraOptions,
    });
  }

  get #command(): readonly string[] {
    return [
      ...this.#launcher,
      // The binlog may name the time zone SYSTEM, which must mean the same on every node.
      'env',
      'TZ=UTC',
      ...this.#options.installation.mysqldCommand,
      `--defaults-file=${this.#configPath}`,
      ...this.#options.installation.mysqldOptions,
      // Repeated from my.cnf, so that `killLeftBehind` can recognize the process.
      dataDirectoryArgument(this.dataDirectory),
    ];
  }

  get #configPath(): string {
    return join(this.#options.directory, 'my.cnf');
  }

  get #pidPath(): string {
    return join(this.dataDirectory, 'mysqld.pid');
  }

  async #writeConfig(): Promise<void> {
    const { tuning, directory, identity = null } = this.#options;
    const text = serverConfig({
      version: this.#version,
      dataDirectory: this.dataDirectory,
      temporaryDirectory: this.#temporaryDirectory,
      errorLogPath: this.errorLogPath,
      socketPath: this.socketPath,
      pidPath: this.#pidPath,
      port: this.port,
      adminPort: this.adminPort,
      serverId: startingServerId(this.#options),
      runAs: runAs(),
      identityPath: await writeIdentity(directory, identity),
      tuning,
    });
    await writeFile(this.#configPath, text, { mode: 0o600 });
  }

  async #spawn(endsAsked: number): Promise<Run> {
    const { clock } = this.#options;
    const [program = '', ...args] = this.#command;
    // A clean shutdown removes the file.
    const hasCrashed = await pathExists(this.#pidPath);
    const log = await open(this.errorLogPath, 'a', 0o600);
    try {
      const logEnd = { path: this.errorLogPath, offset: (await log.stat()).size };
      if (this.#endsAsked !== endsAsked) throw endedWhileStarting();
      // Use a separate process group. Otherwise Ctrl-C would shut mysqld down gracefully, which
      // commits unacked transactions (H2).
      const child = spawn(program, args, {
        stdio: ['ignore', log.fd, log.fd],
        detached: true,
        env: this.#environment,
      });
      const trimming = schedule({ clock }, 'serverLogs', {
        run: async () => {
          await trimErrorLog(this.errorLogPath).catch(() => undefined);
          await correctBinlogDates(this.dataDirectory, clock.wallMs()).catch(() => undefined);
        },
      });
      const exited = Promise.withResolvers<MySqlExit>();
      const run: Run = {
        child,
        trimming,
        finishLogCopy: this.#options.isLogCopied ? copyErrorLog(logEnd, this.#options) : null,
        crashPolls: null,
        phase: null,
        exited,
        isEndWanted: false,
        isSudden: false,
        isCrashReported: false,
        isOver: false,
      };
      this.#run = run;
      this.#enter(run, hasCrashed ? 'recovering' : 'starting');
      child.once('error', (error) => void this.#onExit(run, [messageOf(error)]));
      child.once('exit', () => void this.#onExit(run, []));
      return run;
    } finally {
      await log.close();
    }
  }

  async #onExit(run: Run, words: readonly string[]): Promise<void> {
    // A failed spawn may emit both `error` and `exit`.
    if (run.isOver) return;
    run.isOver = true;
    void run.trimming.stop();
    void run.crashPolls?.stop();
    const { exitCode: status, signalCode: signal } = run.child;
    const isSudden = run.isSudden || !run.isEndWanted;
    if (isSudden && status !== 0) this.#reportCrash(run);
    await run.finishLogCopy?.();
    const lastErrors = [...(await lastErrorsOf(this.errorLogPath).catch(() => [])), ...words];
    const logTail = await logTailOf(this.errorLogPath).catch(() => '');
    await removeSocketFiles(this.socketPath).catch(() => undefined);
    await this.#removeTemporaryTables();
    // Only now, or the next start could lose its new socket to this clean-up.
    this.#run = null;
    this.#isReady = false;
    const exit = { status, signal, wanted: run.isEndWanted, isSudden, lastErrors, logTail };
    run.exited.resolve(exit);
    for (const listener of this.#exitListeners) listener(exit);
  }

  /** Signals the process, and returns its run; null if there is none. */
  #end(signal: 'SIGKILL' | 'SIGTERM'): Run | null {
    this.#endsAsked += 1;
    const run = this.#run;
    if (run === null) return null;
    const { pid } = run.child;
    run.isSudden ||= !run.isEndWanted && pid !== undefined && isEnding(pid);
    run.isEndWanted = true;
    this.#options.earlySessions?.close();
    run.child.kill(signal);
    return run;
  }

  #enter(run: Run, name: ServerActivity['phase']): void {
    run.phase = { name, meter: meterOf(run.child.pid, this.#options.clock) };
  }

  /**
   * Settles when the server answers on its reserved port, is the one that was started, and is set
   * as it must be.
   */
  async #untilReady(run: Run): Promise<void> {
    const { clock, startTimeoutMs, account } = this.#options;
    const endpoint = { kind: 'port', port: this.adminPort } as const;
    const connection = new SqlConnection({ ...account, endpoint }, clock);
    const deadline = new ProgressDeadline(startTimeoutMs, clock);
    const started = { ...this.#options, version: this.#version, dataDirectory: this.dataDirectory };
    let problem: string | null = null;
    try {
      while (!deadline.hasPassed) {
        if (run.isOver) throw startFailureOf(await run.exited.promise, this.#options);
        problem = await this.#probe.problemOf(connection);
        if (problem === null) return await finishStart(connection, started);
        await clock.delay(readyPollMs);
        deadline.observe(this.progress);
      }
    } finally {
      connection.close();
    }
    throw new MySqlServerError(
      'MYSQL_START_FAILED',
      `mysqld is not ready, and has made no progress for ${startTimeoutMs / 1000} s: ${problem}; its log is ${this.errorLogPath}`,
    );
  }
}

/** The state of one mysqld process. */
interface Run {
  readonly child: ChildProcess;
  readonly trimming: ScheduledTask;
  readonly finishLogCopy: (() => Promise<void>) | null;
  readonly exited: PromiseWithResolvers<MySqlExit>;
  crashPolls: ScheduledTask | null;
  /** Null once the process was killed. */
  phase: { readonly name: ServerActivity['phase']; readonly meter: ActivityMeter } | null;
  isEndWanted: boolean;
  /** The process began to exit before it was told to. */
  isSudden: boolean;
  isCrashReported: boolean;
  isOver: boolean;
}
