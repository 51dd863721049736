import { crc32 } from '../../../base/crc32.ts';
import { OperationalError } from '../../../base/errors.ts';
import { type DamagedPage, PageScanner } from '../server/page-check.ts';
import type { SnapshotFile } from './snapshot-manifest.ts';

/** A server's own files have a damaged page, so their copy is refused. */
export class PageDamagedError extends OperationalError {
  override readonly name = 'PageDamagedError';
  readonly page: DamagedPage;

  constructor(page: DamagedPage) {
    super('MYSQL_PAGE_DAMAGED', `page ${page.page} of ${page.file} is damaged`);
    this.page = page;
  }
}

/** The length, the checksum and the first damaged InnoDB page of a file that streams by. */
export class FileSum {
  bytes = 0;
  crc32 = 0;
  damagedPage: DamagedPage | undefined;
  readonly #pages: PageScanner;

  constructor(path: string) {
    this.#pages = new PageScanner(path);
  }

  take(chunk: Uint8Array): void {
    this.crc32 = crc32(chunk, this.crc32);
    this.bytes += chunk.length;
    this.damagedPage ??= this.#pages.take(chunk)[0];
  }

  matches(wanted: SnapshotFile): boolean {
    return this.bytes === wanted.bytes && this.crc32 === wanted.crc32;
  }
}
