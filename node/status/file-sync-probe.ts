import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { readCounters } from '../../mysql-bridge/server/process/activity-meter.ts';
import type { DiskTraffic, SyncProbe } from './disk-sync-watch.ts';

/** `O_TMPFILE` of open(2): a file without a name, of which nothing is left after a crash. */
const unnamedFile = 0o20000000 | constants.O_DIRECTORY | constants.O_WRONLY;
const block = new Uint8Array(512);

/** Overwrites and syncs one block in each of these directories, which may be on different disks. */
export class FileSyncProbe implements SyncProbe {
  readonly #directories: readonly string[];
  readonly #clock: Clock;
  readonly #files = new Map<string, Promise<FileHandle>>();
  #isClosed = false;

  constructor(directories: readonly string[], clock: Clock) {
    this.#directories = directories;
    this.#clock = clock;
  }

  /** The disks are tried in turn, so that disks that hang take only one thread of the pool. */
  async measure(): Promise<number | null> {
    const times: number[] = [];
    for (const directory of this.#directories) {
      if (this.#isClosed) return null;
      try {
        times.push(await this.#timeSync(directory));
      } catch {
        // A missing directory or a failing disk is reported by the parts that need it.
        this.#release(directory);
      }
    }
    return times.length === 0 ? null : Math.max(...times);
  }

  trafficOf(pid: number): DiskTraffic | null {
    return readCounters(pid)?.io ?? null;
  }

  /** Does not wait, because a disk that hangs must not keep the node from stopping. */
  close(): void {
    this.#isClosed = true;
    for (const directory of this.#directories) this.#release(directory);
  }

  /**
   * Times the sync against a `stat` that starts with it. A busy event loop delays both answers
   * alike, so a node that lacks processor time does not seem to have a slow disk.
   */
  async #timeSync(directory: string): Promise<number> {
    const opening = this.#files.get(directory) ?? open(directory, unnamedFile, 0o600);
    this.#files.set(directory, opening);
    const file = await opening;
    await file.write(block, 0, block.length, 0);
    const now = (): number => this.#clock.monotonicMs();
    const [statMs, syncMs] = await Promise.all([file.stat().then(now), file.datasync().then(now)]);
    return Math.max(0, syncMs - statMs);
  }

  #release(directory: string): void {
    this.#files
      .get(directory)
      ?.then((file) => file.close())
      .catch(() => undefined);
    this.#files.delete(directory);
  }
}
