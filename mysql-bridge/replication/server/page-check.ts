import type { PageFormat } from './innodb-page.ts';
import { isDamagedPage, isUnwritten, pageBytesMin, pageFormatOf } from './innodb-page.ts';

// Verifies the InnoDB pages of a clone. `CLONE` copies files without looking at their checksums.

/** Further files of the system tablespace have no header that gives their page size. */
const tablespacePath = /\.ib[du]$|^undo_\d+$|^ibdata1$/;

export interface DamagedPage {
  /** The path below the data directory. */
  readonly file: string;
  readonly page: number;
}

/** Checks one file of a clone while it streams by. A file that is not a tablespace passes. */
export class PageScanner {
  readonly #file: string;
  #isDone: boolean;
  #format: PageFormat | null = null;
  #nextPage = 0;
  /** The start of a page whose end has not arrived. */
  #partial = Buffer.alloc(0);

  constructor(file: string) {
    this.#file = file;
    this.#isDone = !tablespacePath.test(file);
  }

  /** Takes the next bytes of the file, and returns the damaged pages that end within them. */
  take(chunk: Uint8Array): readonly DamagedPage[] {
    if (this.#format === null || this.#partial.length === 0) return this.#scan(chunk);
    // Only the page that began in the previous chunk is copied.
    const missing = this.#format.bytes - this.#partial.length;
    return [...this.#scan(chunk.subarray(0, missing)), ...this.#scan(chunk.subarray(missing))];
  }

  #scan(chunk: Uint8Array): readonly DamagedPage[] {
    if (this.#isDone || chunk.length === 0) return [];
    let rest =
      this.#partial.length === 0
        ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
        : Buffer.concat([this.#partial, chunk]);
    if (this.#format === null && rest.length >= pageBytesMin) {
      if (isUnwritten(rest.subarray(0, pageBytesMin))) return this.#stop([]);
      this.#format = pageFormatOf(rest);
      if (this.#format === null) return this.#stop([{ file: this.#file, page: 0 }]);
    }
    const format = this.#format;
    const found: DamagedPage[] = [];
    while (format !== null && rest.length >= format.bytes) {
      if (isDamagedPage(rest.subarray(0, format.bytes), this.#nextPage, format))
        found.push({ file: this.#file, page: this.#nextPage });
      this.#nextPage += 1;
      rest = rest.subarray(format.bytes);
    }
    this.#partial = Buffer.from(rest);
    return found[0]?.page === 0 ? this.#stop(found.slice(0, 1)) : found;
  }

  /** Without an intact first page the page size is unknown, so no other page can be checked. */
  #stop(found: readonly DamagedPage[]): readonly DamagedPage[] {
    this.#isDone = true;
    return found;
  }
}
