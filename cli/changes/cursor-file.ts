import { readFile } from 'node:fs/promises';
import { replaceFile } from '../../base/durable-files.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { parseCursor } from '../../node/changes/cursor.ts';
import { ChangesError } from '../../node/changes/errors.ts';

/** Keeps the cursor of `binraft changes` between runs. Rejects with CHANGES_BAD_REQUEST. */
export class CursorFile {
  readonly #path: string;
  #saved = '';

  constructor(path: string) {
    this.#path = path;
  }

  /** The cursor to start with: that of the file, unless `given` is ahead. Either may be empty. */
  async startFor(given: string): Promise<string> {
    const kept = await this.#read();
    if (kept === '' || given === '') return kept || given;
    return parseCursor(kept).isSubsetOf(parseCursor(given)) ? given : kept;
  }

  /** Empty if the file does not exist yet. */
  async #read(): Promise<string> {
    try {
      const cursor = (await readFile(this.#path, 'utf8')).trim();
      parseCursor(cursor);
      return cursor;
    } catch (thrown) {
      if (codeOf(thrown) === 'ENOENT') return '';
      throw this.#failure('read', thrown);
    }
  }

  async save(cursor: string): Promise<void> {
    if (cursor === this.#saved) return;
    try {
      await replaceFile(this.#path, `${cursor}\n`);
    } catch (thrown) {
      throw this.#failure('write', thrown);
    }
    this.#saved = cursor;
  }

  #failure(verb: string, cause: unknown): ChangesError {
    const message = `cannot ${verb} the cursor file ${this.#path}: ${messageOf(cause)}`;
    return new ChangesError('CHANGES_BAD_REQUEST', message, cause);
  }
}
