import type { SnapshotOrigin } from '../../../mysql-bridge/server/copy/install-snapshot.ts';
import type { SnapshotCopy } from '../../../mysql-bridge/server/copy/snapshot-files.ts';
import type {
  CopyTask,
  ServerFiles,
} from '../../../mysql-bridge/storage/snapshot/snapshot-storage.ts';
import { copyServer, pieces, writeDurably } from './sim-copy.ts';
import type { SimSnapshotStorageOptions } from './sim-snapshot-storage.ts';

const tableBytes = 2 ** 30;

/** Stands in for `ServerDirectory`. A simulated rebuild sets nothing aside. */
export class SimServerFiles implements ServerFiles {
  readonly setAside = null;
  readonly #options: SimSnapshotStorageOptions;
  #copy: SnapshotCopy | null = null;

  constructor(options: SimSnapshotStorageOptions) {
    this.#options = options;
  }

  get incoming(): SnapshotCopy | null {
    const { disk } = this.#options;
    const manifest = disk.incoming;
    if (manifest === null) return null;
    if (this.#copy?.manifest === manifest) return this.#copy;
    this.#copy = {
      manifest,
      movableFrom: 'incoming',
      // Only a rebuild reads it, and so uses it up.
      async *read() {
        disk.incoming = null;
        for (let at = 0; at < pieces; at += 1) yield await Promise.resolve(new Uint8Array(1));
      },
    };
    return this.#copy;
  }

  refresh(): Promise<void> {
    return Promise.resolve();
  }

  async receive(task: CopyTask): Promise<void> {
    const { disk, observer, process } = this.#options;
    const { manifest: found, clone } = await copyServer(task, this.#options);
    await writeDurably(process, () => {
      disk.incoming = found;
    });
    observer.cloned(found, clone);
  }

  deleteIncoming(): Promise<void> {
    return writeDurably(this.#options.process, () => {
      this.#options.disk.incoming = null;
    });
  }

  deleteSetAside(): Promise<void> {
    return Promise.resolve();
  }

  deleteData(): Promise<void> {
    const { mysqld, observer, process } = this.#options;
    return writeDurably(process, () => {
      observer.deleting(process.host.name);
      mysqld.wipe();
    });
  }

  origin(): Promise<SnapshotOrigin | null> {
    return Promise.resolve(this.#options.mysqld.origin);
  }

  rootPassword(): Promise<string> {
    return Promise.resolve('');
  }

  isPageDamaged(): Promise<boolean> {
    return Promise.resolve(this.#options.mysqld.flaws.isDamaged);
  }

  /** On other disks the tables count as empty, so that only the log makes a snapshot due. */
  tableBytes(): Promise<number> {
    const { disk, mysqld } = this.#options;
    return Promise.resolve(disk.isSmall && mysqld.program !== null ? tableBytes : 0);
  }

  clonedBytes(): Promise<number> {
    return this.tableBytes();
  }

  async freeBytes(): Promise<number> {
    const { isFull, isSmall } = this.#options.disk;
    if (isFull) return 0;
    return isSmall ? 1.5 * tableBytes - (await this.tableBytes()) : Number.MAX_SAFE_INTEGER;
  }
}
