import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { replaceFileSync } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { eventually } from '../../support/eventually.ts';
import { losePower, Volume } from '../../support/volume.ts';
import type { DiskPart, FaultDisks } from '../site.ts';
import { dataDirectories } from './cluster-files.ts';
import { firstLineOf, needTool, runTool } from './run-tool.ts';

// Gives each node's Raft log and MySQL a separate file system in a sparse file, so that one can
// fill up, hang or fail alone. That file is itself on another file system, called the medium:
//
// n1-log.volume ─ loop, ext4 ─▶ n1-log.medium/disk ─ loop, ext4 ─▶ n1/log/
//
// Once ext4 has marked the medium as broken, the loop device on it fails every write with EIO.
// Filling the medium would not do: the loop device reports a partial write as complete (Linux
// 6.18), which is a different fault. The medium has no journal and no barriers. It need not survive
// a reboot, and a second journal would double the cost of each sync.
//
// The rest of the data directory is on a third volume, so that a power cut reaches all files.

const volumeBytes = 16 * 1024 ** 3;
const blockBytes = 4096;
const fillAttemptsMax = 100;
const probeBytes = 64 * 1024 ** 2;
/** A write that takes this long confirms that the disk is frozen. */
const hangSeenMs = 1_000;
const unsynced = 'unsynced';
const filler = 'filler';
const parts: readonly DiskPart[] = ['log', 'mysql'];

interface VolumeOwner {
  readonly id: string;
  readonly directory: string;
}

/**
 * Tries to create, fill, freeze and break a volume in `directory`. Returns the reason if that
 * fails, and null otherwise.
 */
export async function whyNoVolumes(directory: string): Promise<string | null> {
  if (process.getuid?.() !== 0) return 'only root may mount volumes';
  const mountPoint = join(directory, 'node', 'log');
  try {
    await makeVolume(mountPoint, probeBytes);
    await needTool('fsfreeze', ['--freeze', mountPoint]);
    await needTool('fsfreeze', ['--unfreeze', mountPoint]);
    await needTool('fallocate', ['-l', '4096', join(mountPoint, filler)]);
    await breakMedium(mountPoint);
    for (const point of [mountPoint, mediumOf(mountPoint)]) await needTool('umount', [point]);
    await needTool('e2fsck', ['-V']);
    await needTool('perl', ['-v']);
    rmSync(directory, { recursive: true });
    return null;
  } catch (thrown) {
    return `no volume can be made: ${firstLineOf(thrown)}`;
  }
}

async function makeVolume(mountPoint: string, bytes: number): Promise<void> {
  const medium = mediumOf(mountPoint);
  for (const point of [mountPoint, medium]) mkdirSync(point, { recursive: true, mode: 0o700 });
  // Allow for the overhead of the medium's file system.
  const mediumBytes = bytes + bytes / 16;
  await makeFileSystem(imageOf(mountPoint), mediumBytes, ['-O', '^has_journal', '-T', 'largefile']);
  await needTool('mount', ['-o', mediumOptions, imageOf(mountPoint), medium]);
  const disk = join(medium, 'disk');
  await makeFileSystem(disk, bytes, []);
  await needTool('mount', ['-o', 'loop', disk, mountPoint]);
  rmdirSync(join(mountPoint, 'lost+found'));
}

/** Keeps the directory's `node.yaml`. A spare machine has none yet. */
async function makeRootVolume(directory: string): Promise<Volume> {
  const path = join(directory, 'node.yaml');
  const config = existsSync(path) ? readFileSync(path, 'utf8') : null;
  const volume = await Volume.create(directory, volumeBytes);
  if (config !== null) replaceFileSync(path, config);
  return volume;
}

async function breakMedium(mountPoint: string): Promise<void> {
  const found = await needTool('findmnt', ['-n', '-o', 'SOURCE', mediumOf(mountPoint)]);
  writeFileSync(`/sys/fs/ext4/${basename(found.trim())}/trigger_fs_error`, 'the disk fails');
}

/** A broken disk returns EIO, and EROFS once its journal has failed. */
const failures: readonly (string | null)[] = ['EIO', 'EROFS'];
const mediumOptions = 'loop,nobarrier,errors=remount-ro';
/** A process with open files on the disk may take long to exit. */
const unmountMs = 60_000;
const refusedMs = 10_000;

/** The volumes of all nodes, made before their first start. They stay until `removeRun`. */
export class Volumes implements FaultDisks {
  readonly #owners: readonly VolumeOwner[];
  /** The volume of each data directory, by its path. */
  readonly #roots = new Map<string, Volume>();

  private constructor(owners: readonly VolumeOwner[]) {
    this.#owners = owners;
  }

  static async create(owners: readonly VolumeOwner[], signal: AbortSignal): Promise<Volumes> {
    const volumes = new Volumes(owners);
    for (const { id, directory } of owners) {
      signal.throwIfAborted();
      volumes.#roots.set(directory, await makeRootVolume(directory));
      for (const part of parts) {
        signal.throwIfAborted();
        await volumes.#make(id, part);
      }
    }
    return volumes;
  }

  async fill(id: string, part: DiskPart): Promise<boolean> {
    const mountPoint = this.#directory(id, part);
    await fillDisk(mountPoint);
    return refusalOf(mountPoint) !== null;
  }

  async free(id: string, part: DiskPart): Promise<boolean> {
    const mountPoint = this.#directory(id, part);
    rmSync(join(mountPoint, filler), { force: true });
    return await Promise.resolve(refusalOf(mountPoint) === null);
  }

