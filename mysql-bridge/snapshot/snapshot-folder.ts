import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { after } from '../../base/clock.ts';
import { replaceFile, syncFolder } from '../../base/durable-files.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import {
  bytesOfTables,
  dataDirectoryOf,
  freeBytesOf,
  rootPasswordName,
} from '../server/data-folder.ts';
import { cloneServer } from './clone-server.ts';
import { copyDeadlineMs } from './core/snapshot-policy.ts';
import { isSameSnapshot } from './core/snapshot-status.ts';
import type { SnapshotOrigin } from './install-snapshot.ts';
import { originOf } from './install-snapshot.ts';
import type { SnapshotCopy } from './snapshot-files.ts';
import { readFrom, receiveFiles, settleFiles, verifyFiles } from './snapshot-files.ts';
import type { SnapshotNote } from './snapshot-note.ts';
import { decodeNote, encodeNote } from './snapshot-note.ts';
import type { CopyOrder, SnapshotShelf } from './snapshot-shelf.ts';
import { Throttle } from './throttle.ts';

export const noteName = 'snapshot.json';
const memoryName = 'memory.json';
const finishedName = /^[1-9][0-9]*$/;
/** Nothing in these is worth anything after a crash. */
const [copyingName, removingName] = ['copying', 'removing'];
const fetchingName = 'fetching';

export interface SnapshotFolderOptions {
  readonly directory: string;
  /** Of the server that is copied. */
  readonly serverDirectory: string;
  readonly mebibytesPerSecond: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The snapshots of a node on its disk, each in a folder named after its log index. One that has its
 * name is whole: it gets that by a rename, when everything in it is durable.
 */
export class SnapshotFolder implements SnapshotShelf {
  readonly #options: SnapshotFolderOptions;
  #held: readonly SnapshotNote[] = [];
  #begun: SnapshotNote | null = null;
  #memory: string | null = null;
  #changed: Promise<unknown> = Promise.resolve();

