import { open } from 'node:fs/promises';
import { codeOf } from '../../../base/errors.ts';
import {
  isBlank,
  isDamagedPage,
  pageBytesMin,
  pageFormatOf,
} from '../../formats/innodb/innodb-page.ts';
import type { DamagedPage } from '../../formats/innodb/page-check.ts';
import { PageUse, spaceIdOf } from '../../formats/innodb/page-use.ts';

// Reads single pages of InnoDB files. What a file lacks, or a file that is gone, reads as zeros.

/** The id of the tablespace in this file; null if the file or its first page is missing. */
export async function readSpaceId(path: string): Promise<number | null> {
  const start = await readPage(path, 0, pageBytesMin);
  return isBlank(start) ? null : spaceIdOf(start);
}

/** Whether a server's own file at `path` has the damage that was found in its copy. */
export async function hasDamage(path: string, { page, lost }: DamagedPage): Promise<boolean> {
  if (lost?.what === 'file') return (await readSpaceId(path)) !== lost.space;
  const start = await readPage(path, 0, pageBytesMin);
  const format = pageFormatOf(start);
  if (format === null) return true;
  const content = await readPage(path, page, format.bytes);
  if (lost === undefined) return isDamagedPage(content, page, format);
  if (page === 0) return isBlank(start);
  const use = new PageUse(start, format);
  const descriptors = use.descriptorPageOf(page);
  use.observe(await readPage(path, descriptors, format.bytes), descriptors);
  return use.space === lost.space && isBlank(content) && use.isInUse(page);
}

async function readPage(path: string, number: number, bytes: number): Promise<Buffer> {
  const page = Buffer.alloc(bytes);
  try {
    await using file = await open(path, 'r');
    await file.read(page, 0, bytes, number * bytes);
  } catch (thrown) {
    if (codeOf(thrown) !== 'ENOENT') throw thrown;
  }
  return page;
}
