import {
  type LogStart,
  withLogStart,
} from '../../../mysql-bridge/replication/snapshot/log-start.ts';
import type { SnapshotCopy } from '../../../mysql-bridge/replication/snapshot/snapshot-files.ts';
import type { SnapshotNote } from '../../../mysql-bridge/replication/snapshot/snapshot-note.ts';
import type {
  CopyOrder,
  SnapshotShelf,
} from '../../../mysql-bridge/replication/snapshot/snapshot-shelf.ts';
import { SnapshotDamagedError, SnapshotGoneError } from '../../../raft/errors.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { MysqldHost, ServerClone } from './mysqld-host.ts';
import { cloneIn, copyServer, pieces, writeDurably } from './sim-copy.ts';
import { SimServerFiles } from './sim-server-files.ts';

/** The snapshots on a machine, which survive its processes. */
export class ShelfDisk {
  held: readonly SnapshotNote[] = [];
  begun: { readonly note: SnapshotNote; readonly bytes: number } | null = null;
  memory: string | null = null;
  starts: readonly LogStart[] = [];
  /** A clone that waits for the rebuild. */
  incoming: SnapshotNote | null = null;
  /** The disk has no space for a second copy of the data. */
  isSmall = false;
  /** The format of the data directory; null: the one with which the run begins. */
  format: number | null = null;
  /** The snapshots whose files on this disk are corrupt. */
  damaged: readonly SnapshotNote[] = [];
  /** Somebody removed or damaged snapshots here. */
  wasTampered = false;
  /** The disk reports no free space. Writes still succeed. */
  isFull = false;

  /** The snapshots, and the clone. */
  get copies(): readonly SnapshotNote[] {
    return this.incoming === null ? this.held : [...this.held, this.incoming];
  }

  copy(): ShelfDisk {
    return Object.assign(new ShelfDisk(), this);
  }
}

/** Reports snapshot events to checkers as they happen. */
export interface ShelfObserver {
  taken(note: SnapshotNote, clone: ServerClone): void;
  fetched(isResumed: boolean): void;
  cloned(note: SnapshotNote, clone: ServerClone): void;
  removed(node: string): void;
  /** The node is about to delete its data, before a rebuild. */
  deleting(node: string): void;
}

export interface SimShelfOptions {
  readonly process: SimProcess;
  readonly disk: ShelfDisk;
  readonly mysqld: MysqldHost;
  readonly pieceMs: number;
  readonly observer: ShelfObserver;
}

/** The simulated snapshot storage. A snapshot is one file with a byte for each chunk. */
export class SimShelf implements SnapshotShelf {
  readonly server: SimServerFiles;
  readonly #options: SimShelfOptions;
  readonly #disk: ShelfDisk;

  constructor(options: SimShelfOptions) {
    this.#options = options;
    this.#disk = options.disk;
    this.server = new SimServerFiles(options);
  }

  get held(): readonly SnapshotNote[] {
    return this.#disk.held;
  }

  get begun(): SnapshotNote | null {
    return this.#disk.begun?.note ?? null;
  }

  get starts(): readonly LogStart[] {
    return this.#disk.starts;
  }

  get memory(): string | null {
    return this.#disk.memory;
  }

  refresh(): Promise<void> {
    return Promise.resolve();
  }

  async copyServer(order: CopyOrder): Promise<void> {
    const { note, clone } = await copyServer(order, this.#options);
    await this.#write(() => this.#add(note));
    this.#options.observer.taken(note, clone);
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

  freeBytes(): Promise<{ readonly snapshots: number; readonly log: number }> {
    const bytes = this.#disk.isFull ? 0 : Number.MAX_SAFE_INTEGER;
    return Promise.resolve({ snapshots: this.#disk.isSmall ? 0 : bytes, log: bytes });
  }

  addStart(start: LogStart, reachedIndex: number): Promise<void> {
    return this.#write(() => {
      this.#disk.starts = withLogStart(this.starts, start, reachedIndex);
      this.#options.observer.removed(this.#options.process.host.name);
    });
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

  #write(change: () => void): Promise<void> {
    return writeDurably(this.#options.process, change);
  }
}
