import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SystemClock } from '../../../../base/clock.ts';
import { crc32 } from '../../../../base/crc32.ts';
import { silentLogger } from '../../../../base/logger.ts';
import { syncAndVerifyFiles } from '../../../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { SnapshotDirectory } from '../../../../mysql-bridge/storage/snapshot/snapshot-directory.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { madeSnapshot } from './made-snapshot.ts';

const clock = new SystemClock();
const request = { signal: new AbortController().signal, onChunk: () => undefined };
const contents = { ibdata1: 'abc', 'mysql.ibd': 'defgh' };

function manifestOf(index: number): SnapshotManifest {
  return madeSnapshot(contents, { index }).manifest;
}

function take(directory: SnapshotDirectory, index: number): Promise<void> {
  return directory.fetch(madeSnapshot(contents, { index }), request);
}

async function reopened(directory: string): Promise<SnapshotDirectory> {
  const snapshots = await SnapshotDirectory.open({
    directory,
    serverDirectory: join(directory, 'mysql'),
    logDirectory: directory,
    logStartsPath: join(directory, 'log-start.json'),
    mebibytesPerSecond: 100,
    clock,
    logger: silentLogger,
  });
  await snapshots.sweep();
  return snapshots;
}

/** A directory in which a fetch of snapshot 7 ended after five bytes. */
async function interrupted(directory: string): Promise<SnapshotDirectory> {
  let left = 5;
  const onChunk = (): void => {
    left -= 1;
    if (left === 0) throw new Error('cut');
  };
  await expect(
    (await reopened(directory)).fetch(madeSnapshot(contents), { ...request, onChunk }),
  ).rejects.toThrow('cut');
  return await reopened(directory);
}

test('a fetch resumes after a restart at the byte where it stopped', async () => {
  using temporary = temporaryDirectory();
  const directory = await interrupted(temporary.path);
  expect(directory).toMatchObject({ held: [], partial: manifestOf(7) });
  const copy = madeSnapshot(contents);

  await directory.fetch(copy, request);

  expect(copy.reads).toEqual([[1, 2]]);
  expect(readFileSync(join(temporary.path, '7', 'data', 'mysql.ibd'), 'utf8')).toBe('defgh');
  expect(directory).toMatchObject({ held: [manifestOf(7)], partial: null });
});

test('a file that a loss of power has spoilt is fetched again, and nothing else', async () => {
  using temporary = temporaryDirectory();
  const directory = await interrupted(temporary.path);
  writeFileSync(join(temporary.path, 'fetching', 'data', 'ibdata1'), '\0\0\0');
  const copy = madeSnapshot(contents);

  await directory.fetch(copy, request);

  expect(copy.reads).toEqual([
    [0, 0],
    [1, 2],
  ]);
});

test('a snapshot of another node at the same index is fetched from its start', async () => {
  using temporary = temporaryDirectory();
  const directory = await interrupted(temporary.path);
  const copy = madeSnapshot(contents, { takenBy: 'n3' });

  await directory.fetch(copy, request);

  expect(copy.reads).toEqual([
    [0, 0],
    [1, 0],
  ]);
});

test('snapshots that somebody has removed are no longer held', async () => {
  using temporary = temporaryDirectory();
  const directory = join(temporary.path, 'snapshots');
  const snapshots = await reopened(directory);
  await take(snapshots, 7);

  rmSync(directory, { recursive: true });
  await snapshots.refresh();

  expect(snapshots.held).toEqual([]);
});

test('finished snapshots are found again, oldest first, with the same manifests', async () => {
  using temporary = temporaryDirectory();
  const directory = join(temporary.path, 'snapshots');
  const snapshots = await reopened(directory);
  expect(snapshots.held).toEqual([]);
  await take(snapshots, 90);
  await take(snapshots, 1000);

  expect((await reopened(directory)).held).toEqual([manifestOf(90), manifestOf(1000)]);
});

test('what a crash left unfinished is removed at the next start, and before the next copy', async () => {
  using temporary = temporaryDirectory();
  const directory = temporary.path;
  const snapshots = await reopened(directory);
  await take(snapshots, 7);
  mkdirSync(join(directory, 'copying'));

  expect((await reopened(directory)).held).toEqual([manifestOf(7)]);
  expect(readdirSync(directory)).toEqual(['7']);
  mkdirSync(join(directory, 'fetching', 'data'), { recursive: true });
  await take(snapshots, 9);
  expect(readdirSync(directory).toSorted()).toEqual(['7', '9']);
});

test('only the snapshots to keep stay, and unreadable ones are removed', async () => {
  using temporary = temporaryDirectory();
  const directory = temporary.path;
  const snapshots = await reopened(directory);
  await take(snapshots, 1);
  await take(snapshots, 2);
  mkdirSync(join(directory, '3'));
  writeFileSync(join(directory, '3', 'snapshot.json'), '{"version":1');
  const again = await reopened(directory);
  expect(again.held.map(({ index }) => index)).toEqual([1, 2]);
  expect(readdirSync(directory)).toContain('3');

  await again.keep([2]);

  expect(again.held).toEqual([manifestOf(2)]);
  expect(readdirSync(directory)).toEqual(['2']);
});

test('files are listed with size and checksum, and so are empty directories', async () => {
  using temporary = temporaryDirectory();
  const directory = temporary.path;
  const large = new Uint8Array(300_000).fill(7);
  mkdirSync(join(directory, 'shop'));
  mkdirSync(join(directory, 'mysql'));
  writeFileSync(join(directory, 'shop', 'a.sdi'), large);
  writeFileSync(join(directory, 'ibdata1'), '');

  const files = await syncAndVerifyFiles(directory, () => undefined);

  expect(files).toEqual([
    { path: 'ibdata1', bytes: 0, crc32: 0 },
    { path: 'mysql/', bytes: 0, crc32: 0 },
    { path: 'shop/', bytes: 0, crc32: 0 },
    { path: 'shop/a.sdi', bytes: 300_000, crc32: crc32(large) },
  ]);
});

test('the checksum of a file covers each of its many reads once, and in order', async () => {
  using temporary = temporaryDirectory();
  const bytes = new Uint8Array(Uint32Array.from({ length: 400_001 }, (_, at) => at).buffer);
  writeFileSync(join(temporary.path, 'a.sdi'), bytes);

  const files = await syncAndVerifyFiles(temporary.path, () => undefined);

  expect(files).toEqual([{ path: 'a.sdi', bytes: bytes.length, crc32: crc32(bytes) }]);
});
