import { join } from 'node:path';
import type { BlankPages, DamagedPage } from '../../formats/innodb/page-check.ts';
import { firstPageOfByte, pagesPerByte } from '../../formats/innodb/page-use.ts';
import {
  type PageRecord,
  RedoScanner,
  redoHeaderBytes,
  redoPath,
} from '../../formats/innodb/redo-pages.ts';
import { type OnChunk, readFrom } from '../../server/copy/snapshot-files.ts';
import type { SnapshotFile } from '../../server/copy/snapshot-manifest.ts';

/**
 * Returns a page that is in use, but that the copy has nowhere. Under load, a healthy clone has
 * blank pages too: new ones that InnoDB had yet to write. But its redo log allocates those.
 */
export async function findLostPage(
  blanks: readonly BlankPages[],
  copy: { readonly directory: string; readonly files: readonly SnapshotFile[] },
  onChunk: OnChunk,
): Promise<DamagedPage | null> {
  if (blanks.length === 0) return null;
  const spaces = new Map(blanks.map((blank) => [blank.space, new UnexplainedPages(blank)]));
  const scanner = new RedoScanner();
  for await (const chunk of readRedoLog(copy.directory, copy.files)) {
    for (const record of scanner.take(chunk)) spaces.get(record.space)?.take(record);
    if (scanner.isEncrypted) return null;
    await onChunk(chunk.length, false);
  }
  for (const record of scanner.finish()) spaces.get(record.space)?.take(record);
  for (const { file, space } of blanks) {
    const page = spaces.get(space)?.first;
    if (page !== undefined) return { file, page, lost: { what: 'page', space } };
  }
  return null;
}

/** The blank pages of one tablespace that the redo log has not shown to be new. */
class UnexplainedPages {
  readonly #extentPages: number;
  readonly #pages: Set<number>;
  /**
   * The build of an index logs only that it allocates a page, and that record names a group of
   * four. So for each group, this counts the changes of its bitmap that created no page.
   */
  readonly #otherChanges: Map<number, number>;

  constructor({ extentPages, pages }: BlankPages) {
    this.#extentPages = extentPages;
    this.#pages = new Set(pages);
    this.#otherChanges = new Map(pages.map((page) => [groupOf(page), 0]));
  }

  get first(): number | undefined {
    return this.#pages.values().find((page) => this.#otherChanges.get(groupOf(page)) === 0);
  }

  take({ page, bitmapOffset }: PageRecord): void {
    if (bitmapOffset === null) {
      this.#pages.delete(page);
      this.#count(groupOf(page), -1);
    } else {
      const group = firstPageOfByte(page, bitmapOffset, this.#extentPages);
      if (group !== null) this.#count(group, 1);
    }
  }

  /** The log may begin between the allocation of a page and its creation. */
  #count(group: number, change: number): void {
    const count = this.#otherChanges.get(group);
    if (count !== undefined) this.#otherChanges.set(group, Math.max(0, count + change));
  }
}

function groupOf(page: number): number {
  return page - (page % pagesPerByte);
}

async function* readRedoLog(
  directory: string,
  files: readonly SnapshotFile[],
): AsyncGenerator<Uint8Array> {
  const paths = files
    .map(({ path }) => path)
    .filter((path) => redoPath.test(path))
    .toSorted((left, right) => left.localeCompare(right, 'en', { numeric: true }));
  for (const path of paths) yield* readFrom(join(directory, path), redoHeaderBytes);
}
