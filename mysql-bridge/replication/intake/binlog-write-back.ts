import { basename, join } from 'node:path';
import { syncFile } from '../../../base/durable-files.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';

const unsyncedBytesMax = 2n * 1024n * 1024n;

/**
 * Syncs the primary's binlog in the background as it grows. MySQL syncs a binlog file when it
 * rotates, and all commits wait for that. Then little is left to write. Durability does not depend
 * on this, so a failure is left for MySQL to find.
 */
export class BinlogWriteBack {
  readonly #sync: (file: string) => Promise<void>;
  #synced: BinlogPosition | null = null;
  #isSyncing = false;

  constructor(sync: (file: string) => Promise<void>) {
    this.#sync = sync;
  }

  static inDirectory(dataDirectory: string): BinlogWriteBack {
    return new BinlogWriteBack((file) => syncFile(join(dataDirectory, basename(file))));
  }

  /** Called after an ack, so that the sync does not compete with the log's write of those bytes. */
  acked(position: BinlogPosition): void {
    const from = position.file === this.#synced?.file ? this.#synced.offset : 0n;
    if (this.#isSyncing || position.offset - from < unsyncedBytesMax) return;
    this.#synced = position;
    this.#isSyncing = true;
    const end = (): void => {
      this.#isSyncing = false;
    };
    this.#sync(position.file).then(end, end);
  }
}
