import { cp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { Level } from 'level';
import { expect, test } from 'vitest';
import {
  type LevelLogStore,
  openLevelLogStore,
  openReadOnlyLog,
} from '../../../log-store/index.ts';
import { identityKey } from '../../../log-store/keys.ts';
import {
  entryKey,
  snapshotKey,
  stateKey,
  termRunKey,
} from '../../../log-store/migration/level-keys.ts';
import { decodeRecord, encodeRecord } from '../../../log-store/record-codec.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { mustReach } from '../../support/must-reach.ts';
import { unpackReleased } from '../../support/released-data.ts';
import { optionsOfNode } from '../recorded-log.ts';
import {
  batch,
  entries,
  entry,
  filesOf,
  hardState,
  levelOptions,
  readAll,
  rejection,
  temporaryDirectory,
} from '../support.ts';
import { writeLevelLog } from './level-log.ts';

// Damage to durable data must be reported, and never dropped or repaired (HAZARDS R16, H25, N7).
// These logs have their entries in LevelDB; the migration must not make the damage look right.

test.each([
  ['a flipped bit in a payload', 4, flipBit(4, 40), /log entry 4 .*checksum/],
  ['a flipped bit in a term', 4, flipBit(4, 8), /log entry 4 .*checksum/],
  [
    'a record cut short',
    4,
    (db: Raw) => change(db, 4, (bytes) => bytes.subarray(0, 35)),
    /log entry 4 .*payload bytes/,
  ],
  [
    'an empty record',
    4,
    (db: Raw) => change(db, 4, () => new Uint8Array(0)),
    /log entry 4 .*header/,
  ],
  ['a missing record', 4, (db: Raw) => db.del(entryKey(logIndex(4))), /log entry 4 .*missing/],
  [
    'a missing first record',
    1,
    (db: Raw) => db.del(entryKey(logIndex(1))),
    /log entry 1 .*oldest entry is 2/,
  ],
  [
    'a missing last record',
    9,
    (db: Raw) => db.del(entryKey(logIndex(9))),
    /log entry 9 .*newest entry is 8/,
  ],
  ['a record of another index', 4, copyRecord(5, 4), /log entry 4 .*entry 5 is in its place/],
  ['a record after the end', 9, copyRecord(9, 10), /log entry 9 .*newest entry is 10/],
  ['an entry of another term', 4, replace(entry(4, 2, 'stale')), /log entry 4 .*term 2.*term 1/],
  ['an entry that was replaced', 5, replace(entry(4, 1, 'stale')), /log entry 5 .*another entry 4/],
  ['a replaced last entry', 9, replace(entry(9, 3, 'stale')), /log entry 9 .*written/],
])('%s is found at open', async (_case, _index, damage, message) => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  await withRaw(directory.path, damage);

  await expectRefusal(directory.path, message);
});

test.each([
  ['the state is missing', (db: Raw) => db.del(stateKey), /state is missing/],
  ['the state is damaged', (db: Raw) => changeKey(db, stateKey), /state is damaged/],
  ['the identity is missing', (db: Raw) => db.del(identityKey), /record of its owner is missing/],
  [
    'the identity is damaged',
    (db: Raw) => changeKey(db, identityKey),
    /record of its owner is damaged/,
  ],
  ['a term is damaged', (db: Raw) => changeKey(db, termRunKey(logIndex(6))), /term is damaged/],
  ['a term is missing', (db: Raw) => db.del(termRunKey(logIndex(6))), /log entry 6 .*term 2/],
  ['the first term is missing', (db: Raw) => db.del(termRunKey(logIndex(1))), /entry 1 .*no term/],
])('a log where %s is refused', async (_case, damage, message) => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  await withRaw(directory.path, damage);

  await expectRefusal(directory.path, message);
});

test('the end of the write-ahead log cut off is not taken for a crash', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  const { path, length } = await newestWriteAheadLog(directory.path);
  await truncate(path, length - 1);

  const opening = openLevelLogStore(levelOptions(directory.path));

  expect(await rejection(opening)).toMatchObject({
    code: 'LOG_STORE_CORRUPT',
    message: expect.stringMatching(
      /batch 4 \(term 7, log up to 9\) was reported durable, .*batch 3/,
    ),
  });
});

test('an unfinished write after the last acknowledged one is dropped', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  const { path } = await newestWriteAheadLog(directory.path);
  await writeFile(
    path,
    Uint8Array.from({ length: 50 }, () => 0xaa),
    { flag: 'a' },
  );

  await using store = await openLevelLogStore(levelOptions(directory.path));

  expect(store.opened).toMatchObject({ lastIndex: 9, hardState: hardState(7, 'n2') });
});

