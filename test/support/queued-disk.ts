import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, rmdir, truncate, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { needTool } from '../faults/site/run-tool.ts';
import { cachedDirectory } from './cached-directory.ts';
import { canMountVolumes } from './volume.ts';

const source = fileURLToPath(new URL('queued-disk.c', import.meta.url));

/** Holds the mounts until its input ends, which it also does when this process is killed. */
const holderScript = `
  "$0" "$1.image" "$1.device" "$1.limit" || exit
  if loop=$(losetup --find --show --direct-io=on "$1.device"); then
    mount -o noinit_itable "$loop" "$1"
    # The device is released only when its last user has gone.
    losetup --detach "$loop"
    mountpoint -q "$1" && echo mounted && cat && umount --lazy "$1"
  fi
  umount --lazy "$1.device"`;

/** A queued disk needs root, loop devices, FUSE and a C compiler. */
export function canQueueDisks(): boolean {
  return (
    canMountVolumes() && existsSync('/dev/fuse') && spawnSync('cc', ['--version']).status === 0
  );
}

/**
 * An ext4 file system on a disk with one queue, a limit of IOPS and 125 MB/s, like a cloud volume.
 * Many reads therefore delay a sync. Only `O_DIRECT` keeps the page cache from helping a reader.
 */
export class QueuedDisk implements AsyncDisposable {
  readonly #directory: string;
  readonly #holder: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<unknown>;

  private constructor(directory: string, program: string) {
    this.#directory = directory;
    // It must outlive Ctrl-C, and the end of all processes whose arguments name the directory.
    this.#holder = spawn('sh', ['-c', holderScript, program, `./${basename(directory)}`], {
      cwd: dirname(directory),
      detached: true,
    });
    this.#ended = once(this.#holder, 'exit');
  }

  /** The disk has no limit at first. Its files lie beside the directory. */
  static async mount(directory: string, bytes: number = 4 * 1024 ** 3): Promise<QueuedDisk> {
    const image = `${directory}.image`;
    await mkdir(directory, { recursive: true });
    for (const path of [image, `${directory}.device`]) await writeFile(path, '');
    await writeFile(`${directory}.limit`, Uint32Array.of(0));
    await truncate(image, bytes);
    await needTool('mkfs.ext4', ['-q', '-F', '-m', '0', '-J', 'size=16', image]);
    const disk = new QueuedDisk(directory, await compiled());
    const { stdout, stderr } = disk.#holder;
    const isMounted = await Promise.race([once(stdout, 'data'), once(stdout, 'end')]);
    if (isMounted.length === 0) throw new Error(`no disk was mounted: ${await text(stderr)}`);
    await rmdir(join(directory, 'lost+found'));
    return disk;
  }

  /** Takes effect at once. Null lifts the limit, also that of bytes. */
  async limit(iops: number | null): Promise<void> {
    await writeFile(`${this.#directory}.limit`, Uint32Array.of(iops ?? 0), { flag: 'r+' });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.limit(null);
    this.#holder.stdin.end();
    await this.#ended;
    // This also removes the mounts from namespaces that were made in the meantime.
    await rmdir(this.#directory);
    for (const kind of ['device', 'image', 'limit']) await rm(`${this.#directory}.${kind}`);
  }
}

async function compiled(): Promise<string> {
  const digest = createHash('sha256')
    .update(await readFile(source))
    .digest('hex');
  const directory = await cachedDirectory(`queued-disk-${digest.slice(0, 16)}`, async (target) => {
    await needTool('cc', ['-O2', '-Wall', '-o', join(target, 'queued-disk'), source]);
  });
  return join(directory, 'queued-disk');
}
