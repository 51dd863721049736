import { mkdir, mkdtemp, readdir, readFile, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { spaceOf } from '../base/disk-space.ts';
import { isInMemory } from '../cli/bench/memory-disk.ts';
import { BenchError } from './errors.ts';

const prefix = 'run-';
const ownerFile = 'owner.pid';
const bytesNeeded = 8 * 1024 ** 3;

/**
 * Creates the data directory of one run in `parent`, after removing those of killed runs. Rejects
 * with BENCH_DISK if the file system is unsuitable for measurements, or has too little free space.
 */
export async function makeWorkDirectory(
  parent: string,
): Promise<AsyncDisposable & { readonly path: string }> {
  await mkdir(parent, { recursive: true });
  const { freeBytes } = spaceOf(await statfs(parent));
  if (await isInMemory(parent)) {
    const message = `${parent} is in memory, where a sync costs nothing; name a folder on a disk with --data-dir`;
    throw new BenchError('BENCH_DISK', message);
  }
  await removeAbandoned(parent);
  if (freeBytes < bytesNeeded) {
    const free = Math.floor(freeBytes / 1024 ** 3);
    throw new BenchError(
      'BENCH_DISK',
      `${parent} has ${free} GiB free, 8 are needed; name another --data-dir`,
    );
  }
  const path = await mkdtemp(join(parent, prefix));
  await writeFile(join(path, ownerFile), `${process.pid}\n`);
  return {
    path,
    [Symbol.asyncDispose]: () => removeDirectory(path),
  };
}

/** Processes that were killed a moment ago may still be writing their last file. */
export async function removeDirectory(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
}

async function removeAbandoned(parent: string): Promise<void> {
  for (const name of await readdir(parent)) {
    if (!name.startsWith(prefix)) continue;
    const path = join(parent, name);
    const owner = Number(await readFile(join(path, ownerFile), 'utf8').catch(() => ''));
    if (owner > 0 && isAlive(owner)) continue;
    await removeDirectory(path);
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
