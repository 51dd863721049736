import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { type LevelLogStoreOptions, openLevelLogStore } from '../../log-store/index.ts';
import { allKeys, entryKey, snapshotKey, termRunKey } from '../../log-store/keys.ts';
import { encodeTermRun } from '../../log-store/meta-codec.ts';
import { logIndex, term } from '../../raft/core/types.ts';
import {
  batch,
  entries,
  levelOptions,
  readAll,
  rejection,
  snapshot,
  temporaryDirectory,
  withEngine,
} from './support.ts';

// Compacted entries are deleted from LevelDB in chunks, and nothing may depend on how far that has
// come. The tests read and change LevelDB's keys while no store has it open.

const clock = new SystemClock();

/** A clock with which the background work never begins its next chunk. */
const stoppedClock = {
  monotonicMs: () => clock.monotonicMs(),
  wallMs: () => clock.wallMs(),
  every: () => () => {},
  delay: (_ms: number, options: { readonly signal?: AbortSignal } = {}) =>
    new Promise<never>((_resolve, reject) => {
      const { signal } = options;
      if (signal?.aborted === true) reject(signal.reason);
      signal?.addEventListener('abort', () => reject(signal.reason));
    }),
};

function keysOf(directory: string): Promise<string[]> {
  return withEngine(directory, async (engine) => {
    const keys = await engine.keys(allKeys).all();
    return keys.map((key) => Buffer.from(key).toString('hex'));
  });
}

function hex(key: Uint8Array): string {
  return Buffer.from(key).toString('hex');
}

async function compactedLog(options: LevelLogStoreOptions): Promise<void> {
  const store = await openLevelLogStore(options);
  await store.write(batch({ entries: [...entries(1, 2500, 1), ...entries(2501, 3000, 2)] }));
  await store.write(batch({ snapshot: snapshot(2600, 2) }));
  await store.close();
}

async function untilSwept(directory: string): Promise<string[]> {
  for (;;) {
    const store = await openLevelLogStore(levelOptions(directory));
    // Closing a store stops the sweep at its next chunk, so each round makes some progress.
    await clock.delay(20);
    await store.close();
    const keys = await keysOf(directory);
    if (!keys.includes(hex(entryKey(logIndex(2600))))) return keys;
  }
}

test('entries and terms that were compacted away leave the disk, and only those', async () => {
  await using directory = await temporaryDirectory();
  await compactedLog(levelOptions(directory.path));

  const keys = await untilSwept(directory.path);

  expect(keys.filter((key) => key.startsWith('10'))).toEqual(
    entries(2601, 3000).map(({ index }) => hex(entryKey(index))),
  );
  expect(keys.filter((key) => key.startsWith('20'))).toEqual([hex(termRunKey(logIndex(2601)))]);
});

test('a store that ended before its sweeping opens as if it had been swept', async () => {
  await using directory = await temporaryDirectory();
  await compactedLog({ ...levelOptions(directory.path), clock: stoppedClock });
  expect(await keysOf(directory.path)).toContain(hex(entryKey(logIndex(2600))));
  // The terms go first: a crash a moment earlier would have left them as well.
  const run = { term: term(1), firstIndex: logIndex(1) };
  await withEngine(directory.path, (engine) =>
    engine.put(termRunKey(run.firstIndex), encodeTermRun(run)),
  );

  const store = await openLevelLogStore({ ...levelOptions(directory.path), clock: stoppedClock });

  expect(store.opened).toMatchObject({ firstIndex: 2601, lastIndex: 3000 });
  expect(store.opened.termRuns).toEqual([{ term: 2, firstIndex: 2601 }]);
  expect(await readAll(store, 2601, 3000)).toEqual(entries(2601, 3000, 2));
  await store.close();
});

test('the old log may stay on disk for a while after a later snapshot has replaced it', async () => {
  await using directory = await temporaryDirectory();
  const options = { ...levelOptions(directory.path), clock: stoppedClock };
  const before = await openLevelLogStore(options);
  await before.write(batch({ entries: entries(1, 2000, 1) }));
  await before.write(batch({ snapshot: snapshot(1_000_000_000, 3) }));
  await before.write(batch({ entries: entries(1_000_000_001, 1_000_000_002, 3) }));
  await before.close();

  const after = await openLevelLogStore(levelOptions(directory.path));

  expect(await readAll(after, 1_000_000_001, 1_000_000_002)).toHaveLength(2);
  await after.close();
  const keys = await untilSwept(directory.path);
  expect(keys.filter((key) => key.startsWith('10')).length).toBeLessThan(2002);
});

test.each([
  ['gone', null],
  ['of another entry', 2599],
] as const)('a log whose snapshot record is %s is refused (R16)', async (_case, index) => {
  await using directory = await temporaryDirectory();
  await compactedLog({ ...levelOptions(directory.path), clock: stoppedClock });
  await withEngine(directory.path, async (engine) => {
    if (index === null) await engine.del(snapshotKey);
    else await engine.put(snapshotKey, Uint8Array.from([1, 2, 3]));
  });

  const opening = openLevelLogStore(levelOptions(directory.path));

  expect(await rejection(opening)).toMatchObject({
    code: 'LOG_STORE_CORRUPT',
    message: expect.stringMatching(/begins at 2601, and the entry before that is/),
  });
});

test('a first entry that does not continue the compacted checksum chain is refused', async () => {
  await using directory = await temporaryDirectory();
  await using other = await temporaryDirectory();
  await compactedLog({ ...levelOptions(directory.path), clock: stoppedClock });
  const store = await openLevelLogStore({ ...levelOptions(other.path), clock: stoppedClock });
  await store.write(batch({ entries: [...entries(1, 10, 1), ...entries(11, 2601, 2)] }));
  await store.close();
  const key = entryKey(logIndex(2601));
  const stray = await withEngine(other.path, (engine) => engine.get(key));
  if (stray === undefined) throw new Error('no entry 2601');
  await withEngine(directory.path, (engine) => engine.put(key, stray));

  const opening = openLevelLogStore(levelOptions(directory.path));

  expect(await rejection(opening)).toMatchObject({
    code: 'LOG_STORE_CORRUPT',
    message: expect.stringMatching(/entry 260[12] .*written behind another entry/),
  });
});
