import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile, syncDirectory } from '../../../base/durable-files.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { exists } from '../../../base/file-reader.ts';
import type { Logger } from '../../../base/logger.ts';
import { stateFile } from '../../../base/state-file.ts';
import type { SnapshotCopy } from '../../server/copy/snapshot-files.ts';
import { receiveFiles, storedCopy, verifyFiles } from '../../server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../server/copy/snapshot-manifest.ts';
import {
  decodeManifest,
  encodeManifest,
  manifestName,
} from '../../server/copy/snapshot-manifest.ts';
import { freeBytesOf } from '../../server/disk/data-directory.ts';
import { isSameSnapshot } from './core/snapshot-status.ts';
import { decodeLogStarts, encodeLogStarts, type LogStart, withLogStart } from './log-start.ts';
import { ServerDirectory } from './server-directory.ts';
import type { CopyTask, SnapshotStorage } from './snapshot-storage.ts';
import { Throttle } from './throttle.ts';
import { type CopyOptions, removeCopy, writeCopy } from './write-copy.ts';

const memoryName = 'memory.json';
const finishedName = /^[1-9][0-9]*$/;
/** Temporary directories, which are deleted after a crash. */
const [copyingName, removingName] = ['copying', 'removing'];
const fetchingName = 'fetching';

export interface SnapshotDirectoryOptions extends CopyOptions {
  /** The directory for snapshots in the node's data directory. */
  readonly directory: string;
  /** If given, new snapshots go here instead. Those in `directory` are still used. */
  readonly otherDirectory?: string | undefined;
  readonly logDirectory: string;
  readonly logStartsPath: string;
  readonly logger: Logger;
}

/**
 * Stores a node's snapshots on disk, each in a directory named after its log index. A snapshot is
 * renamed to that name only when it is complete and durable.
 */
export class SnapshotDirectory implements SnapshotStorage {
  readonly server: ServerDirectory;
  readonly #options: SnapshotDirectoryOptions;
  /** Where new snapshots go. */
  readonly #directory: string;
  /** Every directory that may have snapshots. */
  readonly #directories: readonly string[];
  #held: readonly SnapshotManifest[] = [];
  #partial: SnapshotManifest | null = null;
  #starts: readonly LogStart[] = [];
  #memory: string | null = null;
  #changed: Promise<unknown> = Promise.resolve();