  async fail(id: string, part: DiskPart): Promise<boolean> {
    const mountPoint = this.#directory(id, part);
    await breakMedium(mountPoint);
    // Writes that were under way may still reach the medium.
    return await eventually(
      () => Promise.resolve(failures.includes(refusalOf(mountPoint)) || null),
      `${mountPoint} takes no write`,
      refusedMs,
    ).catch(() => false);
  }

  async repair(id: string, part: DiskPart): Promise<boolean> {
    const mountPoint = this.#directory(id, part);
    const medium = mediumOf(mountPoint);
    for (const point of [mountPoint, medium]) await unmount(point);
    const isMediumWell = await repair(imageOf(mountPoint));
    await needTool('mount', ['-o', mediumOptions, imageOf(mountPoint), medium]);
    const isWell = await repair(join(medium, 'disk'));
    await needTool('mount', ['-o', 'loop', join(medium, 'disk'), mountPoint]);
    return isMediumWell && isWell && refusalOf(mountPoint) === null;
  }

  async freeze(id: string, part: DiskPart): Promise<boolean> {
    const mountPoint = this.#directory(id, part);
    await needTool('fsfreeze', ['--freeze', mountPoint]);
    // This process blocks in the kernel, and cannot be killed, until the disk is thawed.
    const probe = spawn('touch', [join(mountPoint, 'probe')], { stdio: 'ignore', detached: true });
    await Promise.race([once(probe, 'exit'), delay(hangSeenMs)]);
    return probe.exitCode === null && probe.signalCode === null;
  }

  async thaw(id: string, part: DiskPart): Promise<boolean> {
    const mountPoint = this.#directory(id, part);
    // This fails harmlessly if the disk is not frozen.
    await runTool('fsfreeze', ['--unfreeze', mountPoint]);
    return (await runTool('touch', [join(mountPoint, 'probe')])).status === 0;
  }

  async losePower(id: string): Promise<void> {
    for (const mountPoint of this.#mountPoints(id)) {
      writeFileSync(join(mountPoint, unsynced), 'lost');
      await losePower(mountPoint);
    }
  }

  async regainPower(id: string): Promise<boolean> {
    const mountPoints = this.#mountPoints(id);
    const [root = '', ...inner] = mountPoints;
    for (const point of mountPoints.toReversed()) await unmount(point);
    await this.#roots.get(root)?.mount();
    for (const point of inner)
      await needTool('mount', ['-o', 'loop', join(mediumOf(point), 'disk'), point]);
    const probes = mountPoints.map((point) => join(point, unsynced));
    const areLost = probes.every((path) => !statSync(path, { throwIfNoEntry: false })?.size);
    for (const path of probes) rmSync(path, { force: true });
    return areLost;
  }

  /** The data directory comes first. */
  #mountPoints(id: string): readonly string[] {
    return [dirname(this.#directory(id, 'log')), ...parts.map((part) => this.#directory(id, part))];
  }

  async #make(id: string, part: DiskPart): Promise<void> {
    const mountPoint = this.#directory(id, part);
    await makeVolume(mountPoint, volumeBytes);
  }

  #directory(id: string, part: DiskPart): string {
    const owner = this.#owners.find((each) => each.id === id);
    if (owner === undefined) throw new Error(`no node ${id}`);
    return dataDirectories(owner)[part];
  }
}

function imageOf(mountPoint: string): string {
  return `${dirname(mountPoint)}-${basename(mountPoint)}.volume`;
}

function mediumOf(mountPoint: string): string {
  return `${dirname(mountPoint)}-${basename(mountPoint)}.medium`;
}

/** Waits for the last process that still holds a file on it. */
async function unmount(point: string): Promise<void> {
  await eventually(
    async () => ((await runTool('umount', [point])).status === 0 ? true : null),
    `nobody uses ${point}`,
    unmountMs,
  );
}

/** Status 1 of e2fsck(8): errors were found and corrected. */
async function repair(image: string): Promise<boolean> {
  const { status } = await runTool('e2fsck', ['-f', '-y', image]);
  return status === 0 || status === 1;
}

async function makeFileSystem(
  image: string,
  bytes: number,
  options: readonly string[],
): Promise<void> {
  writeFileSync(image, '');
  truncateSync(image, bytes);
  const usual = ['-q', '-F', '-m', '0', '-E', 'lazy_itable_init=1'];
  await needTool('mkfs.ext4', [...usual, ...options, image]);
}

/**
 * Allocates the free space without writing it, so the image stays sparse. It retries with smaller
 * sizes, because the node keeps writing and deleting files.
 */
async function fillDisk(mountPoint: string): Promise<void> {
  const file = join(mountPoint, filler);
  let share = 1;
  for (let attempt = 0; attempt < fillAttemptsMax; attempt += 1) {
    const length = Math.floor((freeBytes(mountPoint) * share) / blockBytes) * blockBytes;
    if (length === 0 && share === 1) return;
    const size = existsSync(file) ? statSync(file).size : 0;
    const args = ['-o', String(size), '-l', String(Math.max(length, blockBytes)), file];
    const isTaken = (await runTool('fallocate', args)).status === 0;
    share = isTaken ? 1 : share / 2;
  }
}

function freeBytes(mountPoint: string): number {
  const { bavail, frsize } = statfsSync(mountPoint);
  return bavail * frsize;
}

/** The error code of a synced test write; null if the write succeeds. */
function refusalOf(mountPoint: string): string | null {
  const file = join(mountPoint, 'probe');
  try {
    writeFileSync(file, new Uint8Array(64 * 1024), { flush: true });
    rmSync(file);
    return null;
  } catch (thrown) {
    // Remove a partly written probe, so that it takes no space.
    runTool('rm', ['-f', file]).catch(() => undefined);
    return codeOf(thrown) ?? 'unknown';
  }
}
