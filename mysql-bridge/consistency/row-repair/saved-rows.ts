import { appendFile, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncDirectory } from '../../../base/durable-files.ts';

const head = `-- The rows that the last repair has deleted from this node's MySQL. Times are in UTC.
`;

/** The file with the rows that a repair deletes. It replaces that of the previous repair. */
export class SavedRows {
  readonly #path: string;
  readonly #unfinished: string;
  #writing: Promise<void> | null = null;
  #isClosed = false;

  constructor(path: string) {
    this.#path = path;
    this.#unfinished = `${path}.unfinished`;
  }

  add(statement: string): Promise<void> {
    return this.#write(() => appendFile(this.#unfinished, `${statement};\n`));
  }

  /** The file is durable under its name when this settles. */
  keep(): Promise<void> {
    return this.#write(async () => {
      await appendFile(this.#unfinished, '-- End.\n', { flush: true });
      await rename(this.#unfinished, this.#path);
      await syncDirectory(dirname(this.#path));
    });
  }

  /** Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing?.catch(() => undefined);
    await rm(this.#unfinished, { force: true }).catch(() => undefined);
  }

  #write(work: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return Promise.reject(new Error('the repair has ended'));
    this.#writing = (this.#writing ?? this.#create()).then(work);
    return this.#writing;
  }

  async #create(): Promise<void> {
    await rm(this.#unfinished, { force: true });
    await appendFile(this.#unfinished, head, { mode: 0o600 });
  }
}