test('a batch that is lost in the middle of the write-ahead log is detected', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  const { path } = await newestWriteAheadLog(directory.path);
  const bytes = await readFile(path);
  const at = bytes.indexOf('payload 7 of term 2');
  expect(at).toBeGreaterThan(0);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  await writeFile(path, bytes);

  const opening = openLevelLogStore(levelOptions(directory.path));

  expect(await rejection(opening)).toMatchObject({ code: 'LOG_STORE_CORRUPT' });
});

test('a log without its durable mark is refused', async () => {
  await using directory = await temporaryDirectory();
  await writeLog(directory.path);
  await rm(join(directory.path, 'durable-mark'));

  await expectRefusal(directory.path, /durable-mark is missing/);
});

test.each([2, 1500])('damage in entry %i of a long log is refused (H25)', async (index) => {
  await using directory = await temporaryDirectory();
  await writeLongLog(directory.path, [index]);

  await expectRefusal(directory.path, new RegExp(`log entry ${index} .*checksum`));
});

test.each([
  [
    'is gone',
    (db: Raw) => db.del(snapshotKey),
    /begins at 61, and the entry before that is entry 0/,
  ],
  ['is damaged', (db: Raw) => changeKey(db, snapshotKey), /the entry before that is damaged/],
  ['is not continued', relink(61), /entry 6[12] .*written behind another entry/],
])('a compacted log whose snapshot record %s is refused (R16)', async (_case, damage, message) => {
  await using directory = await temporaryDirectory();
  await unpackReleased('0.7.0', directory.path, 'continued/compacted');
  const options = optionsOfNode(directory.path);
  await withRaw(options.directory, damage);

  await expectRefusal(options.directory, message, options);
});

test('a damaged table is reported before LevelDB reads it and crashes', async () => {
  await using directory = await temporaryDirectory();
  await writeLongLog(directory.path, []);
  const level = join(directory.path, 'level');
  const table = (await readdir(level)).filter((name) => name.endsWith('.ldb')).toSorted()[1] ?? '';
  const bytes = await readFile(join(level, table));
  // Lengths of keys, in the second block or thereabouts.
  bytes.fill(0xff, 20_000, 20_400);
  await writeFile(join(level, table), bytes);

  const opening = openLevelLogStore(levelOptions(directory.path));

  expect(await rejection(opening)).toMatchObject({
    code: 'LOG_STORE_CORRUPT',
    message: expect.stringMatching(/table \d+\.ldb: checksum is/),
  });
});

test('any flipped bit in any file is refused, or changes nothing', async () => {
  // Goal: no silent loss. Method: flip one bit anywhere in what a killed process leaves
  // (write-ahead log and tables), then every way to the content must either be refused as damaged
  // or give exactly what was written.
  await using directory = await temporaryDirectory();
  const original = join(directory.path, 'original');
  await writeLog(original, { restarts: true });
  const names = (await filesOf(original)).filter((name) => !/LOG(\.old)?$|LOCK$/.test(name));
  const files = await Promise.all(
    names.map(async (name) => ({ name, bytes: await readFile(join(original, name)) })),
  );
  const spots = fc
    .constantFrom(...files.filter(({ bytes }) => bytes.length > 0))
    .chain((file) => fc.tuple(fc.constant(file), fc.nat(file.bytes.length - 1), fc.nat(7)));
  let run = 0;

  const reach = mustReach({ refused: 10 });
  await fc.assert(
    fc.property(spots, async ([file, offset, bit]) => {
      run += 1;
      const copy = join(directory.path, `copy-${run}`);
      await cp(original, copy, { recursive: true });
      const changed = Uint8Array.from(file.bytes);
      changed[offset] = (changed[offset] ?? 0) ^ (1 << bit);
      await writeFile(join(copy, file.name), changed);

      const found = await contentOrCode(copy);

      if (typeof found === 'string') expect(found).toBe('LOG_STORE_CORRUPT');
      else expect(found).toEqual(logContent);
      if (typeof found === 'string') reach('refused');
      await rm(copy, { recursive: true });
    }),
    { numRuns: 60 },
  );
});

type Raw = Level<Uint8Array, Uint8Array>;

const logContent = {
  hardState: hardState(7, 'n2'),
  entries: [...entries(1, 5, 1), ...entries(6, 8, 2), ...entries(9, 9, 3)],
};

