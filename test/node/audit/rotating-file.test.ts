import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RotatingFile } from '../../../node/audit/rotating-file.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

function setUp(totalBytesMax = 8000) {
  const parent = temporaryDirectory();
  const directory = join(parent.path, 'audit');
  const path = join(directory, 'audit.log');
  const file = new RotatingFile(path, totalBytesMax);
  onTestFinished(() => file.close().finally(() => parent[Symbol.dispose]()));
  const append = (text: string) => file.append(Buffer.from(text));
  return {
    directory,
    path,
    file,
    append,
    read: (suffix = '') => readFileSync(path + suffix, 'utf8'),
  };
}

test('eight files keep the newest lines, whole and in order, within the limit', async () => {
  const { directory, append, read } = setUp();
  const lines = Array.from({ length: 400 }, (_, at) => `${at} ${'é'.repeat(at % 40)}\n`);
  await append(lines.slice(0, 200).join(''));
  for (const line of lines.slice(200)) await append(line);

  const files = ['.7', '.6', '.5', '.4', '.3', '.2', '.1', ''].map((suffix) => read(suffix));
  expect(readdirSync(directory)).toHaveLength(8);
  for (const text of files) expect(text).toMatch(/^\d+ .*\n$/s);
  const kept = files.join('');
  expect(`\n${lines.join('')}`.endsWith(`\n${kept}`)).toBe(true);
  expect(Buffer.byteLength(kept)).toBeLessThanOrEqual(8000);
  expect(Buffer.byteLength(kept)).toBeGreaterThan(6400);
});

test('a line that is longer than a file gets a file of its own', async () => {
  const { append, read } = setUp(80);
  await append('a\nlonger than ten bytes\nb\n');
  expect(['.2', '.1', ''].map((suffix) => read(suffix))).toEqual([
    'a\n',
    'longer than ten bytes\n',
    'b\n',
  ]);
});

test('others cannot read the file, and its group can if the directory allows it', async () => {
  const { directory, path, append } = setUp();
  await append('a\n');
  expect([directory, path].map((one) => statSync(one).mode & 0o777)).toEqual([0o700, 0o640]);
});

test.each<readonly [string, (path: string) => void]>([
  ['deleted', (path) => rmSync(path)],
  ['deleted with its directory', (path) => rmSync(join(path, '..'), { recursive: true })],
  ['moved away', (path) => renameSync(path, `${path}.moved`)],
  ['truncated', (path) => truncateSync(path)],
])('a file that was %s begins again', async (_how, disturb) => {
  const { path, file, append, read } = setUp();
  await append('a\n');
  disturb(path);
  await append('b\n');
  await file.sync();
  expect(read()).toBe('b\n');
});

test('a line that a crash has cut short does not spoil the next', async () => {
  const { directory, path, append, read } = setUp();
  mkdirSync(directory);
  appendFileSync(path, 'a\n{"cut');
  await append('b\n');
  expect(read()).toBe('a\n{"cut\nb\n');
});

test('a path that is not a regular file is neither written nor renamed', async () => {
  const { directory, path, append } = setUp();
  mkdirSync(path, { recursive: true });
  expect(await append('a\n')).toEqual({
    writtenBytes: 0,
    failure: new Error(`${path} is not a regular file`),
  });
  expect(readdirSync(directory)).toEqual(['audit.log']);
});
