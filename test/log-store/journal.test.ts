import { existsSync } from 'node:fs';
import { open, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ByteWriter, concatBytes } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';
import { frame, frameKind } from '../../log-store/frame-codec.ts';
import { openLevelLogStore } from '../../log-store/index.ts';
import { allKeys, entryKey, identityKey, journalKey, stateKey } from '../../log-store/keys.ts';
import { encodeIdentity, formatVersions } from '../../log-store/meta-codec.ts';
import { logIndex } from '../../raft/core/types.ts';
import {
  batch,
  entries,
  hardState,
  levelOptions,
  readAll,
  rejection,
  temporaryDirectory,
  withEngine,
} from './support.ts';

// Version 0.2.0 wrote a journal, which this version only reads. `e2e/released-data` opens one that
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

test('the journal is kept for a downgrade, and its frames do not undo later writes', async () => {
  await using directory = await crashedLog();
  const before = await openLevelLogStore(levelOptions(directory.path));
  await before.write(batch({ truncateFrom: 3, entries: entries(3, 3, 2) }));
  await before.close();

  await using store = await openLevelLogStore(levelOptions(directory.path));

  expect(existsSync(join(directory.path, 'journal'))).toBe(true);
  expect(await readAll(store, 1, store.opened.lastIndex)).toEqual([
    ...entries(1, 2),
    ...entries(3, 3, 2),
  ]);
});

test('the journal is removed when segments begin', async () => {
  await using directory = await crashedLog();
  const before = await openLevelLogStore(levelOptions(directory.path));
  before.startSegments();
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
  let first: [Uint8Array, Uint8Array][] = [];
  let marks: Buffer = Buffer.alloc(0);
  for (const one of entries(1, 4)) {
    const store = await openLevelLogStore(levelOptions(path));
    await store.write(
      batch({ hardState: hardState(1, one.index > 2 ? 'n3' : null), entries: [one] }),
    );
    await store.close();
    await using file = await open(join(path, 'durable-mark'));
    if (one.index < 4 || isLastReported) marks = await file.readFile();
    await withEngine(path, async (engine) => {
      const keys = [entryKey(logIndex(one.index)), stateKey];
      if (one.index === 1) first = await engine.iterator(allKeys).all();
      else
        journal.set(
          encodeFrame(one.index, keys, await engine.getMany(keys), frameSalt),
          (one.index - 2) * blockBytes,
        );
    });
  }
  await withEngine(path, async (engine) => {
    const identity = { ...levelOptions(path), formatVersion: formatVersions.withJournal };
    await engine.clear();
    for (const [key, value] of first) await engine.put(key, value);
    await engine.put(identityKey, encodeIdentity(identity));
    await engine.put(
      journalKey,
      frame(frameKind.journal, (body) => body.u32(journalBytes).u32(salt)),
    );
  });
  await writeFile(join(path, 'journal'), journal);
  await writeFile(join(path, 'durable-mark'), marks);
  return directory;
}

function encodeFrame(
  sequence: number,
  keys: Uint8Array[],
  values: Uint8Array[],
  from: number,
): Uint8Array {
  const operations = new ByteWriter();
  for (const [at, key] of keys.entries()) {
    const value = values[at] ?? new Uint8Array(0);
    operations.u8(key.length).u32(value.length).bytes(key).bytes(value);
  }
  const rest = new ByteWriter()
    .u32(16 + operations.length)
    .u64(BigInt(sequence))
    .bytes(operations.finish())
    .finish();
  return concatBytes([new ByteWriter().u32(crc32c(rest, from)).finish(), rest]);
}
