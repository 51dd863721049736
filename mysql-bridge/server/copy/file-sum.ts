import { crc32 } from '../../../base/crc32.ts';
import { OperationalError } from '../../../base/errors.ts';
import { type DamagedPage, PageScanner } from '../../formats/innodb/page-check.ts';
import type { SnapshotFile } from './snapshot-manifest.ts';

/** A server's own files have a damaged page or lack a table, so their copy is refused. */
export class PageDamagedError extends OperationalError {
  override readonly name = 'PageDamagedError';
  readonly page: DamagedPage;

  constructor(page: DamagedPage) {
    super('MYSQL_PAGE_DAMAGED', damageText(page));
    this.page = page;
  }
}

function damageText({ file, page, lost }: DamagedPage): string {
  if (lost?.what === 'file') return `the table file ${file} is missing, or has lost its first page`;
  const detail = lost === undefined ? '' : ': it is in use, but has only zeros';
  return `page ${page} of ${file} is damaged${detail}`;
}

/** The length, the checksum and the first damaged InnoDB page of a file that streams by. */
export class FileSum {
  bytes = 0;
  crc32 = 0;
  damagedPage: DamagedPage | undefined;
  readonly pages: PageScanner;

  constructor(path: string) {
    this.pages = new PageScanner(path);
  }

  take(chunk: Uint8Array): void {
    this.crc32 = crc32(chunk, this.crc32);
    this.bytes += chunk.length;
    this.damagedPage ??= this.pages.take(chunk)[0];
  }

  matches(wanted: SnapshotFile): boolean {
    return this.bytes === wanted.bytes && this.crc32 === wanted.crc32;
  }
}