  /** Reads the existing snapshots, and changes nothing. */
  static async open(options: SnapshotDirectoryOptions): Promise<SnapshotDirectory> {
    const store = new SnapshotDirectory(options);
    const manifests = (await store.#finishedNames()).map((name) => store.#read(name));
    store.#hold((await Promise.all(manifests)).filter((manifest) => manifest !== null));
    if (await exists(store.#path(fetchingName))) store.#partial = await store.#read(fetchingName);
    store.#memory = await stateFile(join(options.directory, memoryName)).read();
    store.#starts = await store.#readStarts();
    return store;
  }

  private constructor(options: SnapshotDirectoryOptions) {
    this.#options = options;
    this.#directory = options.otherDirectory ?? options.directory;
    this.#directories = [...new Set([this.#directory, options.directory])];
    this.server = new ServerDirectory(options);
  }

  get held(): readonly SnapshotManifest[] {
    return this.#held;
  }

  get partial(): SnapshotManifest | null {
    return this.#partial;
  }

  get starts(): readonly LogStart[] {
    return this.#starts;
  }

  get memory(): string | null {
    return this.#memory;
  }

  /** Removes what a crash has left. */
  async sweep(): Promise<void> {
    for (const directory of this.#directories) {
      const isBegunHere = this.#partial !== null && directory === this.#directory;
      for (const name of [copyingName, removingName, ...(isBegunHere ? [] : [fetchingName])])
        await removeCopy(join(directory, name), this.#options.clock);
    }
    await this.server.open();
  }

  refresh(): Promise<void> {
    return this.#inTurn(async () => {
      const names = await this.#finishedNames();
      this.#hold(this.#held.filter(({ index }) => names.includes(String(index))));
    });
  }

  async copyServer(task: CopyTask): Promise<void> {
    await this.#make(copyingName);
    try {
      const manifest = await writeCopy(this.#path(copyingName), task, this.#options);
      await this.#finish(copyingName, manifest);
    } catch (thrown) {
      await this.#clear(copyingName);
      throw task.signal.aborted ? task.signal.reason : thrown;
    }
  }

  async fetch(
    copy: SnapshotCopy,
    { signal, onChunk }: Parameters<SnapshotStorage['fetch']>[1],
  ): Promise<void> {
    const { manifest } = copy;
    const isThere = await exists(this.#path(fetchingName));
    if (!isThere || this.#partial === null || !isSameSnapshot(this.#partial, manifest)) {
      this.#partial = null;
      await this.#make(fetchingName);
      await replaceFile(this.#path(fetchingName, manifestName), encodeManifest(manifest));
      this.#partial = manifest;
    }
    const throttle = new Throttle(this.#options.clock, this.#options.mebibytesPerSecond, signal);
    await receiveFiles(this.#path(fetchingName, 'data'), copy, async (bytes, isNew) => {
      await onChunk(bytes, isNew);
      await throttle.took(isNew ? bytes : 0);
    });
    await this.#finish(fetchingName, manifest);
    this.#partial = null;
  }

  async verify(manifest: SnapshotManifest, signal: AbortSignal): Promise<void> {
    await verifyFiles(this.copyOf(manifest), signal);
  }

  async dropPartial(): Promise<void> {
    this.#partial = null;
    await this.#clear(fetchingName);
  }

  /**
   * Removes all other snapshots, including unreadable ones, but none that finishes after this call.
   */
  keep(indexes: readonly number[]): Promise<void> {
    const unwanted = this.#held.filter(({ index }) => !indexes.includes(index));
    return this.#inTurn(async () => {
      this.#hold(this.#held.filter((manifest) => !unwanted.includes(manifest)));
      const kept = this.#held.map(({ index }) => String(index));
      for (const name of await this.#finishedNames())
        if (!kept.includes(name)) await this.#remove(name);
    });
  }

  copyOf(manifest: SnapshotManifest): SnapshotCopy {
    const find = (): Promise<string> => this.#find(String(manifest.index));
    return {
      manifest,
      async *read(...wanted) {
        yield* storedCopy(manifest, join(await find(), 'data')).read(...wanted);
      },
    };
  }

  async freeBytes(): Promise<{ readonly snapshots: number; readonly log: number }> {
    const { logDirectory } = this.#options;
    return { snapshots: await freeBytesOf(this.#directory), log: await freeBytesOf(logDirectory) };
  }

  addStart(start: LogStart, reachedIndex: number): Promise<void> {
    return this.#inTurn(async () => {
      const starts = withLogStart(this.#starts, start, reachedIndex);
      await stateFile(this.#options.logStartsPath).replace(encodeLogStarts(starts));
      this.#starts = starts;
    });
  }

  remember(text: string): Promise<void> {
    const { directory } = this.#options;
    return this.#inTurn(async () => {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      await stateFile(join(directory, memoryName)).replace(text);
      await syncDirectory(dirname(directory));
      this.#memory = text;
    });
  }

  #finish(name: string, manifest: SnapshotManifest): Promise<void> {
    return this.#inTurn(async () => {
      const finished = String(manifest.index);
      await syncDirectory(this.#path(name));
      this.#hold(this.#held.filter(({ index }) => index !== manifest.index));
      await this.#clear(removingName);
      if (await exists(this.#path(finished)))
        await rename(this.#path(finished), this.#path(removingName));
      await rename(this.#path(name), this.#path(finished));
      await syncDirectory(this.#directory);
      await syncDirectory(dirname(this.#directory));
      this.#hold([...this.#held, manifest]);
      await this.#clear(removingName);
    });
  }

  /** Renames first, so that a half-deleted snapshot never looks complete. */
  async #remove(name: string): Promise<void> {
    const path = await this.#find(name);
    const removing = join(dirname(path), removingName);
    await rm(removing, { recursive: true, force: true });
    await rename(path, removing);
    await rm(removing, { recursive: true, force: true });
  }

  /** Serializes changes to the directory. */
  #inTurn(act: () => Promise<void>): Promise<void> {
    const done = this.#changed.then(act);
    this.#changed = done.catch(() => undefined);
    return done;
  }

  async #read(name: string): Promise<SnapshotManifest | null> {
    const path = join(await this.#find(name), manifestName);
    try {
      const manifest = decodeManifest(await readFile(path, 'utf8'));
      if (![fetchingName, String(manifest.index)].includes(name))
        throw new Error(`it is of log index ${manifest.index}`);
      return manifest;
    } catch (thrown) {
      this.#options.logger.warn('snapshot-unreadable', { path, reason: messageOf(thrown) });
      return null;
    }
  }

  /** Without this file the ledger starts from its checkpoint, and the file is written again. */
  async #readStarts(): Promise<readonly LogStart[]> {
    const { logStartsPath: path, logger } = this.#options;
    try {
      const text = await stateFile(path).read();
      return text === null ? [] : decodeLogStarts(text);
    } catch (thrown) {
      logger.warn('snapshot-unreadable', { path, reason: messageOf(thrown) });
      return [];
    }
  }

  #hold(manifests: readonly SnapshotManifest[]): void {
    this.#held = manifests.toSorted((left, right) => left.index - right.index);
  }

  async #make(name: string): Promise<void> {
    await this.#clear(name);
    await mkdir(this.#path(name), { recursive: true, mode: 0o700 });
  }

  #clear(name: string): Promise<void> {
    return rm(this.#path(name), { recursive: true, force: true });
  }

  async #finishedNames(): Promise<readonly string[]> {
    const lists = this.#directories.map((directory) =>
      readdir(directory).catch((thrown: unknown) => {
        if (codeOf(thrown) === 'ENOENT') return [];
        throw thrown;
      }),
    );
    return [...new Set((await Promise.all(lists)).flat())].filter((name) =>
      finishedName.test(name),
    );
  }

  /** The path of a snapshot, in whichever directory has it. */
  async #find(name: string): Promise<string> {
    for (const directory of this.#directories)
      if (await exists(join(directory, name))) return join(directory, name);
    return this.#path(name);
  }

  #path(...names: readonly string[]): string {
    return join(this.#directory, ...names);
  }
}
