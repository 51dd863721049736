import { closeSync, copyFileSync, openSync, rmSync, statSync, truncateSync } from 'node:fs';
import type { Clock } from '../../base/clock.ts';

const bytesMax = 64 * 1024 * 1024;
const trimEveryMs = 10_000;

/**
 * Rotates the log file of a node process. The node writes to the file directly, because a pipe
 * would block it whenever its parent is paused. So a file that is too large is copied to `.1` and
 * truncated in place. Lines written between these two steps are lost, and the file may exceed its
 * maximum by ten seconds of output.
 */
export class NodeLog {
  readonly #path: string;
  readonly #bytesMax: number;
  readonly #stopTrimming: () => void;

  constructor(path: string, clock: Clock, options: { readonly bytesMax?: number } = {}) {
    this.#path = path;
    this.#bytesMax = options.bytesMax ?? bytesMax;
    this.#stopTrimming = clock.every(trimEveryMs, () => this.#trim());
  }

  /** Calls `use` with the file opened in append mode, which truncation in place requires. */
  lend<Result>(use: (file: number) => Result): Result {
    const file = openSync(this.#path, 'a', 0o600);
    try {
      return use(file);
    } finally {
      closeSync(file);
    }
  }

  close(): void {
    this.#stopTrimming();
  }

  #trim(): void {
    try {
      const size = statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0;
      if (size <= this.#bytesMax) return;
      this.#keepCopy();
      truncateSync(this.#path, 0);
    } catch {
      // Missing permissions or a deleted directory must not end the cluster. The next round
      // retries.
    }
  }

  #keepCopy(): void {
    const older = `${this.#path}.1`;
    try {
      copyFileSync(this.#path, older);
    } catch {
      // The disk is full, and a partial copy would only take more space.
      rmSync(older, { force: true });
    }
  }
}
