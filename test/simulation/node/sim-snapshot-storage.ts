import type { SnapshotCopy } from '../../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { type LogStart, withLogStart } from '../../../mysql-bridge/storage/snapshot/log-start.ts';
import type {
  CopyTask,
  SnapshotStorage,
} from '../../../mysql-bridge/storage/snapshot/snapshot-storage.ts';
import { SnapshotDamagedError, SnapshotGoneError } from '../../../raft/errors.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { MysqldHost, ServerClone } from './mysqld-host.ts';
import { cloneIn, copyServer, pieces, writeDurably } from './sim-copy.ts';
import { SimServerFiles } from './sim-server-files.ts';

/** The snapshots on a machine, which survive its processes. */
export class SnapshotDisk {
  held: readonly SnapshotManifest[] = [];
  begun: { readonly manifest: SnapshotManifest; readonly bytes: number } | null = null;
  memory: string | null = null;
  starts: readonly LogStart[] = [];
  /** A clone that waits for the rebuild. */
  incoming: SnapshotManifest | null = null;
  /** The disk has no space for a second copy of the data. */
  isSmall = false;
  /** The snapshots whose files on this disk are corrupt. */
  damaged: readonly SnapshotManifest[] = [];
  /** Somebody removed or damaged snapshots here. */
  wasTampered = false;
  /** The disk reports no free space. Writes still succeed. */
  isFull = false;

  /** The snapshots, and the clone. */
  get copies(): readonly SnapshotManifest[] {
    return this.incoming === null ? this.held : [...this.held, this.incoming];
  }

  copy(): SnapshotDisk {
    return Object.assign(new SnapshotDisk(), this);
  }
}

/** Reports snapshot events to checkers as they happen. */
export interface SnapshotObserver {
  taken(manifest: SnapshotManifest, clone: ServerClone): void;
  fetched(isResumed: boolean): void;
  cloned(manifest: SnapshotManifest, clone: ServerClone): void;
  removed(node: string): void;
  /** The node is about to delete its data, before a rebuild. */
  deleting(node: string): void;
}

export interface SimSnapshotStorageOptions {
  readonly process: SimProcess;
  readonly disk: SnapshotDisk;
  readonly mysqld: MysqldHost;
  readonly pieceMs: number;
  readonly observer: SnapshotObserver;
}

/** The simulated snapshot storage. A snapshot is one file with a byte for each chunk. */
export class SimSnapshotStorage implements SnapshotStorage {
  readonly server: SimServerFiles;
  readonly #options: SimSnapshotStorageOptions;
  readonly #disk: SnapshotDisk;

  constructor(options: SimSnapshotStorageOptions) {
    this.#options = options;
    this.#disk = options.disk;
    this.server = new SimServerFiles(options);
  }

  get held(): readonly SnapshotManifest[] {
    return this.#disk.held;
  }

  get partial(): SnapshotManifest | null {
    return this.#disk.begun?.manifest ?? null;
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

  async copyServer(task: CopyTask): Promise<void> {
    const { manifest: found, clone } = await copyServer(task, this.#options);
    await this.#write(() => this.#add(found));
    this.#options.observer.taken(found, clone);
  }

  async fetch(
    copy: SnapshotCopy,
    { signal, onChunk }: Parameters<SnapshotStorage['fetch']>[1],
  ): Promise<void> {
    const { process, pieceMs, observer } = this.#options;
    const { manifest } = copy;
    const before = this.#disk.begun?.manifest === manifest ? this.#disk.begun.bytes : 0;
    let bytes = before;
    await onChunk(bytes, false);
    for await (const piece of copy.read(0, bytes)) {
      await process.clock.delay(pieceMs, { signal });
      bytes += piece.length;
      this.#disk.begun = { manifest, bytes };
      await onChunk(piece.length, true);
    }
    if (bytes < pieces) throw new SnapshotDamagedError(manifest.index, 'ibdata1');
    await this.#write(() => {
      this.#add(manifest);
      this.#disk.begun = null;
    });
    observer.fetched(before > 0);
  }

  async verify(manifest: SnapshotManifest, signal: AbortSignal): Promise<void> {
    await this.#options.process.clock.delay(this.#options.pieceMs, { signal });
    await cloneIn(this.copyOf(manifest));
  }

  dropPartial(): Promise<void> {
    return this.#write(() => {
      this.#disk.begun = null;
    });
  }

  keep(indexes: readonly number[]): Promise<void> {
    const doomed = this.held.filter(({ index }) => !indexes.includes(index));
    return this.#write(() => {
      this.#disk.held = this.held.filter((manifest) => !doomed.includes(manifest));
      this.#options.observer.removed(this.#options.process.host.name);
    });
  }

  copyOf(manifest: SnapshotManifest): SnapshotCopy {
    const disk = this.#disk;
    return {
      manifest,
      async *read(_file, from) {
        for (let at = from; at < pieces && !disk.damaged.includes(manifest); at += 1) {
          if (!disk.held.includes(manifest)) throw new SnapshotGoneError(manifest.index);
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

  #add(manifest: SnapshotManifest): void {
    const others = this.held.filter(({ index }) => index !== manifest.index);
    this.#disk.held = [...others, manifest].toSorted((left, right) => left.index - right.index);
    this.#disk.damaged = this.#disk.damaged.filter((other) => other !== manifest);
  }

  #write(change: () => void): Promise<void> {
    return writeDurably(this.#options.process, change);
  }
}