  /** Looks what is there, and changes nothing. */
  static async open(options: SnapshotFolderOptions): Promise<SnapshotFolder> {
    const folder = new SnapshotFolder(options);
    const names = await folder.#names();
    const notes = names.filter((name) => finishedName.test(name)).map((name) => folder.#read(name));
    folder.#hold((await Promise.all(notes)).filter((note) => note !== null));
    if (names.includes(fetchingName)) folder.#begun = await folder.#read(fetchingName);
    if (names.includes(memoryName))
      folder.#memory = await readFile(folder.#path(memoryName), 'utf8');
    return folder;
  }

  private constructor(options: SnapshotFolderOptions) {
    this.#options = options;
  }

  get held(): readonly SnapshotNote[] {
    return this.#held;
  }

  get begun(): SnapshotNote | null {
    return this.#begun;
  }

  get memory(): string | null {
    return this.#memory;
  }

  /** Removes what a crash has left. */
  async sweep(): Promise<void> {
    const left = [copyingName, removingName, ...(this.#begun === null ? [fetchingName] : [])];
    for (const name of left) await this.#clear(name);
  }

  refresh(): Promise<void> {
    return this.#inTurn(async () => {
      const names = await this.#names();
      this.#hold(this.#held.filter(({ index }) => names.includes(String(index))));
    });
  }

  async copyServer({ head, signal: stop, connect, vouch }: CopyOrder): Promise<void> {
    const { clock, mebibytesPerSecond, serverDirectory } = this.#options;
    const deadlineMs = copyDeadlineMs(await this.tableBytes(), mebibytesPerSecond * 1024 * 1024);
    await this.#make(copyingName);
    const failed = new AbortController();
    const signal = AbortSignal.any([stop, failed.signal]);
    try {
      const endDeadline = after(clock, deadlineMs, () =>
        failed.abort(new Error(`the copy was not done within ${Math.round(deadlineMs / 1000)} s`)),
      );
      const place = this.#path(copyingName, 'data');
      await cloneServer(connect, { place, mebibytesPerSecond, deadlineMs, signal }).finally(
        endDeadline,
      );
      const throttle = new Throttle(clock, mebibytesPerSecond, signal);
      // The files are checksummed while the node waits for its next look at the server.
      const tasks = [vouch(), settleFiles(place, (bytes) => throttle.took(bytes))] as const;
      const [reachesAtMost, files] = await Promise.all(tasks).catch(async (thrown: unknown) => {
        failed.abort(thrown);
        await Promise.allSettled(tasks);
        throw thrown;
      });
      const rootPassword = await readFile(join(serverDirectory, rootPasswordName), 'utf8');
      const note = { ...head, reachesAtMost, rootPassword, files };
      await this.#writeNote(copyingName, note);
      await this.#finish(copyingName, note);
    } catch (thrown) {
      await this.#clear(copyingName);
      throw signal.aborted ? signal.reason : thrown;
    }
  }

  async fetch(
    copy: SnapshotCopy,
    { signal, onPiece }: Parameters<SnapshotShelf['fetch']>[1],
  ): Promise<void> {
    const { note } = copy;
    const isThere = (await this.#names()).includes(fetchingName);
    if (!isThere || this.#begun === null || !isSameSnapshot(this.#begun, note)) {
      this.#begun = null;
      await this.#make(fetchingName);
      await this.#writeNote(fetchingName, note);
      this.#begun = note;
    }
    const throttle = new Throttle(this.#options.clock, this.#options.mebibytesPerSecond, signal);
    await receiveFiles(this.#path(fetchingName, 'data'), copy, async (bytes, isNew) => {
      await onPiece(bytes, isNew);
      await throttle.took(isNew ? bytes : 0);
    });
    await this.#finish(fetchingName, note);
    this.#begun = null;
  }

  async verify(note: SnapshotNote, signal: AbortSignal): Promise<void> {
    await verifyFiles(this.copyOf(note), signal);
  }

  async dropBegun(): Promise<void> {
    this.#begun = null;
    await this.#clear(fetchingName);
  }

  /** And what cannot be read. One that is finished after this call stays. */
  keep(indexes: readonly number[]): Promise<void> {
    const doomed = this.#held.filter(({ index }) => !indexes.includes(index));
    return this.#inTurn(async () => {
      this.#hold(this.#held.filter((note) => !doomed.includes(note)));
      const kept = this.#held.map(({ index }) => String(index));
      for (const name of await this.#names())
        if (finishedName.test(name) && !kept.includes(name)) await this.#remove(name);
    });
  }

  /** A file that is gone reads as empty: whoever reads finds the snapshot damaged. */
  copyOf(note: SnapshotNote): SnapshotCopy {
    const data = this.#path(String(note.index), 'data');
    return {
      note,
      async *read(file, from) {
        try {
          yield* readFrom(join(data, note.files[file]?.path ?? ''), from);
        } catch (thrown) {
          if (codeOf(thrown) !== 'ENOENT' || !existsSync(dirname(data))) throw thrown;
        }
      },
    };
  }

  origin(): Promise<SnapshotOrigin | null> {
    return originOf(dataDirectoryOf(this.#options.serverDirectory));
  }

  tableBytes(): Promise<number> {
    return bytesOfTables(dataDirectoryOf(this.#options.serverDirectory));
  }

  freeBytes(): Promise<number> {
    return freeBytesOf(dirname(this.#options.directory));
  }

  remember(text: string): Promise<void> {
    return this.#inTurn(async () => {
      await mkdir(this.#path(), { recursive: true, mode: 0o700 });
      await replaceFile(this.#path(memoryName), text);
      await this.#syncNames();
      this.#memory = text;
    });
  }

  #finish(name: string, note: SnapshotNote): Promise<void> {
    return this.#inTurn(async () => {
      const finished = String(note.index);
      await syncFolder(this.#path(name));
      this.#hold(this.#held.filter(({ index }) => index !== note.index));
      await this.#clear(removingName);
      if (existsSync(this.#path(finished)))
        await rename(this.#path(finished), this.#path(removingName));
      await rename(this.#path(name), this.#path(finished));
      await this.#syncNames();
      this.#hold([...this.#held, note]);
      await this.#clear(removingName);
    });
  }

  /** Under another name first: half of a snapshot never looks like one. */
  async #remove(name: string): Promise<void> {
    await this.#clear(removingName);
    await rename(this.#path(name), this.#path(removingName));
    await this.#clear(removingName);
  }

  /** Names in the folder change one act at a time. */
  #inTurn(act: () => Promise<void>): Promise<void> {
    const done = this.#changed.then(act);
    this.#changed = done.catch(() => undefined);
    return done;
  }

  async #read(name: string): Promise<SnapshotNote | null> {
    const path = this.#path(name, noteName);
    try {
      const note = decodeNote(await readFile(path, 'utf8'));
      if (![fetchingName, String(note.index)].includes(name))
        throw new Error(`it is of log index ${note.index}`);
      return note;
    } catch (thrown) {
      this.#options.logger.warn('snapshot-unreadable', { path, reason: messageOf(thrown) });
      return null;
    }
  }

  #hold(notes: readonly SnapshotNote[]): void {
    this.#held = notes.toSorted((left, right) => left.index - right.index);
  }

  #writeNote(name: string, note: SnapshotNote): Promise<void> {
    return replaceFile(this.#path(name, noteName), encodeNote(note));
  }

  async #syncNames(): Promise<void> {
    await syncFolder(this.#path());
    await syncFolder(dirname(this.#path()));
  }

  async #make(name: string): Promise<void> {
    await this.#clear(name);
    await mkdir(this.#path(name), { recursive: true, mode: 0o700 });
  }

  #clear(name: string): Promise<void> {
    return rm(this.#path(name), { recursive: true, force: true });
  }

  #names(): Promise<readonly string[]> {
    return readdir(this.#path()).catch((thrown: unknown) => {
      if (codeOf(thrown) === 'ENOENT') return [];
      throw thrown;
    });
  }

  #path(...names: readonly string[]): string {
    return join(this.#options.directory, ...names);
  }
}
