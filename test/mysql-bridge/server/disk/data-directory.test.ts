import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  dataDirectoryOf,
  markComplete,
  moveDataDirectoryAside,
  rebuildFaultOf,
} from '../../../../mysql-bridge/server/disk/data-directory.ts';
import {
  readRebuildTarget,
  writeRebuildTarget,
} from '../../../../mysql-bridge/server/disk/rebuild-target.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

/** Creates a data directory with a file that identifies it. */
function makeData(directory: string, content: string): string {
  const data = dataDirectoryOf(directory);
  mkdirSync(data);
  writeFileSync(join(data, 'content'), content);
  return data;
}

function keptIn(directory: string): string {
  return readFileSync(join(directory, 'data.previous', 'content'), 'utf8');
}

test('only one old data directory is kept: the newest that was ever complete', async () => {
  using directory = temporaryDirectory();
  const { path } = directory;

  makeData(path, 'first');
  await moveDataDirectoryAside(path);
  makeData(path, 'a replay that did not come so far');
  await moveDataDirectoryAside(path);
  const afterWorse = keptIn(path);
  await markComplete(makeData(path, 'complete again'));
  await moveDataDirectoryAside(path);
  const afterBetter = keptIn(path);
  await moveDataDirectoryAside(path);

  expect([afterWorse, afterBetter, keptIn(path)]).toEqual([
    'first',
    'complete again',
    'complete again',
  ]);
  expect(existsSync(dataDirectoryOf(path))).toBe(false);
  expect(existsSync(join(path, 'data.discarded'))).toBe(false);
});

test('a rebuild needs as much free space as the old data, and a shortage names both sizes', async () => {
  using directory = temporaryDirectory();
  const data = makeData(directory.path, 'small');

  expect(await rebuildFaultOf(directory.path)).toBeNull();
  expect(await rebuildFaultOf(directory.path, { bytesOf: () => Promise.resolve(2 ** 60) })).toMatch(
    new RegExp(`^${directory.path} has \\d+ MiB free, and .* takes 1099511627776 MiB`),
  );
  expect(existsSync(data)).toBe(true);
});

test('the target of a rebuild is remembered, and a damaged file is distinguished from a missing one', async () => {
  using directory = temporaryDirectory();
  const target = { gtids: '7f17557e-fb0b-11f1-b4a4-e1a182a9c8ee:1-5', atMs: 1_000_000_000_000 };

  const before = await readRebuildTarget(directory.path);
  await writeRebuildTarget(directory.path, { ...target, gtids: '' });
  await writeRebuildTarget(directory.path, target);
  const after = await readRebuildTarget(directory.path);
  writeFileSync(join(directory.path, 'replayed.json'), '{"version":1}\n5\n');

  expect([before, after]).toEqual([null, target]);
  await expect(readRebuildTarget(directory.path)).rejects.toThrow(/replayed\.json cannot be read/);
});
