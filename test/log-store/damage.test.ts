import { readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openLevelLogStore } from '../../log-store/index.ts';
import { identityKey } from '../../log-store/keys.ts';
import { overwrite, segmentPath } from './segment-site.ts';
import {
  batch,
  entries,
  filesOf,
  hardState,
  levelOptions,
  readAll,
  rejection,
  temporaryDirectory,
  withEngine,
} from './support.ts';

// Damage to durable data must be reported, and never dropped or repaired (HAZARDS R16, H25, N7).
// This is about LevelDB and the mark; `segment-damage.test.ts` has the segments.

test.each([
  ['the directory of LevelDB', (path: string) => rm(join(path, 'level'), { recursive: true })],
  ["the engine's list of tables", (path: string) => rm(join(path, 'level', 'CURRENT'))],
  ['the durable mark', (path: string) => rm(join(path, 'durable-mark'))],
  ['its identity', (path: string) => withEngine(path, (engine) => engine.del(identityKey))],
  ['the content of the durable mark', (path: string) => truncate(join(path, 'durable-mark'), 0)],
])('a log directory without %s is refused', async (_case, damage) => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  await damage(directory.path);

  const opening = openLevelLogStore(levelOptions(directory.path));

  expect(await rejection(opening)).toMatchObject({ code: 'LOG_STORE_CORRUPT' });
});

test('tables whose manifest is lost are not deleted, even without the durable mark', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  await rm(join(directory.path, 'level', 'CURRENT'));
  await rm(join(directory.path, 'durable-mark'));
  const before = await filesOf(directory.path);

  const opening = openLevelLogStore(levelOptions(directory.path));

  expect(await rejection(opening)).toMatchObject({ code: 'LOG_STORE_CORRUPT' });
  expect(await filesOf(directory.path)).toEqual(expect.arrayContaining(before));
});

test('one torn slot of the durable mark is harmless', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  const path = join(directory.path, 'durable-mark');
  const bytes = await readFile(path);
  bytes.fill(0xee, 4096, 4096 + 20);
  await writeFile(path, bytes);

  await using store = await openLevelLogStore(levelOptions(directory.path));

  expect(store.opened.lastIndex).toBe(9);
});

test('a directory whose creation was interrupted is created again', async () => {
  await using directory = await temporaryDirectory();
  const options = levelOptions(directory.path);
  const store = await openLevelLogStore(options);
  await store.close();
  await rm(join(directory.path, 'durable-mark'));

  await using again = await openLevelLogStore(options);

  expect(again.opened.lastIndex).toBe(0);
});

test('damage met by a read ends the store: it takes no more votes either (H25)', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  await using store = await openLevelLogStore(levelOptions(directory.path));
  const path = segmentPath(directory.path, 1);
  await overwrite(path, (await readFile(path)).indexOf('payload 2 of'), Uint8Array.of(0));

  const read = await rejection(readAll(store, 2, 2));

  expect(read).toMatchObject({
    code: 'LOG_STORE_CORRUPT',
    message: expect.stringMatching(/log entry 2 .*checksum/),
  });
  const vote = store.write(batch({ hardState: hardState(9, 'n3') }));
  expect(await rejection(vote)).toMatchObject({ code: 'LOG_STORE_CORRUPT' });
});

test('a damaged table is reported before LevelDB reads it and crashes', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  // At open the engine moves what its write-ahead log holds to a table.
  await withEngine(directory.path, () => Promise.resolve());
  const level = join(directory.path, 'level');
  const table = (await readdir(level)).find((name) => name.endsWith('.ldb')) ?? '';
  await overwrite(join(level, table), 0, Uint8Array.of(0xff, 0xff, 0xff));

  expect(await rejection(openLevelLogStore(levelOptions(directory.path)))).toMatchObject({
    code: 'LOG_STORE_CORRUPT',
    message: expect.stringMatching(/table \d+\.ldb: checksum is/),
  });
});

test('a table that a killed process left unfinished does not count as damage', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  await writeFile(join(directory.path, 'level', '000999.ldb'), 'half a table');

  await using store = await openLevelLogStore(levelOptions(directory.path));

  expect(await readAll(store, 1, 9)).toEqual(entries(1, 9));
});

async function writeLog(directory: string): Promise<void> {
  await using store = await openLevelLogStore(levelOptions(directory));
  await store.write(batch({ hardState: hardState(1), entries: entries(1, 5) }));
  await store.write(batch({ entries: entries(6, 9) }));
  await store.write(batch({ hardState: hardState(7, 'n2') }));
}
