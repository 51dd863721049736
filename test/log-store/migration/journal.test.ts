import { existsSync } from 'node:fs';
import { open, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ByteWriter, concatBytes } from '../../../base/bytes.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { frame, frameKind } from '../../../log-store/frame-codec.ts';
import { openLevelLogStore } from '../../../log-store/index.ts';
import { identityKey } from '../../../log-store/keys.ts';
import { encodeIdentity } from '../../../log-store/meta-codec.ts';
import { journalKey } from '../../../log-store/migration/level-keys.ts';
import {
  batch,
  entries,
  hardState,
  levelOptions,
  readAll,
  rejection,
  temporaryDirectory,
  withEngine,
} from '../support.ts';
import { type LevelBatch, levelBatches, writeLevelLog, writeMark } from './level-log.ts';

// Version 0.2.0 wrote a journal, which this version only reads. `released-logs` opens one that
// the release itself has written.

const blockBytes = 4096;
const journalBytes = 8 * blockBytes;
const salt = 0x5eed;

test('batches that are only in the journal are there after a crash, with term and vote', async () => {
  await using directory = await crashedLog();

  await using store = await openLevelLogStore(levelOptions(directory.path));

  expect(store.opened).toMatchObject({ hardState: hardState(1, 'n3'), lastIndex: 4 });
  expect(await readAll(store, 1, 4)).toEqual(entries(1, 4));
});

test('the journal is removed by the migration', async () => {
  await using directory = await crashedLog();
  const before = await openLevelLogStore(levelOptions(directory.path));
  await before.write(batch({ entries: entries(5, 5) }));
  await before.close();

  await using store = await openLevelLogStore(levelOptions(directory.path));

  expect(existsSync(join(directory.path, 'journal'))).toBe(false);
  expect(await readAll(store, 1, 5)).toEqual(entries(1, 5));
});

test('a torn last frame is dropped, if it was never reported', async () => {
  await using directory = await crashedLog({ isLastReported: false });
  await flip(2)(directory.path);

  await using store = await openLevelLogStore(levelOptions(directory.path));

  expect(store.opened.lastIndex).toBe(3);
});

test.each([
  ['a damaged first frame', flip(0), /holds batch 3, but batch 2 is missing/],
  ['a damaged frame in the middle', flip(1), /holds batch 4, but batch 3 is missing/],
  ['a damaged last frame', flip(2), /batch 4 .*was reported durable/],
  ['a journal that is gone', (path: string) => rm(join(path, 'journal')), /journal is gone/],
  ['a journal cut short', (path: string) => truncate(join(path, 'journal'), 99), /has 99 bytes/],
])('%s is refused', async (_case, damage, message) => {
  await using directory = await crashedLog();
  await damage(directory.path);

  expect(await rejection(openLevelLogStore(levelOptions(directory.path)))).toMatchObject({
    code: 'LOG_STORE_CORRUPT',
    message: expect.stringMatching(message),
  });
});

test('the frames of another log are not replayed', async () => {
  await using directory = await crashedLog({ frameSalt: salt + 1 });

  expect(await rejection(openLevelLogStore(levelOptions(directory.path)))).toMatchObject({
    message: expect.stringMatching(/the newest found is batch 1 /),
  });
});

function flip(block: number) {
  return async (directory: string): Promise<void> => {
    await using file = await open(join(directory, 'journal'), 'r+');
    await file.write(Uint8Array.of(0xff), 0, 1, block * blockBytes + 40);
  };
}

/** Four batches of one entry each. LevelDB has the first, and the journal has the others. */
async function crashedLog({ isLastReported = true, frameSalt = salt } = {}) {
  const directory = await temporaryDirectory();
  const { path } = directory;
  const journal = new Uint8Array(journalBytes);
  const batches = entries(1, 4).map((one) =>
    batch({ hardState: hardState(1, one.index > 2 ? 'n3' : null), entries: [one] }),
  );
  await writeLevelLog(path, batches.slice(0, 1));
  for (const [at, later] of [...levelBatches(batches)].slice(1).entries()) {
    journal.set(encodeFrame(later, frameSalt), at * blockBytes);
    if (at < 2 || isLastReported) await writeMark(path, later.state);
  }
  await withEngine(path, async (engine) => {
    const identity = { ...levelOptions(path), formatVersion: 4 };
    await engine.put(identityKey, encodeIdentity(identity));
    await engine.put(
      journalKey,
      frame(frameKind.journal, (body) => body.u32(journalBytes).u32(salt)),
    );
  });
  await writeFile(join(path, 'journal'), journal);
  return directory;
}

function encodeFrame({ state, operations: writes }: LevelBatch, from: number): Uint8Array {
  const operations = new ByteWriter();
  for (const { key, value } of writes.filter((one) => one.type === 'put'))
    operations.u8(key.length).u32(value.length).bytes(key).bytes(value);
  const rest = new ByteWriter()
    .u32(16 + operations.length)
    .u64(BigInt(state.sequence))
    .bytes(operations.finish())
    .finish();
  return concatBytes([new ByteWriter().u32(crc32c(rest, from)).finish(), rest]);
}
