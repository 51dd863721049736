import { type FileHandle, open } from 'node:fs/promises';
import { relative, resolve } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import {
  isDamagedPage,
  isUnwritten,
  pageBytesMin,
  pageFormatOf,
} from '../../formats/innodb/innodb-page.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { PageDamagedError } from '../../server/copy/file-sum.ts';
import type { CompareAnswers, CompareRequest } from './compare-protocol.ts';
import type { SqlAsk } from './table-shape.ts';
import { isTablespaceOfSql } from './tablespace-ages.ts';

// InnoDB crashes on a page with a wrong checksum, and a comparison reads pages that no client may
// ever need. So the node of the primary first reads the table's files itself.

const chunkBytes = 1024 * 1024;
const chunksPerRequest = 64;
/** A request shows no progress, so on a slow disk it reads fewer chunks. */
const requestMs = 1000;
/** A page that InnoDB is writing looks damaged, so it must stay the same through these pauses. */
const rereadPausesMs = [100, 1000];

type FileResult =
  { readonly kind: 'end' } | { readonly kind: 'next' | 'damaged'; readonly page: number };

/** Answers the request `pages`. A table in a shared tablespace is not checked. */
export async function checkTablePages(
  ask: SqlAsk,
  { table, from }: CompareRequest<'pages'>['with'],
  clock: Clock,
): Promise<CompareAnswers['pages']> {
  const rows = await ask(`SELECT PATH AS path, @@datadir AS directory
    FROM information_schema.INNODB_TABLESPACES_BRIEF WHERE ${isTablespaceOfSql(table)} ORDER BY NAME`);
  const row = rows[from.file];
  if (row === undefined) return {};
  const directory = textOf(row, 'directory');
  const path = resolve(directory, textOf(row, 'path'));
  // A schema change may have replaced the file meanwhile.
  const result = await checkFilePages(path, from.page, clock).catch(endOnAssertion);
  if (result?.kind === 'next') return { next: { file: from.file, page: result.page } };
  if (result?.kind !== 'damaged')
    return from.file + 1 < rows.length ? { next: { file: from.file + 1, page: 0 } } : {};
  const page = { file: relative(directory, path), page: result.page };
  return { damage: new PageDamagedError(page).message };
}

async function checkFilePages(path: string, first: number, clock: Clock): Promise<FileResult> {
  await using file = await open(path, 'r');
  const chunk = Buffer.alloc(chunkBytes);
  await file.read(chunk, 0, pageBytesMin, 0);
  const format = pageFormatOf(chunk);
  if (format === null || isUnwritten(chunk.subarray(0, pageBytesMin))) return { kind: 'end' };
  let page = first;
  const endsMs = clock.monotonicMs() + requestMs;
  for (let count = 0; count < chunksPerRequest; count += 1) {
    const { bytesRead } = await file.read(chunk, 0, chunkBytes, page * format.bytes);
    for (let end = format.bytes; end <= bytesRead; end += format.bytes, page += 1) {
      const content = chunk.subarray(end - format.bytes, end);
      if (isDamagedPage(content, page, format) && (await staysSame(file, content, page, clock)))
        return { kind: 'damaged', page };
    }
    if (bytesRead < chunkBytes) return { kind: 'end' };
    if (clock.monotonicMs() > endsMs) break;
  }
  return { kind: 'next', page };
}

async function staysSame(
  file: FileHandle,
  content: Buffer,
  page: number,
  clock: Clock,
): Promise<boolean> {
  for (const ms of rereadPausesMs) {
    await clock.delay(ms);
    const { buffer } = await file.read(Buffer.alloc(content.length), {
      position: page * content.length,
    });
    if (!buffer.equals(content)) return false;
  }
  return true;
}
