import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile, syncFolder } from '../../../base/durable-files.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { stateFile } from '../../../base/state-file.ts';
import { freeBytesOf } from '../server/data-folder.ts';
import { isSameSnapshot } from './core/snapshot-status.ts';
import { decodeLogStarts, encodeLogStarts, type LogStart, withLogStart } from './log-start.ts';
import { ServerDirectory } from './server-directory.ts';
import type { SnapshotCopy } from './snapshot-files.ts';
import { receiveFiles, storedCopy, verifyFiles } from './snapshot-files.ts';
import type { SnapshotNote } from './snapshot-note.ts';
import { decodeNote, encodeNote, noteName } from './snapshot-note.ts';
import type { CopyOrder, SnapshotShelf } from './snapshot-shelf.ts';
import { Throttle } from './throttle.ts';
import { type CopyOptions, removeCopy, writeCopy } from './write-copy.ts';

const memoryName = 'memory.json';
const finishedName = /^[1-9][0-9]*$/;
/** Nothing in these is worth anything after a crash. */
const [copyingName, removingName] = ['copying', 'removing'];
const fetchingName = 'fetching';

export interface SnapshotFolderOptions extends CopyOptions {
  /** The directory for snapshots in the node's data directory. */
  readonly directory: string;
  /** If given, new snapshots go here instead. Those in `directory` are still used. */
  readonly otherDirectory?: string | undefined;
  readonly logDirectory: string;
  readonly logStartsPath: string;
  readonly logger: Logger;
}

/**
 * The snapshots of a node on its disk, each in a folder named after its log index. One that has its
 * name is whole: it gets that by a rename, when everything in it is durable.
 */
export class SnapshotFolder implements SnapshotShelf {
  readonly server: ServerDirectory;
  readonly #options: SnapshotFolderOptions;
  /** Where new snapshots go. */
  readonly #directory: string;
  /** Every directory that may have snapshots. */
  readonly #directories: readonly string[];
  #held: readonly SnapshotNote[] = [];
  #begun: SnapshotNote | null = null;
  #starts: readonly LogStart[] = [];
  #memory: string | null = null;
  #changed: Promise<unknown> = Promise.resolve();

  /** Looks what is there, and changes nothing. */
  static async open(options: SnapshotFolderOptions): Promise<SnapshotFolder> {
    const folder = new SnapshotFolder(options);
    const notes = (await folder.#finishedNames()).map((name) => folder.#read(name));
    folder.#hold((await Promise.all(notes)).filter((note) => note !== null));
    if (existsSync(folder.#path(fetchingName))) folder.#begun = await folder.#read(fetchingName);
    folder.#memory = await stateFile(join(options.directory, memoryName)).read();
    folder.#starts = await folder.#readStarts();
    return folder;
  }

  private constructor(options: SnapshotFolderOptions) {
    this.#options = options;
    this.#directory = options.otherDirectory ?? options.directory;
    this.#directories = [...new Set([this.#directory, options.directory])];
    this.server = new ServerDirectory(options);
  }

  get held(): readonly SnapshotNote[] {
    return this.#held;
  }

  get begun(): SnapshotNote | null {
    return this.#begun;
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
      const isBegunHere = this.#begun !== null && directory === this.#directory;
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

  async copyServer(order: CopyOrder): Promise<void> {
    await this.#make(copyingName);
    try {
      const note = await writeCopy(this.#path(copyingName), order, this.#options);
      await this.#finish(copyingName, note);
    } catch (thrown) {
      await this.#clear(copyingName);
      throw order.signal.aborted ? order.signal.reason : thrown;
    }
  }

  async fetch(
    copy: SnapshotCopy,
    { signal, onPiece }: Parameters<SnapshotShelf['fetch']>[1],
  ): Promise<void> {
    const { note } = copy;
    const isThere = existsSync(this.#path(fetchingName));
    if (!isThere || this.#begun === null || !isSameSnapshot(this.#begun, note)) {
      this.#begun = null;
      await this.#make(fetchingName);
      await replaceFile(this.#path(fetchingName, noteName), encodeNote(note));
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
      for (const name of await this.#finishedNames())
        if (!kept.includes(name)) await this.#remove(name);
    });
  }

  copyOf(note: SnapshotNote): SnapshotCopy {
    return storedCopy(note, join(this.#find(String(note.index)), 'data'));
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
      await syncFolder(dirname(directory));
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
      await syncFolder(this.#directory);
      await syncFolder(dirname(this.#directory));
      this.#hold([...this.#held, note]);
      await this.#clear(removingName);
    });
  }

  /** Under another name first: half of a snapshot never looks like one. */
  async #remove(name: string): Promise<void> {
    const place = this.#find(name);
    const removing = join(dirname(place), removingName);
    await rm(removing, { recursive: true, force: true });
    await rename(place, removing);
    await rm(removing, { recursive: true, force: true });
  }

  /** Names in the folder change one act at a time. */
  #inTurn(act: () => Promise<void>): Promise<void> {
    const done = this.#changed.then(act);
    this.#changed = done.catch(() => undefined);
    return done;
  }

  async #read(name: string): Promise<SnapshotNote | null> {
    const path = join(this.#find(name), noteName);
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

  #hold(notes: readonly SnapshotNote[]): void {
    this.#held = notes.toSorted((left, right) => left.index - right.index);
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

  /** The place of a snapshot, in whichever directory has it. */
  #find(name: string): string {
    const places = this.#directories.map((directory) => join(directory, name));
    return places.find((place) => existsSync(place)) ?? this.#path(name);
  }

  #path(...names: readonly string[]): string {
    return join(this.#directory, ...names);
  }
}
