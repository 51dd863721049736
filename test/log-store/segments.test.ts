import { cp, readFile, stat, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { SeededRandom } from '../../base/random.ts';
import { openLevelLogStore } from '../../log-store/index.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { eventually } from '../support/eventually.ts';
import { describeLogStore } from './conformance.ts';
import { overwrite, SegmentSite, segmentNumbers, segmentPath, sizesOf } from './segment-site.ts';
import {
  batch,
  entries,
  entry,
  hardState,
  levelOptions,
  readAll,
  rejection,
  snapshot,
  temporaryDirectory,
  withEngine,
} from './support.ts';

const kibibyte = 1024;
const never = Number.POSITIVE_INFINITY;

describeLogStore('LevelLogStore with small segments', async () => {
  const directory = await temporaryDirectory();
  const options = { ...levelOptions(directory.path), segmentSizes: sizesOf(400, 700) };
  return {
    open: () => openLevelLogStore(options),
    [Symbol.asyncDispose]: () => directory[Symbol.asyncDispose](),
  };
});

test('batches after the checkpoint are there after a crash, with term and vote', async () => {
  await using site = await SegmentSite.create(sizesOf(200, never));
  await site.store.write(batch({ entries: entries(1, 3) }));
  await site.store.write(batch({ hardState: hardState(2, 'n3') }));
  await site.store.write(batch({ entries: entries(4, 5, 2) }));

  await using store = await openLevelLogStore(levelOptions(await site.copy()));

  expect(await segmentNumbers(site.path)).toEqual([1, 2]);
  expect(store.opened).toMatchObject({ hardState: hardState(2, 'n3'), lastIndex: 5 });
  expect(await readAll(store, 1, 5)).toEqual([...entries(1, 3), ...entries(4, 5, 2)]);
});

test('entries that a truncation replaced do not come back from a segment', async () => {
  await using site = await SegmentSite.create(sizesOf(300, never));
  for (const one of entries(1, 6)) await site.store.write(batch({ entries: [one] }));
  await site.store.write(batch({ truncateFrom: 3, entries: entries(3, 3, 2) }));
  await site.store.write(batch({ entries: entries(4, 4, 2) }));

  await using store = await openLevelLogStore(levelOptions(await site.copy()));

  expect(store.opened.lastIndex).toBe(4);
  expect(await readAll(store, 1, 4)).toEqual([...entries(1, 2), ...entries(3, 4, 2)]);
});

test.each([1, 2, 3])(
  'entries of any size survive truncations, compactions and restarts (seed %i)',
  async (seed) => {
    await using directory = await temporaryDirectory();
    const options = {
      ...levelOptions(directory.path),
      segmentSizes: sizesOf(900 * kibibyte, 500 * kibibyte),
    };
    const random = new SeededRandom(seed);
    const pick = <Item>(items: Item[]) => items[random.below(0, items.length)] as Item;
    let store = await openLevelLogStore(options);
    let [first, term, held] = [1, 1, [] as Entry[]];
    for (let step = 0; step < 150; step += 1) {
      const kind =
        held.length === 0
          ? 'append'
          : pick(['append', 'append', 'append', 'truncate', 'compact', 'restart']);
      const place = random.below(0, Math.max(1, held.length));
      if (kind === 'append') {
        const added = Array.from({ length: random.below(1, 12) }, (_, at) => {
          const bytes = random.below(0, pick([100, 60_000, 60_000, 400_000]));
          return entry(first + held.length + at, term, new Uint8Array(bytes).fill(step));
        });
        await store.write(batch({ entries: added }));
        held.push(...added);
      } else if (kind === 'truncate') {
        held = held.slice(0, Math.max(place, held.length - 15));
        term += 1;
        await store.write(batch({ truncateFrom: first + held.length }));
      } else if (kind === 'compact') {
        const count = 1 + Math.floor(place / 3);
        await store.write(batch({ snapshot: snapshot(first + count - 1, held[count - 1]?.term) }));
        [first, held] = [first + count, held.slice(count)];
      } else {
        await store.close();
        store = await openLevelLogStore(options);
      }
      const from = random.below(0, held.length + 1);
      const found = await readAll(store, first + from, first + held.length - 1);
      expect(found.map(outlineOf)).toEqual(held.slice(from).map(outlineOf));
    }
    await store.close();
  },
);

function outlineOf({ index, term, payload }: Entry) {
  return [index, term, payload.length, payload.at(-1)];
}

test('large entries are written once, and LevelDB gets none of them', async () => {
  await using site = await SegmentSite.create();
  const bytes = 1024 * kibibyte;
  for (let index = 1; index <= 20; index += 1)
    await site.store.write(batch({ entries: [entry(index, 1, new Uint8Array(bytes))] }));
  await site.store.close();

  const numbers = await segmentNumbers(site.path);
  const sizes = await Promise.all(numbers.map((number) => stat(segmentPath(site.path, number))));
  const values = await withEngine(site.path, (engine) => engine.values().all());

  expect(sizes.reduce((sum, { size }) => sum + size, 0) / (20 * bytes)).toBeCloseTo(1, 3);
  expect(Buffer.concat(values).length).toBeLessThan(kibibyte);
});

test('small batches find their space preallocated, and a large one after them is not overwritten', async () => {
  await using site = await SegmentSite.create();
  const large = entry(16, 1, new Uint8Array(300 * kibibyte).fill(7));
  for (const one of entries(1, 15)) await site.store.write(batch({ entries: [one] }));
  await site.store.write(batch({ entries: [large] }));
  await site.store.close();

  await using store = await openLevelLogStore(levelOptions(site.path));

  expect((await stat(segmentPath(site.path, 1))).size).toBeGreaterThan(512 * kibibyte);
  expect((await readAll(store, 16, 16)).map(outlineOf)).toEqual([outlineOf(large)]);
});

test('a compaction removes whole files and their indexes, and only those that it has passed', async () => {
  await using site = await SegmentSite.create(sizesOf(1, never));
  for (const one of entries(1, 6)) await site.store.write(batch({ entries: [one] }));

  await site.store.write(batch({ snapshot: snapshot(4) }));

  await eventually(async () => (await segmentNumbers(site.path))[0] === 6 || null, 'files go');
  expect(await segmentNumbers(site.path)).toEqual([6, 7, 8]);
  expect(await readAll(site.store, 5, 6)).toEqual(entries(5, 6));
  await site.store.close();
  const keys = await withEngine(site.path, (engine) => engine.keys().all());
  expect(keys.filter(([kind]) => kind === 0x60).map((key) => key.at(-1))).toEqual([6, 7]);
});

test('no file is removed before the checkpoint is durable, and the next start removes them', async () => {
  await using site = await SegmentSite.create(sizesOf(1, never));
  const disk = Promise.withResolvers<void>();
  site.beforeEngineWrite = () => disk.promise;
  for (const one of entries(1, 6)) await site.store.write(batch({ entries: [one] }));
  await site.store.write(batch({ snapshot: snapshot(4) }));
  await site.store.write(batch({ entries: entries(7, 7) }));
  const path = await site.copy();
  disk.resolve();
  expect((await segmentNumbers(path))[0]).toBe(1);

  await using store = await openLevelLogStore(levelOptions(path));

  await eventually(async () => (await segmentNumbers(path))[0] === 6 || null, 'files go');
  expect(await readAll(store, store.opened.firstIndex, 7)).toEqual(entries(5, 7));
});

test('the size of the log after an entry counts the later segments too', async () => {
  await using site = await SegmentSite.create(sizesOf(450 * kibibyte, never));
  const payload = new Uint8Array(100 * kibibyte);
  for (let index = 1; index <= 30; index += 1)
    await site.store.write(batch({ entries: [entry(index, 1, payload)] }));

  const sizes = await Promise.all([0, 10, 13, 29, 30].map((index) => site.store.bytesAfter(index)));

  expect(sizes.map((bytes) => Math.round(bytes / payload.length))).toEqual([30, 20, 17, 1, 0]);
});

test('a full disk at a checkpoint ends the store, and what was durable stays', async () => {
  await using site = await SegmentSite.create(sizesOf(4096, 300));
  site.beforeEngineWrite = () => Promise.reject(new Error('No space left on device'));
  await site.store.write(batch({ entries: entries(1, 9) }));

  expect(await site.failure.promise).toMatchObject({ code: 'DISK_FULL' });
  const later = site.store.write(batch({ entries: entries(10, 10) }));
  expect(await rejection(later)).toMatchObject({ code: 'LOG_STORE_FAILED' });
  await site.store.close();
  await using store = await openLevelLogStore(levelOptions(site.path));
  expect(await readAll(store, 1, store.opened.lastIndex)).toEqual(entries(1, 9));
});

test.each([0, 1, 2, 3])(
  'a last batch whose block %i is torn is dropped, if it was never reported',
  async (block) => {
    await using site = await SegmentSite.create();
    await site.store.write(batch({ entries: entries(1, 2) }));
    const path = await site.copy();
    const { size } = await stat(segmentPath(path, 1));
    const torn = [entry(3, 1, 'x'.repeat(6000)), entry(4, 1, 'y'.repeat(7000))];
    await site.store.write(batch({ hardState: hardState(2), entries: torn }));
    await cp(segmentPath(site.path, 1), segmentPath(path, 1));
    const start = Math.max(size, block * 4096);
    await overwrite(segmentPath(path, 1), start, new Uint8Array((block + 1) * 4096 - start));

    const store = await openLevelLogStore(levelOptions(path));
    expect(store.opened).toMatchObject({ lastIndex: 2, hardState: hardState(1) });
    await store.write(batch({ entries: entries(3, 3) }));
    await store.close();

    await using again = await openLevelLogStore(levelOptions(path));
    expect(await readAll(again, 1, again.opened.lastIndex)).toEqual(entries(1, 3));
  },
);

test('the batches of another log are not replayed', async () => {
  await using site = await SegmentSite.create();
  await using other = await SegmentSite.create();
  await other.store.write(batch({ entries: entries(1, 3) }));
  const path = await site.copy();
  const own = await readFile(segmentPath(path, 1));
  const foreign = await readFile(segmentPath(other.path, 1));
  await writeFile(segmentPath(path, 1), Buffer.concat([own, foreign.subarray(own.length)]));

  await using store = await openLevelLogStore(levelOptions(path));

  expect(store.opened.lastIndex).toBe(0);
});
