import { readFile } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { replaceFile } from '../../base/durable-files.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { parseCursor } from '../../node/changes/cursor.ts';
import { ChangesError } from '../../node/changes/errors.ts';

const saveMs = 1000;

/** Keeps the cursor of `binraft changes` between runs. Rejects with CHANGES_BAD_REQUEST. */
export class CursorFile {
  readonly #path: string;
  readonly #clock: Clock;
  #saved = '';
  #savedMs = Number.NEGATIVE_INFINITY;

  constructor(path: string, clock: Clock) {
    this.#path = path;
    this.#clock = clock;
  }

  /** Empty if the file does not exist yet. */
  async read(): Promise<string> {
    try {
      const cursor = (await readFile(this.#path, 'utf8')).trim();
      parseCursor(cursor);
      return cursor;
    } catch (thrown) {
      if (codeOf(thrown) === 'ENOENT') return '';
      throw this.#failure('read', thrown);
    }
  }

  /** Each save syncs the disk, so most calls skip it. */
  async saveIfDue(cursor: string): Promise<void> {
    if (this.#clock.monotonicMs() - this.#savedMs >= saveMs) await this.save(cursor);
  }

  async save(cursor: string): Promise<void> {
    if (cursor === this.#saved) return;
    try {
      await replaceFile(this.#path, `${cursor}\n`);
    } catch (thrown) {
      throw this.#failure('write', thrown);
    }
    this.#saved = cursor;
    this.#savedMs = this.#clock.monotonicMs();
  }

  #failure(verb: string, cause: unknown): ChangesError {
    const message = `cannot ${verb} the cursor file ${this.#path}: ${messageOf(cause)}`;
    return new ChangesError('CHANGES_BAD_REQUEST', message, cause);
  }
}
