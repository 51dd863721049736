import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  dataDirectoryOf,
  markComplete,
  moveDataFolderAside,
  rebuildFaultOf,
} from '../../../../mysql-bridge/replication/server/data-folder.ts';
import {
  readReplayNote,
  writeReplayNote,
} from '../../../../mysql-bridge/replication/server/replay-note.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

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
  using directory = temporaryFolder();
  const { path } = directory;

  makeData(path, 'first');
  await moveDataFolderAside(path);
  makeData(path, 'a replay that did not come so far');
  await moveDataFolderAside(path);
  const afterWorse = keptIn(path);
  await markComplete(makeData(path, 'complete again'));
  await moveDataFolderAside(path);
  const afterBetter = keptIn(path);
  await moveDataFolderAside(path);

  expect([afterWorse, afterBetter, keptIn(path)]).toEqual([
    'first',
    'complete again',
    'complete again',
  ]);
  expect(existsSync(dataDirectoryOf(path))).toBe(false);
  expect(existsSync(join(path, 'data.discarded'))).toBe(false);
});

test('a rebuild needs as much free space as the old data, and a shortage names both sizes', async () => {
  using directory = temporaryFolder();
  const data = makeData(directory.path, 'small');

  expect(await rebuildFaultOf(directory.path)).toBeNull();
  expect(await rebuildFaultOf(directory.path, { bytesOf: () => Promise.resolve(2 ** 60) })).toMatch(
    new RegExp(`^${directory.path} has \\d+ MiB free, and .* takes 1099511627776 MiB`),
  );
  expect(existsSync(data)).toBe(true);
});

test('the target of a rebuild is remembered, and a damaged file is distinguished from a missing one', async () => {
  using directory = temporaryFolder();
  const note = { gtids: '7f17557e-fb0b-11f1-b4a4-e1a182a9c8ee:1-5', atMs: 1_000_000_000_000 };

  const before = await readReplayNote(directory.path);
  await writeReplayNote(directory.path, { ...note, gtids: '' });
  await writeReplayNote(directory.path, note);
  const after = await readReplayNote(directory.path);
  writeFileSync(join(directory.path, 'replayed.json'), '{"version":1}\n5\n');

  expect([before, after]).toEqual([null, note]);
  await expect(readReplayNote(directory.path)).rejects.toThrow(/replayed\.json cannot be read/);
});
