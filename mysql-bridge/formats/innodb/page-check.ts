import type { PageFormat } from './innodb-page.ts';
import { isBlank, isDamagedPage, isUnwritten, pageBytesMin, pageFormatOf } from './innodb-page.ts';
import { PageUse } from './page-use.ts';

// Verifies the InnoDB pages of a clone. `CLONE` copies files without looking at their checksums.

/** Further files of the system tablespace have no header that gives their page size. */
const tablespacePath = /\.ib[du]$|^undo_\d+$|^ibdata1$/;
/** These files exist from a server's first start on, so their first page has been written. */
const systemPaths: readonly string[] = ['ibdata1', 'mysql.ibd', 'undo_001', 'undo_002'];
/** More blank pages of one file are not listed. Only a hole of many gigabytes has as many. */
const blankPagesMax = 1_000_000;

export interface DamagedPage {
  /** The path below the data directory. */
  readonly file: string;
  readonly page: number;
  /** Absent for a wrong checksum. Otherwise the page or the file of this tablespace is lost. */
  readonly lost?: { readonly what: 'page' | 'file'; readonly space: number } | undefined;
}

/** The pages of one file that are in use, but have only zeros or lie beyond its end. */
export interface BlankPages {
  readonly file: string;
  readonly space: number;
  readonly extentPages: number;
  readonly pages: readonly number[];
}

/** Checks one file of a clone while it streams by. A file that is not a tablespace passes. */
export class PageScanner {
  readonly #file: string;
  #isDone: boolean;
  #format: PageFormat | null = null;
  #use: PageUse | null = null;
  readonly #blank: number[] = [];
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

  /** Call this at the end of an undamaged file. Null if it has no such pages. */
  blankPages(): BlankPages | null {
    const [file, use] = [this.#file, this.#use];
    const { extentPages = 0 } = this.#format ?? {};
    if (use === null)
      return this.#isDone && systemPaths.includes(file)
        ? { file, space: 0, extentPages, pages: [0] }
        : null;
    // The system tablespace may go on in another file.
    const pages = [...this.#blank, ...(file === 'ibdata1' ? [] : use.usedFrom(this.#nextPage))];
    return pages.length === 0 ? null : { file, space: use.space, extentPages, pages };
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
      const page = rest.subarray(0, format.bytes);
      if (this.#isDamaged(page, format)) found.push({ file: this.#file, page: this.#nextPage });
      else this.#trackUse(page, format);
      this.#nextPage += 1;
      rest = rest.subarray(format.bytes);
    }
    this.#partial = Buffer.from(rest);
    return found[0]?.page === 0 ? this.#stop(found.slice(0, 1)) : found;
  }

  #isDamaged(page: Buffer, format: PageFormat): boolean {
    const number = this.#nextPage;
    return !this.#use?.isDoublewrite(number) && isDamagedPage(page, number, format);
  }

  #trackUse(page: Buffer, format: PageFormat): void {
    const number = this.#nextPage;
    if (number === 0) this.#use = new PageUse(page, format);
    this.#use?.observe(page, number);
    if (isBlank(page) && this.#use?.isInUse(number) && this.#blank.length < blankPagesMax)
      this.#blank.push(number);
  }

  /** Without an intact first page the page size is unknown, so no other page can be checked. */
  #stop(found: readonly DamagedPage[]): readonly DamagedPage[] {
    this.#isDone = true;
    return found;
  }
}
