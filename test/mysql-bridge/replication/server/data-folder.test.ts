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

/** A data folder that says which one it is. */
function makeData(directory: string, content: string): string {
  const data = dataDirectoryOf(directory);
  mkdirSync(data);
  writeFileSync(join(data, 'content'), content);
  return data;
}

function keptIn(directory: string): string {
  return readFileSync(join(directory, 'data.previous', 'content'), 'utf8');
}

test('of all that is moved aside the newest that was ever complete is kept, and one copy at most', async () => {
  using folder = temporaryFolder();
  const { path } = folder;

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

test('there is room for a server as large as the old one, or both sizes are named', async () => {
  using folder = temporaryFolder();
  const data = makeData(folder.path, 'small');

  expect(await rebuildFaultOf(folder.path)).toBeNull();
  expect(await rebuildFaultOf(folder.path, { bytesOf: () => Promise.resolve(2 ** 60) })).toMatch(
    new RegExp(`^${folder.path} has \\d+ MiB free, and .* takes 1099511627776 MiB`),
  );
  expect(existsSync(data)).toBe(true);
});

test('what a server was built from is remembered, and a damaged note is told from none', async () => {
  using folder = temporaryFolder();
  const note = { gtids: '7f17557e-fb0b-11f1-b4a4-e1a182a9c8ee:1-5', atMs: 1_000_000_000_000 };

  const before = await readReplayNote(folder.path);
  await writeReplayNote(folder.path, { ...note, gtids: '' });
  await writeReplayNote(folder.path, note);
  const after = await readReplayNote(folder.path);
  writeFileSync(join(folder.path, 'replayed.json'), '{"version":1}\n5\n');

  expect([before, after]).toEqual([null, note]);
  await expect(readReplayNote(folder.path)).rejects.toThrow(/replayed\.json cannot be read/);
});
