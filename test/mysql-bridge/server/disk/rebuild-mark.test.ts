import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  markedForRebuildError,
  readRebuildMark,
  writeRebuildMark,
} from '../../../../mysql-bridge/server/disk/rebuild-mark.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const mark = {
  reason: 'the server handed out u:1, which is in the log: its GTIDs were reset',
  gtids: '83e5dba5-e55d-11f1-b697-02fc00000001:1',
  atMs: 1_700_000_000_123,
};
const markName = 'binraft-condemned.json';

test('a rebuild mark round-trips, is readable only by its owner, and leaves no other file', async () => {
  using directory = temporaryDirectory();
  const before = await readRebuildMark(directory.path);

  await writeRebuildMark(directory.path, mark);

  expect(before).toBeNull();
  expect(await readRebuildMark(directory.path)).toEqual(mark);
  expect(await readdir(directory.path)).toEqual([markName]);
  expect((await stat(join(directory.path, markName))).mode & 0o777).toBe(0o600);
});

test('the mark moves with the data, and a new data directory has none (G2)', async () => {
  using directory = temporaryDirectory();
  const data = join(directory.path, 'data');
  await mkdir(data);
  await writeRebuildMark(data, mark);

  await rename(data, join(directory.path, 'data.previous'));
  await mkdir(data);

  expect(await readRebuildMark(data)).toBeNull();
  expect(await readRebuildMark(join(directory.path, 'data.previous'))).toEqual(mark);
});

test('a missing data directory needs no mark, and an unwritable one is an error', async () => {
  using directory = temporaryDirectory();
  const file = join(directory.path, 'file');
  await writeFile(file, '');

  await writeRebuildMark(join(directory.path, 'data'), mark);

  expect(await readdir(directory.path)).toEqual(['file']);
  await expect(writeRebuildMark(file, mark)).rejects.toMatchObject({ code: 'ENOTDIR' });
});

test('a truncated, corrupted or unfinished mark still counts', async () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, markName);
  await writeRebuildMark(directory.path, mark);
  const whole = await readFile(path);
  const unread = { reason: expect.stringContaining('still marks the data for rebuild'), gtids: '' };

  for (let length = 0; length < whole.length - 1; length += 7) {
    await writeFile(path, whole.subarray(0, length));
    expect(await readRebuildMark(directory.path)).toMatchObject(unread);
  }
  await writeFile(
    path,
    Uint8Array.from(whole, (byte, at) => (at === 30 ? byte ^ 1 : byte)),
  );
  expect(await readRebuildMark(directory.path)).toMatchObject(unread);
  await rm(path);
  await writeFile(`${path}.unfinished`, whole.subarray(0, 10));
  expect(await readRebuildMark(directory.path)).toMatchObject(unread);
});

test.each(['a folder', 'too large', 'of another version'])(
  'a mark that is %s still counts',
  async (what) => {
    using directory = temporaryDirectory();
    const path = join(directory.path, markName);
    if (what === 'a folder') await mkdir(path);
    else if (what === 'too large') await writeFile(path, new Uint8Array(2 * 1024 * 1024));
    else await writeFile(path, '{"version":2}\n2596996162\n');

    expect(await readRebuildMark(directory.path)).toMatchObject({
      reason: expect.stringContaining('still marks the data for rebuild'),
    });
  },
);

test('a new mark replaces a half-written one', async () => {
  using directory = temporaryDirectory();
  await writeFile(join(directory.path, `${markName}.unfinished`), 'half');

  await writeRebuildMark(directory.path, mark);
  await writeRebuildMark(directory.path, { ...mark, reason: 'x'.repeat(100_000) });

  const found = await readRebuildMark(directory.path);
  expect(found?.reason).toHaveLength(64 * 1024);
  expect(await readdir(directory.path)).toEqual([markName]);
});

test('a refused start says since when, why, and what must happen', () => {
  expect(markedForRebuildError(mark).message).toBe(
    `the server was marked for rebuild at 2023-11-14T22:13:20.123Z: ${mark.reason} (${mark.gtids}); it must be rebuilt`,
  );
});
