import { mkdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { syncDirectory } from '../../../base/durable-files.ts';
import { exists } from '../../../base/file-reader.ts';
import type { DamagedPage } from '../../formats/innodb/page-check.ts';
import { originOf, type SnapshotOrigin } from '../../server/copy/install-snapshot.ts';
import { type SnapshotCopy, storedCopy } from '../../server/copy/snapshot-files.ts';
import { decodeManifest, isBelow, manifestName } from '../../server/copy/snapshot-manifest.ts';
import {
  bytesBelow,
  bytesOfTables,
  dataDirectoryOf,
  deleteDataDirectory,
  freeBytesOf,
  setAsideDirectoryOf,
} from '../../server/disk/data-directory.ts';
import { hasDamage } from '../../server/disk/tablespace-files.ts';
import type { SetAsideData } from './core/snapshot-status.ts';
import type { CopyTask, ServerFiles } from './snapshot-storage.ts';
import { type CopyOptions, readRootPassword, removeCopy, writeCopy } from './write-copy.ts';

/** Binlogs, relay logs, redo logs, doublewrite files and temporary tablespaces. */
const notCloned = /^(?:binlog\.|relay\.|#ib_|ib_logfile\d|ibtmp\d)|\.ibt$/;

/** A clone arrives beside MySQL's data directory, so that a rename can put it in place. */
export function incomingDirectoryOf(serverDirectory: string): string {
  return join(serverDirectory, 'incoming');
}

/** `ServerFiles` on a real disk. */
export class ServerDirectory implements ServerFiles {
  readonly #options: CopyOptions;
  readonly #directory: string;
  readonly #incomingDirectory: string;
  #incoming: SnapshotCopy | null = null;
  #setAside: (SetAsideData & { readonly inode: number }) | null = null;

  constructor(options: CopyOptions) {
    this.#options = options;
    this.#directory = options.serverDirectory;
    this.#incomingDirectory = incomingDirectoryOf(options.serverDirectory);
  }

  get incoming(): SnapshotCopy | null {
    return this.#incoming;
  }

  get setAside(): SetAsideData | null {
    if (this.#setAside === null) return null;
    const { path, bytes, since } = this.#setAside;
    return { path, bytes, since };
  }

  /** Finds a whole clone that an earlier process has received, and removes a partial one. */
  async open(): Promise<void> {
    const manifest = await readFile(join(this.#incomingDirectory, manifestName), 'utf8')
      .then(decodeManifest)
      .catch(() => null);
    this.#hold(manifest);
    await this.#forgetMissingCopy();
    if (this.incoming === null) await this.deleteIncoming();
  }

  async refresh(): Promise<void> {
    await this.#forgetMissingCopy();
    const path = setAsideDirectoryOf(this.#directory);
    const found = await stat(path).catch(() => null);
    if (found?.ino === this.#setAside?.inode) return;
    this.#setAside = found && {
      path,
      inode: found.ino,
      since: found.ctime.toISOString(),
      bytes: await bytesBelow(path),
    };
  }

  async receive(task: CopyTask): Promise<void> {
    await this.deleteIncoming();
    try {
      await mkdir(this.#incomingDirectory, { recursive: true, mode: 0o700 });
      await syncDirectory(this.#directory);
      this.#hold(await writeCopy(this.#incomingDirectory, task, this.#options));
    } catch (thrown) {
      await this.deleteIncoming();
      throw thrown;
    }
  }

  async deleteIncoming(): Promise<void> {
    this.#incoming = null;
    await removeCopy(this.#incomingDirectory, this.#options.clock);
  }

  async deleteSetAside(): Promise<void> {
    await deleteDataDirectory(setAsideDirectoryOf(this.#directory));
    this.#setAside = null;
  }

  deleteData(): Promise<void> {
    return deleteDataDirectory(dataDirectoryOf(this.#directory));
  }

  origin(): Promise<SnapshotOrigin | null> {
    return originOf(dataDirectoryOf(this.#directory));
  }

  rootPassword(): Promise<string> {
    return readRootPassword(this.#directory);
  }

  async isPageDamaged(page: DamagedPage): Promise<boolean> {
    const path = join(dataDirectoryOf(this.#directory), page.file);
    return isBelow(page.file) && (await hasDamage(path, page));
  }

  tableBytes(): Promise<number> {
    return bytesOfTables(dataDirectoryOf(this.#directory));
  }

  clonedBytes(): Promise<number> {
    return bytesBelow(dataDirectoryOf(this.#directory), (name) => !notCloned.test(name));
  }

  freeBytes(): Promise<number> {
    return freeBytesOf(this.#directory);
  }

  async #forgetMissingCopy(): Promise<void> {
    const copy = this.#incoming;
    if (copy?.movableFrom === undefined || (await exists(copy.movableFrom))) return;
    if (this.#incoming === copy) this.#incoming = null;
  }

  #hold(manifest: SnapshotCopy['manifest'] | null): void {
    const data = join(this.#incomingDirectory, 'data');
    const onMoved = (): void => this.#hold(null);
    this.#incoming = manifest && { ...storedCopy(manifest, data), movableFrom: data, onMoved };
  }
}
