import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { after, type Clock } from '../../base/clock.ts';
import { changeInTurn, replaceFile } from '../../base/durable-files.ts';

/** The workers and the writer have this long to store the records of a part of the Raft log. */
export const positionLagMs = 3000;

/**
 * Keeps the index of the Raft log up to which all changes are in the audit log. The file exists
 * while the node runs, so the next start finds it only after a crash. A failed write leaves an
 * older index, which repeats records and loses none.
 */
export class FeedPosition {
  /** The index that a crashed process has left. */
  readonly left: number | undefined;
  readonly #path: string;
  readonly #clock: Clock;
  #latest: number | undefined;
  #cancelSave: (() => void) | null = null;

  constructor(path: string, clock: Clock) {
    this.#path = path;
    this.#clock = clock;
    this.left = readIndex(path);
    this.#latest = this.left;
  }

  /** The workers have been sent the statements up to this index. */
  advance(index: number): void {
    const isFirst = this.#latest === undefined;
    this.#latest = index;
    if (isFirst) this.#save(index);
    else if (this.#cancelSave === null) this.#saveLater(index);
  }

  /** With `keepsFile`, the next start reads the log again, as after a crash. Never rejects. */
  async close({ keepsFile }: { readonly keepsFile: boolean }): Promise<void> {
    this.#cancelSave?.();
    const remove = async (): Promise<void> => {
      if (!keepsFile) await rm(this.#path, { force: true });
    };
    await changeInTurn(this.#path, remove).catch(() => undefined);
  }

  #saveLater(index: number): void {
    this.#cancelSave = after(this.#clock, positionLagMs, () => {
      this.#cancelSave = null;
      this.#save(index);
      if (this.#latest !== undefined && this.#latest > index) this.#saveLater(this.#latest);
    });
  }

  #save(index: number): void {
    changeInTurn(this.#path, () => replaceFile(this.#path, `${index}\n`)).catch(() => undefined);
  }
}

function readIndex(path: string): number | undefined {
  try {
    const text = readFileSync(path, 'utf8');
    // With a damaged file, all of the log that is left is read again.
    return /^\d{1,15}\n$/.test(text) ? Number(text) : 0;
  } catch {
    return undefined;
  }
}
