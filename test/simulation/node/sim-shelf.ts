import { PageDamagedError } from '../../../mysql-bridge/snapshot/file-sum.ts';
import type { SnapshotOrigin } from '../../../mysql-bridge/snapshot/install-snapshot.ts';
import type { SnapshotCopy } from '../../../mysql-bridge/snapshot/snapshot-files.ts';
import type { SnapshotNote } from '../../../mysql-bridge/snapshot/snapshot-note.ts';
import type { CopyOrder, SnapshotShelf } from '../../../mysql-bridge/snapshot/snapshot-shelf.ts';
import { SnapshotDamagedError, SnapshotGoneError } from '../../../raft/errors.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { MysqldHost, ServerClone } from './mysqld-host.ts';

/** Copies and transfers take so many steps, and may end behind each. */
const pieces = 8;

/** What is in the files of each snapshot. Nodes pass notes on as the same objects. */
const contents = new WeakMap<SnapshotNote, ServerClone>();

/** The snapshots on a machine: what stays when its processes come and go. */
export class ShelfDisk {
  held: readonly SnapshotNote[] = [];
  begun: { readonly note: SnapshotNote; readonly bytes: number } | null = null;
  memory: string | null = null;
  /** Their files on this disk are not what was written. */
  damaged: readonly SnapshotNote[] = [];
  /** Somebody removed or damaged snapshots here. */
  wasTampered = false;
  /** The disk reports no free space. Writes still succeed. */
  isFull = false;

  copy(): ShelfDisk {
    return Object.assign(new ShelfDisk(), this);
  }
}

/** What checkers are told of snapshots, at the moment it happens. */
export interface ShelfObserver {
  taken(note: SnapshotNote, clone: ServerClone): void;
  fetched(isResumed: boolean): void;
  removed(node: string): void;
}

export interface SimShelfOptions {
  readonly process: SimProcess;
  readonly disk: ShelfDisk;
  readonly mysqld: MysqldHost;
  readonly pieceMs: number;
  readonly observer: ShelfObserver;
}

/** In place of `SnapshotFolder`: a snapshot is one file with a byte for each piece. */
export class SimShelf implements SnapshotShelf {
  readonly #options: SimShelfOptions;
  readonly #disk: ShelfDisk;

  constructor(options: SimShelfOptions) {
    this.#options = options;
    this.#disk = options.disk;
  }

  get held(): readonly SnapshotNote[] {
    return this.#disk.held;
  }

  get begun(): SnapshotNote | null {
    return this.#disk.begun?.note ?? null;
  }

  get memory(): string | null {
    return this.#disk.memory;
  }

  refresh(): Promise<void> {
    return Promise.resolve();
  }

  async copyServer({ head, signal, vouch }: CopyOrder): Promise<void> {
    const { process, mysqld, pieceMs, observer } = this.#options;
    const life = mysqld.process;
    await process.clock.delay(pieces * pieceMs, { signal });
    if (!mysqld.isReady || mysqld.process !== life) throw new Error('Lost connection');
    const clone = mysqld.clone();
    if (clone.flaws.isDamaged) throw new PageDamagedError({ file: 'ibdata1', page: 7 });
    const reachesAtMost = await vouch();
    const note = {
      ...head,
      reachesAtMost,
      rootPassword: '',
      files: [{ path: 'ibdata1', bytes: pieces, crc32: 0 }],
    };
    contents.set(note, clone);
    await this.#write(() => this.#add(note));
    observer.taken(note, clone);
  }

  async fetch(
    copy: SnapshotCopy,
    { signal, onPiece }: Parameters<SnapshotShelf['fetch']>[1],
  ): Promise<void> {
    const { process, pieceMs, observer } = this.#options;
    const { note } = copy;
    const before = this.#disk.begun?.note === note ? this.#disk.begun.bytes : 0;
    let bytes = before;
    await onPiece(bytes, false);
    for await (const piece of copy.read(0, bytes)) {
      await process.clock.delay(pieceMs, { signal });
      bytes += piece.length;
      this.#disk.begun = { note, bytes };
      await onPiece(piece.length, true);
    }
    if (bytes < pieces) throw new SnapshotDamagedError(note.index, 'ibdata1');
    await this.#write(() => {
      this.#add(note);
      this.#disk.begun = null;
    });
    observer.fetched(before > 0);
  }

  async verify(note: SnapshotNote, signal: AbortSignal): Promise<void> {
    await this.#options.process.clock.delay(this.#options.pieceMs, { signal });
    await cloneIn(this.copyOf(note));
  }

  dropBegun(): Promise<void> {
    return this.#write(() => {
      this.#disk.begun = null;
    });
  }

  keep(indexes: readonly number[]): Promise<void> {
    const doomed = this.held.filter(({ index }) => !indexes.includes(index));
    return this.#write(() => {
      this.#disk.held = this.held.filter((note) => !doomed.includes(note));
      this.#options.observer.removed(this.#options.process.host.name);
    });
  }

  copyOf(note: SnapshotNote): SnapshotCopy {
    const disk = this.#disk;
    return {
      note,
      async *read(_file, from) {
        for (let at = from; at < pieces && !disk.damaged.includes(note); at += 1) {
          if (!disk.held.includes(note)) throw new SnapshotGoneError(note.index);
          yield await Promise.resolve(new Uint8Array(1));
        }
      },
    };
  }

  origin(): Promise<SnapshotOrigin | null> {
    return Promise.resolve(this.#options.mysqld.origin);
  }

  tableBytes(): Promise<number> {
    return Promise.resolve(0);
  }

  freeBytes(): Promise<number> {
    return Promise.resolve(this.#disk.isFull ? 0 : Number.MAX_SAFE_INTEGER);
  }

  remember(text: string): Promise<void> {
    return this.#write(() => {
      this.#disk.memory = text;
    });
  }

  #add(note: SnapshotNote): void {
    const others = this.held.filter(({ index }) => index !== note.index);
    this.#disk.held = [...others, note].toSorted((left, right) => left.index - right.index);
    this.#disk.damaged = this.#disk.damaged.filter((other) => other !== note);
  }

  async #write(change: () => void): Promise<void> {
    const { process } = this.#options;
    await process.clock.delay(5);
    if (process.act()) change();
    else await new Promise(() => undefined);
  }
}

/** For checkers, which read no files. */
export function contentOf(note: SnapshotNote): ServerClone | undefined {
  return contents.get(note);
}

/** Reads a snapshot whole, as for a new data folder. */
export async function cloneIn(copy: SnapshotCopy): Promise<ServerClone> {
  const clone = contents.get(copy.note);
  const isWhole = (await Array.fromAsync(copy.read(0, 0))).length === pieces;
  if (clone === undefined || !isWhole) throw new SnapshotDamagedError(copy.note.index, 'ibdata1');
  return clone;
}
