import { constants } from 'node:fs';
import { type FileHandle, open, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { after, type Clock } from '../../../base/clock.ts';
import { lacksDescriptors } from '../../../base/descriptors.ts';
import { spaceOf } from '../../../base/disk-space.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import type { ServerDiskFault } from '../mysql-server.ts';
import { ReadMeter } from './read-meter.ts';

/**
 * The probe is inside the data directory, so that it tests the server's disk despite any link or
 * mount.
 */
export const diskProbeFile = 'binraft-disk-probe';

/**
 * With less free space, the probe tries to allocate this much. On a full disk mysqld waits for
 * space, and reports no error to its clients.
 */
const freeBytesMin = 1024 * 1024;
const probeBytes = 512;
/** The reads of this time before a timeout show whether the disk still works. */
const lastReadsMs = 1000;

/**
 * Probes the disk of a data directory directly. A query is not enough: mysqld answers `SELECT 1`
 * while every commit waits for a disk that hangs or is full (`MY-000035`, retried each minute).
 */
export class DataDisk {
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #freeBytesMin: number;
  readonly #reads: ReadMeter;
  /** The probe in progress. There is only one, because a hanging write occupies a pool thread. */
  #write: Promise<ServerDiskFault | null> | null = null;

  constructor(options: {
    readonly directory: string;
    readonly clock: Clock;
    /** What the server has read from the disk so far. */
    readonly readBytes?: () => number;
    /** Only tests set this. */
    readonly freeBytesMin?: number;
  }) {
    this.#directory = options.directory;
    this.#clock = options.clock;
    this.#freeBytesMin = options.freeBytesMin ?? freeBytesMin;
    this.#reads = new ReadMeter(options.readBytes ?? (() => 0), options.clock);
  }

  /**
   * Returns why the disk cannot complete commits, or null if it is healthy. Never rejects. If a
   * write hangs, the next call waits for the same write. A write gets twice the time while the
   * server's reads go on: they may fill the queue, and would fill that of the next primary too.
   */
  async fault(timeoutMs: number): Promise<ServerDiskFault | null> {
    const write = this.#write ?? this.#probe();
    this.#write = write;
    const late = Promise.withResolvers<ServerDiskFault>();
    const giveUp = (waitedMs: number): void =>
      late.resolve(this.#fault('failing', `the disk did not take a write for ${waitedMs} ms`));
    const meterFromMs = Math.max(timeoutMs / 2, timeoutMs - lastReadsMs);
    const timers = [
      after(this.#clock, meterFromMs, () => this.#reads.wasBusy()),
      after(this.#clock, timeoutMs, () => {
        if (!this.#reads.wasBusy()) giveUp(timeoutMs);
        else timers.push(after(this.#clock, timeoutMs, () => giveUp(2 * timeoutMs)));
      }),
    ];
    try {
      return await Promise.race([write, late.promise]);
    } finally {
      for (const stop of timers) stop();
    }
  }

  async #probe(): Promise<ServerDiskFault | null> {
    try {
      const free = await this.#freeBytes();
      if (free < this.#freeBytesMin) await this.#allocate();
      else await this.#overwrite();
      return null;
    } catch (thrown) {
      // That says nothing about the disk, and is a problem of its own in the status.
      if (lacksDescriptors(thrown)) return null;
      if (codeOf(thrown) === 'ENOENT') return this.#fault('failing', 'the directory is gone');
      if (codeOf(thrown) === 'ENOSPC') return this.#fault('full', 'the disk is full');
      return this.#fault('failing', `the disk takes no write: ${messageOf(thrown)}`);
    } finally {
      this.#write = null;
    }
  }

  #fault(kind: ServerDiskFault['kind'], text: string): ServerDiskFault {
    return { kind, text: `${this.#directory}: ${text}` };
  }

  async #freeBytes(): Promise<number> {
    return spaceOf(await statfs(this.#directory)).freeBytes;
  }

  /**
   * Overwrites the file in place. Syncing allocated blocks needs no journal commit, and so does not
   * wait for other writers.
   */
  async #overwrite(): Promise<void> {
    await using file = await this.#open();
    await file.write(new Uint8Array(probeBytes), 0, probeBytes, 0);
    await file.datasync();
  }

  /**
   * Tries a real allocation, because the reported free space is inexact. A file system may reserve
   * blocks for itself or for root, as whom the server may run.
   */
  async #allocate(): Promise<void> {
    await using file = await this.#open();
    try {
      await file.writeFile(new Uint8Array(freeBytesMin));
      await file.datasync();
    } finally {
      // Only the write's result matters. A file that stays larger can still be overwritten in
      // place.
      await file.truncate(probeBytes).catch(() => undefined);
    }
  }

  #open(): Promise<FileHandle> {
    const { O_CREAT, O_WRONLY } = constants;
    return open(join(this.#directory, diskProbeFile), O_CREAT | O_WRONLY, 0o600);
  }
}
