import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import { afterEach, beforeEach, expect, type TestContext, test } from 'vitest';
import { fromUtf8 } from '../../../base/bytes.ts';
import { openInputs } from '../../../cli/import/input/open-inputs.ts';
import { readFiles } from '../../../cli/import/input/read-statements.ts';

const testdata = (name: string): string =>
  fileURLToPath(new URL(`testdata/${name}`, import.meta.url));
const recorded = testdata('mydumper');
const directory = mkdtempSync(join(tmpdir(), 'binraft-import-input-'));

beforeEach(() => void mkdirSync(directory, { recursive: true }));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

async function statementsOf(...paths: readonly string[]): Promise<readonly string[]> {
  await using resources = new AsyncDisposableStack();
  const statements: string[] = [];
  for await (const { parts } of readFiles((await openInputs(paths, resources)).files, null))
    for (const part of parts)
      if (part.kind === 'statement') statements.push(fromUtf8(part.sql.bytes));
  return statements;
}

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

const expected = ['CREATE TABLE größe (a TEXT)', "INSERT INTO größe VALUES ('🐬\nb')"];
const halves = expected.map((statement) => `${statement};\n`);
const text = halves.join('');
const utf16 = (content: string): Buffer => Buffer.from(content, 'utf16le');
const inHalves = (compress: (half: string) => Buffer): Buffer =>
  Buffer.concat(halves.map(compress));
const by = (program: string) => (input: string) => execFileSync(program, ['-c'], { input });
const withChecksum = { params: { [constants.ZSTD_c_checksumFlag]: 1 } };
const skippableFrame = Buffer.from('502a4d180100000007', 'hex');

/** What a file has, its content, and the program without which it cannot be read. */
type Sample = readonly [what: string, content: () => Buffer, program?: string];

function skipWithout(program: string | undefined, skip: TestContext['skip']): void {
  if (program !== undefined && spawnSync(program, ['--help']).error !== undefined)
    skip(`${program} is not installed`);
}

const compressed: readonly Sample[] = [
  ['two gzip members', () => inHalves((half) => gzipSync(half))],
  ['two zstd frames', () => inHalves((half) => zstdCompressSync(half, withChecksum))],
  [
    'skippable zstd frames',
    () => inHalves((half) => Buffer.concat([skippableFrame, zstdCompressSync(half)])),
  ],
  ['two xz streams', () => inHalves(by('xz')), 'xz'],
  ['two bzip2 streams', () => inHalves(by('bzip2')), 'bzip2'],
  // It has the two statements as 2.sql and 10.sql, and a README.
  ['a zip archive', () => readFileSync(testdata('two-files.zip'))],
];

test.for<Sample>([
  ...compressed,
  ['a byte-order mark', () => Buffer.from(`\uFEFF${text}`)],
  ['Windows line ends', () => Buffer.from(text.replaceAll('\n', '\r\n'))],
  ['UTF-16LE', () => utf16(`\uFEFF${text.replaceAll('\n', '\r\n')}`)],
  ['UTF-16BE', () => utf16(`\uFEFF${text}`).swap16()],
  ['UTF-16 without a byte-order mark', () => utf16(text)],
  ['UTF-16 that was compressed twice', () => gzipSync(gzipSync(utf16(text)))],
])('a file with %s is recognised by its content', async ([, content, program], { skip }) => {
  skipWithout(program, skip);
  expect(await statementsOf(write('dump.dat', content()))).toEqual(expected);
});

test.for(compressed)(
  'a file with %s is refused if its end is missing',
  async ([, content, program], { skip }) => {
    skipWithout(program, skip);
    const path = write('dump.dat', content().subarray(0, -3));
    await expect(statementsOf(path)).rejects.toThrow(/^cannot read .*dump\.dat/);
  },
);

test('a zstd frame of many blocks is read whole', async () => {
  const long = `DO '${'a'.repeat(400_000)}${Array.from({ length: 90_000 }, (_, n) => n * 7919)}'`;
  expect(await statementsOf(write('a.zst', zstdCompressSync(`${long};`)))).toEqual([long]);
});

test.each([
  [Buffer.from('\u001b[2J\u0001\u0002'), 'binary data'],
  [gzipSync(`${'a.sql'.padEnd(257, '\0')}ustar`), 'a tar archive'],
  [Buffer.from('--\n-- PostgreSQL database dump\n'), 'PostgreSQL'],
  [Buffer.from('-- a\rDO 1;\r'), 'CR alone'],
  [utf16("SET NAMES latin1; DO 'ü';"), 'selects the character set latin1'],
])('what is not SQL text is refused with its cause: %#', async (content, cause) => {
  await expect(statementsOf(write('dump.sql', content))).rejects.toThrow(cause);
});

test('files run in the given order, and those of a directory in the order of their numbers', async () => {
  const [ten, two] = [write('10.sql', 'DO 10'), write('2.sql.gz', gzipSync('DELIMITER $\nDO 2$'))];
  write('README', 'not SQL');
  expect(await statementsOf(ten, two)).toEqual(['DO 10', 'DO 2']);
  expect(await statementsOf(directory)).toEqual(['DO 2', 'DO 10']);
  write('10.txt', '1\ta\n');
  await expect(statementsOf(directory)).rejects.toThrow('mysqldump --tab');
});

test('the command source includes a file, but not without end', async () => {
  write('rows.dump', 'DO 2;');
  const main = write('main.sql', 'DO 1;\nsource rows.dump ;\nDO 3;');
  expect(await statementsOf(main)).toEqual(['DO 1', 'DO 2', 'DO 3']);
  write('rows.dump', '\\. main.sql');
  await expect(statementsOf(main)).rejects.toThrow('again and again');
});

test("each of mydumper's files is for its schema, and a program is one statement", async () => {
  const statements = await statementsOf(recorded);
  expect(statements.slice(0, 2)).toEqual([
    expect.stringContaining('CREATE DATABASE `dumped`'),
    'USE `dumped`',
  ]);
  const bodies = statements.filter((one) => /\bBEGIN\b/.test(one));
  expect(bodies).toEqual([expect.stringMatching(/END$/), expect.stringMatching(/END$/)]);
});

test("mydumper's files may be compressed", async () => {
  cpSync(recorded, directory, { recursive: true });
  for (const [name, end, compress] of [
    ['dumped-schema-create.sql', '.gz', gzipSync],
    ['dumped-schema-post.sql', '.zst', zstdCompressSync],
  ] as const) {
    write(name + end, compress(readFileSync(join(directory, name))));
    rmSync(join(directory, name));
  }
  expect(await statementsOf(directory)).toEqual(await statementsOf(recorded));
});

test.each([
  ['other.t.sql', 'INSERT INTO t VALUES (1);\n', 'other-schema-create.sql is missing'],
  ['dumped-schema-create.sql', null, 'dumped-schema-create.sql is missing'],
  ['metadata.partial', '', 'did not finish'],
  ['metadata', 'Started dump at: 2026-12-21 16:38:43\n', 'did not finish'],
  ['metadata', null, 'did not finish'],
])('a mydumper directory with %s as %j is refused', async (name, content, cause) => {
  cpSync(recorded, directory, { recursive: true });
  if (content === null) rmSync(join(directory, name));
  else write(name, content);
  await expect(statementsOf(directory)).rejects.toThrow(cause);
});
