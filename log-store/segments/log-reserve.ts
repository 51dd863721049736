import { mkdir, readdir, rename, rm, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { spaceOf } from '../../base/disk-space.ts';
import { replaceFile, syncDirectory, unfinishedPathOf } from '../../base/durable-files.ts';

const mebibyte = 1024 * 1024;
const spareBytes = 8 * mebibyte;
const spareNames = Array.from({ length: 8 }, (_, at) => `${at + 1}.spare`);
/** A running log leaves so many files, which let a node start on a full disk. */
const sparesForStart = 2;
/** The reserve is filled only from space that MySQL does not need urgently. */
const freeBytesToFill = 128 * mebibyte;

/**
 * Disk space that belongs to the log: files of zeros, which become segments when the disk is full.
 * They are renamed and overwritten, because another process could take the space of a deleted file.
 */
export class LogReserve {
  readonly #storeDirectory: string;
  readonly #directory: string;

  constructor(storeDirectory: string) {
    this.#storeDirectory = storeDirectory;
    this.#directory = join(storeDirectory, 'reserve');
  }

  /** The free space of the log's disk, without the reserve. */
  async freeBytes(): Promise<number> {
    return spaceOf(await statfs(this.#storeDirectory)).freeBytes;
  }

  /** Creates the files that are missing, as far as the disk has space. One call at a time. */
  async fill(signal: AbortSignal): Promise<void> {
    const present = await this.#spares();
    for (const path of spareNames.map((name) => join(this.#directory, name))) {
      if (present.includes(path)) continue;
      if (signal.aborted || (await this.freeBytes()) < freeBytesToFill) return;
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
      try {
        await replaceFile(path, new Uint8Array(spareBytes));
      } finally {
        await rm(unfinishedPathOf(path), { force: true });
      }
    }
  }

  /** Moves one file to `path`, durably. Returns false if none is left. */
  async moveTo(path: string): Promise<boolean> {
    const spare = (await this.#spares()).at(sparesForStart);
    if (spare === undefined) return false;
    await rename(spare, path);
    await syncDirectory(dirname(path));
    await syncDirectory(this.#directory);
    return true;
  }

  /** Deletes one file. Returns false if none is left. */
  async release({ isForStart = false }: { readonly isForStart?: boolean } = {}): Promise<boolean> {
    const spare = (await this.#spares()).at(isForStart ? 0 : sparesForStart);
    if (spare === undefined) return false;
    await rm(spare, { force: true });
    // A journaling file system reuses the blocks only when their release is durable.
    await syncDirectory(this.#directory);
    return true;
  }

  async #spares(): Promise<readonly string[]> {
    const names = await readdir(this.#directory).catch((): string[] => []);
    return spareNames
      .filter((name) => names.includes(name))
      .map((name) => join(this.#directory, name));
  }
}
