import { stat, statfs } from 'node:fs/promises';
import { backgroundTasks } from '../../../base/background-tasks.ts';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { spaceOf } from '../../../base/disk-space.ts';
import { messageOf } from '../../../base/errors.ts';
import { type CheckReporting, RepeatedCheck } from '../../../base/failing-checks.ts';
import type { Logger } from '../../../base/logger.ts';
import { beatMs, type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { MySqlServer } from '../../server/mysql-server.ts';
import { DiskAccount, type SpaceVictim, type WatchedDisk } from './core/disk-account.ts';
import { FileOwners } from './core/file-owners.ts';
import { pollPauseMs, type SpaceLevel, spaceLevels } from './core/space-limits.ts';
import { inspectServer } from './server-inspection.ts';

const deadline = { timeoutMs: scaledDeadline(2000) };
const unsettledEveryMs = 500;
/** A file that is closed no longer shows, but takes a moment to give its space back. */
const fullMsMin = 250;
/** An idle session has this long to send a command, and so to learn why it is ended. */
const idleSecondsMin = 2;

export interface SpaceGuardOptions extends CheckReporting {
  readonly server: Pick<MySqlServer, 'dataDirectory' | 'pid' | 'state'>;
  readonly logDirectory: string;
  readonly temporaryDirectories: readonly string[];
  /** The guard closes it. */
  readonly connection: SqlConnection;
  readonly ownUser: string;
  /** Settles when the proxy is ready to tell the client why its statement fails. */
  readonly announce: (connectionId: number, ends: SpaceVictim['ends']) => Promise<void>;
  /** Called when the level of the fullest disk under the data and the log changes. */
  readonly onLevel: (level: SpaceLevel) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Watches the free space of a server's disks, and ends the statements that would use it up. */
export class SpaceGuard {
  readonly #check: RepeatedCheck;
  readonly #options: SpaceGuardOptions;
  readonly #stop = new AbortController();
  readonly #task: ScheduledTask;
  readonly #owners = new FileOwners();
  #accounts: ReadonlyMap<number, DiskAccount> = new Map();
  #level: SpaceLevel = 'ample';
  #fullSinceMs: number | null = null;
  #inspectedAtMs = 0;
  #hasFailed = false;
  /** When a disk with little space must be measured again. */
  #dueMs = 0;
  /** When each victim of the last inspection was last told to end. */
  readonly #endedAtMs = new Map<number, number>();

  constructor(options: SpaceGuardOptions) {
    this.#options = options;
    this.#check = new RepeatedCheck('the check of temporary files', unsettledEveryMs, options);
    const { clock } = options;
    const { restMs = 0 } = backgroundTasks.freeSpace;
    this.#task = schedule(options, 'freeSpace', {
      run: async () => {
        await this.#poll();
        const pauseMs = pollPauseMs(this.#marginBytes);
        // The last beat of the pause is taken, and not the first one after it.
        this.#dueMs = pauseMs < restMs ? clock.monotonicMs() + pauseMs - beatMs : Infinity;
      },
      isUrgent: () => clock.monotonicMs() >= this.#dueMs,
      startsNow: true,
    });
  }

  close(): void {
    this.#stop.abort();
    void this.#task.stop();
    this.#options.connection.close();
  }

  get #marginBytes(): number {
    return Math.min(...this.#accounts.values().map(({ marginBytes }) => marginBytes));
  }

  async #poll(): Promise<void> {
    const { clock } = this.#options;
    await this.#measure();
    // The level stays as it was while no disk can be measured.
    if (this.#accounts.size === 0) return;
    const accounts = [...this.#accounts.values()];
    const isOld = clock.monotonicMs() - this.#inspectedAtMs >= unsettledEveryMs;
    const isDue = (account: DiskAccount): boolean =>
      account.needsInspection(this.#marginBytes) || (isOld && account.isUnsettled);
    if (this.#hasFailed ? isOld : accounts.some(isDue)) await this.#inspect();
    this.#report(accounts.map(({ level }) => level));
  }

  #report(levels: readonly SpaceLevel[]): void {
    const { clock, onLevel } = this.#options;
    const level = spaceLevels.find((one) => levels.includes(one)) ?? 'ample';
    const nowMs = clock.monotonicMs();
    this.#fullSinceMs = level === 'full' ? (this.#fullSinceMs ?? nowMs) : null;
    if (this.#fullSinceMs !== null && nowMs - this.#fullSinceMs < fullMsMin) return;
    if (level !== this.#level && !this.#stop.signal.aborted) onLevel(level);
    this.#level = level;
  }

  async #measure(): Promise<void> {
    const { logDirectory, server, temporaryDirectories } = this.#options;
    const disks = new Map<number, WatchedDisk>();
    const durable = [server.dataDirectory, logDirectory];
    // The data directory is missing during a rebuild.
    const measured = await Promise.all(
      [...durable, ...temporaryDirectories].map((directory) => diskOf(directory).catch(() => null)),
    );
    for (const [at, disk] of measured.entries()) {
      if (disk === null || disk.totalBytes === 0) continue;
      const copies = disks.get(disk.device)?.commitCopies ?? 0;
      disks.set(disk.device, {
        ...disk,
        commitCopies: copies + Number(at < durable.length),
      });
    }
    const accounts = new Map<number, DiskAccount>();
    for (const [device, disk] of disks) {
      const account = this.#accounts.get(device) ?? new DiskAccount(disk);
      account.measured(disk);
      accounts.set(device, account);
    }
    this.#accounts = accounts;
  }

  async #inspect(): Promise<void> {
    const { clock, logger, server } = this.#options;
    const pid = server.state === 'running' ? server.pid : null;
    try {
      const { files, threads } =
        pid === null
          ? { files: [], threads: [] }
          : await this.#check.run(() => inspectServer({ ...this.#options, pid }));
      const owned = this.#owners.assign(files, threads);
      const victims = [...this.#accounts.values()].flatMap((one) => one.inspected(owned, threads));
      await Promise.all(victims.map((victim) => this.#end(victim)));
      for (const id of this.#endedAtMs.keys())
        if (victims.every(({ thread }) => thread.connectionId !== id)) this.#endedAtMs.delete(id);
      this.#hasFailed = false;
    } catch (thrown) {
      if (!this.#hasFailed && !this.#stop.signal.aborted)
        logger.warn('temporary-files-not-read', { reason: messageOf(thrown) });
      this.#hasFailed = true;
    }
    this.#inspectedAtMs = clock.monotonicMs();
  }

  /**
   * A busy session keeps its connection, so that the server itself says whether the statement has
   * failed. The proxy ends the session after that answer.
   */
  async #end({ thread, bytes, ends }: SpaceVictim): Promise<void> {
    const { announce, clock, connection, logger } = this.#options;
    const { activity, connectionId, seconds, user } = thread;
    const lastMs = this.#endedAtMs.get(connectionId);
    // A second KILL right after the first could strike the next statement. A session that must end
    // needs just that, because a KILL between two of its statements has no effect.
    const isRecent = lastMs !== undefined && clock.monotonicMs() - lastMs < unsettledEveryMs;
    if (isRecent && ends === 'statement') return;
    this.#endedAtMs.set(connectionId, clock.monotonicMs());
    if (lastMs === undefined)
      logger.warn('statement-fills-disk', { connectionId, user, bytes, ends });
    await announce(connectionId, ends);
    if (activity === 'idle' && seconds < idleSecondsMin) return;
    const scope = activity === 'idle' ? 'CONNECTION' : 'QUERY';
    // The session may be gone. If it is not, the next inspection names it again.
    await connection.query(`KILL ${scope} ${connectionId}`, deadline).catch(() => undefined);
  }
}

async function diskOf(directory: string): Promise<Omit<WatchedDisk, 'commitCopies'>> {
  const [{ dev }, disk] = await Promise.all([stat(directory), statfs(directory)]);
  return { device: dev, ...spaceOf(disk) };
}
