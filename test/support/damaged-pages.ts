import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { type DamagedPage, PageScanner } from '../../mysql-bridge/formats/innodb/page-check.ts';

/** No server may be writing in `directory`, because a half-written page looks damaged. */
export async function findDamagedPages(directory: string, options: { signal: AbortSignal }) {
  const files = (await readdir(directory, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => relative(directory, join(entry.parentPath, entry.name)))
    .filter((file) => /\.ib[du]$|undo_\d+$|ibdata/.test(file));
  const found: DamagedPage[] = [];
  for (const file of files.toSorted()) {
    const scanner = new PageScanner(file);
    for await (const piece of createReadStream(join(directory, file), options))
      found.push(...scanner.take(piece));
  }
  return found;
}
