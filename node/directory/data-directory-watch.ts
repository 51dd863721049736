import { stat } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { type ScheduledTask, schedule } from '../../base/scheduler.ts';
import { dataPath } from './layout.ts';

// Linux lets a process write to and sync a file that has been deleted. Without this watch, a node
// would go on voting and acknowledging with a log that disappears when its process ends.

/** Created once and never replaced while a node runs. A witness has no `mysql`. */
const watchedEntries = ['logDurableMark', 'logLock', 'mysql'] as const;

/** Reports DATA_MISSING when a running node's files are deleted, moved or replaced. */
export class DataDirectoryWatch implements Disposable {
  readonly #directory: string;
  /** Device and inode of each watched path, as first seen. */
  readonly #known = new Map<string, string>();
  #task: ScheduledTask | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Repeats `check` until the watch is disposed of, and passes its failures on. */
  start(clock: Clock, onMissing: (thrown: unknown) => void): void {
    const run = (): Promise<void> => this.check().catch(onMissing);
    this.#task = schedule({ clock }, 'dataDirectory', { run, startsNow: true });
  }

  /** Rejects with FatalError DATA_MISSING if a file that an earlier check has seen is gone. */
  async check(): Promise<void> {
    for (const entry of watchedEntries) await this.#checkPath(dataPath(this.#directory, entry));
  }

  async #checkPath(path: string): Promise<void> {
    const known = this.#known.get(path);
    const found = await stat(path, { bigint: true }).then(
      ({ dev, ino }) => `${dev}:${ino}`,
      // The log and the disk probe report a disk that fails.
      (thrown) => (['ENOENT', 'ENOTDIR'].includes(codeOf(thrown) ?? '') ? undefined : known),
    );
    if (known !== undefined && found !== known)
      throw new FatalError(
        'DATA_MISSING',
        `${path} was deleted, moved or replaced while the node was running, so the node no longer counts towards a majority. Empty its data directory (keep node.yaml) and start the node again: it copies the data from the other nodes`,
      );
    if (found !== undefined) this.#known.set(path, found);
  }

  [Symbol.dispose](): void {
    void this.#task?.stop();
  }
}
