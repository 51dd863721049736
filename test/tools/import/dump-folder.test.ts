import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterEach, expect, test } from 'vitest';
import { textOfBytes } from '../../../tools/import/core/dump-reader.ts';
import { openDumpFolder } from '../../../tools/import/dump-folder.ts';
import { readDump } from '../../../tools/import/dump-source.ts';

const recorded = fileURLToPath(new URL('testdata/mydumper', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'binraft-dump-folder-'));

afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function statementsOf(path: string): Promise<readonly string[]> {
  const statements: string[] = [];
  for await (const { parts } of readDump((await openDumpFolder(path)).read()))
    for (const part of parts)
      if (part.kind === 'statement') statements.push(textOfBytes(part.bytes));
  return statements;
}

test('each file is for its schema, and the body of a program is one statement', async () => {
  const statements = await statementsOf(recorded);
  expect(statements.slice(0, 2)).toEqual([
    expect.stringContaining('CREATE DATABASE `dumped`'),
    'USE `dumped`',
  ]);
  const bodies = statements.filter((one) => /\bBEGIN\b/.test(one));
  expect(bodies).toEqual([expect.stringMatching(/END$/), expect.stringMatching(/END$/)]);
});

test('packed files read as the same', async () => {
  cpSync(recorded, folder, { recursive: true });
  for (const [name, end, pack] of [
    ['dumped-schema-create.sql', '.gz', gzipSync],
    ['dumped-schema-post.sql', '.zst', zstdCompressSync],
  ] as const) {
    writeFileSync(join(folder, name + end), pack(readFileSync(join(folder, name))));
    rmSync(join(folder, name));
  }
  expect(await statementsOf(folder)).toEqual(await statementsOf(recorded));
});

test('a folder of something else is refused, and so is a file without its schema', async () => {
  cpSync(recorded, folder, { recursive: true });
  writeFileSync(join(folder, 'other.t.sql'), 'INSERT INTO t VALUES (1);\n');
  await expect(statementsOf(folder)).rejects.toThrow('other-schema-create.sql is missing');
  rmSync(join(folder, 'dumped-schema-create.sql'));
  await expect(openDumpFolder(folder)).rejects.toThrow('-schema-create.sql');
});