/** A log of nine entries in three terms, written by four batches, the last of them a vote. */
async function writeLog(
  directory: string,
  options: { readonly restarts: boolean } = { restarts: false },
): Promise<void> {
  const batches = [
    batch({ hardState: hardState(1), entries: entries(1, 5, 1) }),
    batch({ hardState: hardState(2), entries: entries(6, 8, 2) }),
    batch({ hardState: hardState(3), entries: entries(9, 9, 3) }),
    batch({ hardState: hardState(7, 'n2') }),
  ];
  await writeLevelLog(directory, options.restarts ? batches.slice(0, 2) : batches);
  // At open the engine moves what its write-ahead log holds to a table.
  if (options.restarts) await writeLevelLog(directory, batches);
}

async function writeLongLog(directory: string, damaged: readonly number[]): Promise<void> {
  const batches = Array.from({ length: 30 }, (_, at) =>
    batch({ entries: entries(at * 200 + 1, at * 200 + 200) }),
  );
  await writeLevelLog(directory, batches, 64 * 1024);
  for (const index of damaged) await withRaw(directory, flipBit(index, 40));
}

/** The reader refuses the log, and so does each start. No copy is left behind. */
async function expectRefusal(
  directory: string,
  message: RegExp,
  options = levelOptions(directory),
): Promise<void> {
  for (const open of [openReadOnlyLog, openLevelLogStore, openLevelLogStore]) {
    expect(await rejection(open(options))).toMatchObject({
      code: 'LOG_STORE_CORRUPT',
      exitStatus: 19,
      message: expect.stringMatching(message),
    });
  }
  expect((await filesOf(directory)).filter((name) => name.endsWith('.segment'))).toEqual([]);
}

/** Makes an intact record continue another chain. */
function relink(index: number): (db: Raw) => Promise<void> {
  return (db) =>
    change(db, index, (bytes) => {
      const result = decodeRecord(bytes, logIndex(index));
      if (result.kind === 'damaged') throw new Error(result.reason);
      return Buffer.concat(encodeRecord(result.record.entry, 1).buffers);
    });
}

async function contentOrCode(directory: string): Promise<string | typeof logContent> {
  let store: LevelLogStore | null = null;
  try {
    store = await openLevelLogStore(levelOptions(directory));
    return { hardState: store.opened.hardState, entries: await readAll(store, 1, 9) };
  } catch (thrown) {
    return (thrown as { readonly code?: string }).code ?? String(thrown);
  } finally {
    await store?.close();
  }
}

async function withRaw(directory: string, use: (db: Raw) => Promise<void>): Promise<void> {
  const db: Raw = new Level<Uint8Array, Uint8Array>(join(directory, 'level'), {
    keyEncoding: 'view',
    valueEncoding: 'view',
    compression: false,
  });
  await db.open();
  await use(db);
  await db.close();
}

function flipBit(index: number, offset: number): (db: Raw) => Promise<void> {
  return (db) =>
    change(db, index, (bytes) => {
      const changed = Uint8Array.from(bytes);
      changed[offset] = (changed[offset] ?? 0) ^ 1;
      return changed;
    });
}

function copyRecord(from: number, to: number): (db: Raw) => Promise<void> {
  return async (db) => {
    const bytes = await db.get(entryKey(logIndex(from)));
    await db.put(entryKey(logIndex(to)), bytes ?? new Uint8Array(0));
  };
}

/** Plants an intact record of a replaced entry, which fits the record before it. */
function replace(stale: Entry): (db: Raw) => Promise<void> {
  return (db) =>
    change(db, stale.index, (bytes) => {
      const previousChecksum = Buffer.from(bytes).readUInt32LE(24);
      return Buffer.concat(encodeRecord(stale, previousChecksum).buffers);
    });
}

function change(db: Raw, index: number, edit: (bytes: Uint8Array) => Uint8Array): Promise<void> {
  return changeKey(db, entryKey(logIndex(index)), edit);
}

async function changeKey(
  db: Raw,
  key: Uint8Array,
  edit: (bytes: Uint8Array) => Uint8Array = (bytes) => bytes.map((byte) => byte ^ 0x10),
): Promise<void> {
  await db.put(key, edit((await db.get(key)) ?? new Uint8Array(0)));
}

async function newestWriteAheadLog(
  directory: string,
): Promise<{ readonly path: string; readonly length: number }> {
  const level = join(directory, 'level');
  const names = (await readdir(level)).filter((name) => name.endsWith('.log')).toSorted();
  const path = join(level, names.at(-1) ?? '');
  return { path, length: (await readFile(path)).length };
}
