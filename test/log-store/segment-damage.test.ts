import { cp, readFile, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { OperationalError } from '../../base/errors.ts';
import { openLevelLogStore } from '../../log-store/index.ts';
import { checkpointKey, segmentKey } from '../../log-store/keys.ts';
import { mustReach } from '../support/must-reach.ts';
import { overwrite, SegmentSite, segmentPath, sizesOf } from './segment-site.ts';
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

// Damage to a durable segment must be reported, and never dropped or repaired (HAZARDS R16, H25).

const never = Number.POSITIVE_INFINITY;
const content = {
  hardState: hardState(7, 'n2'),
  entries: [...entries(1, 5, 1), ...entries(6, 9, 2)],
};

/** Eleven batches in four segments: a vote, one for each entry, and another vote. */
async function writeLog(): Promise<SegmentSite> {
  const site = await SegmentSite.create(sizesOf(350, never));
  for (const one of content.entries) await site.store.write(batch({ entries: [one] }));
  await site.store.write(batch({ hardState: content.hardState }));
  return site;
}

function flipEntry(index: number) {
  return async (directory: string): Promise<void> => {
    for (const name of (await filesOf(directory)).filter((one) => one.endsWith('.segment'))) {
      const at = (await readFile(join(directory, name))).indexOf(`payload ${index} of`);
      if (at >= 0) await overwrite(join(directory, name), at, Uint8Array.of(0));
    }
  };
}

const remove = (number: number) => (directory: string) => rm(segmentPath(directory, number));
const cut = (number: number) => (directory: string) => truncate(segmentPath(directory, number), 99);
const removeAll = (directory: string) => rm(join(directory, 'segments'), { recursive: true });
const inLevel = (key: Uint8Array, value?: Uint8Array) => (directory: string) =>
  withEngine(directory, (engine) =>
    value === undefined ? engine.del(key) : engine.put(key, value),
  );

async function expectRefusal(directory: string, message: RegExp): Promise<void> {
  for (let attempt = 0; attempt < 2; attempt += 1) {
    expect(await rejection(openLevelLogStore(levelOptions(directory)))).toMatchObject({
      code: 'LOG_STORE_CORRUPT',
      message: expect.stringMatching(message),
    });
  }
}

test.each([
  ['a damaged first entry', flipEntry(1), /holds batch 3, but batch 2 is missing/],
  ['a damaged last entry', flipEntry(9), /holds batch 11, but batch 10 is missing/],
  ['a missing segment', remove(2), /holds batch 8, but batch 5 is missing/],
  ['a missing last segment', remove(4), /batch 11 .*was reported durable/],
  ['a segment that is cut short', cut(2), /but batch 5 is missing/],
  ['a missing directory', removeAll, /segments is gone/],
])('after a crash, %s is refused at every start', async (_case, damage, message) => {
  await using site = await writeLog();
  const path = await site.copy();

  await damage(path);

  await expectRefusal(path, message);
});

test.each([
  ['a damaged entry', flipEntry(4), /log entry 4 .*checksum/],
  ['a missing segment', remove(2), /0002\.segment is gone/],
  ['a missing last segment', remove(4), /0004\.segment is gone/],
  ['a segment that is cut short', cut(2), /0002\.segment ends after 99 bytes/],
  [
    'a segment in the place of another',
    (path: string) => cp(segmentPath(path, 3), segmentPath(path, 2)),
    /log entry 4 .*entry 7 is in its place/,
  ],
  ['a missing checkpoint', inLevel(checkpointKey), /its checkpoint is missing/],
  ['a damaged checkpoint', inLevel(checkpointKey, Uint8Array.of(1)), /its checkpoint is damaged/],
  ['a missing index', inLevel(segmentKey(2)), /index of segment 2 is missing/],
  ['a missing mark', (path: string) => rm(join(path, 'durable-mark')), /durable-mark is missing/],
])('after a stop, %s is refused at every start', async (_case, damage, message) => {
  await using site = await writeLog();
  await site.store.close();

  await damage(site.path);

  await expectRefusal(site.path, message);
});

test('an old copy of LevelDB and the segments is refused (R12)', async () => {
  await using site = await writeLog();
  const old = await site.copy();
  await site.store.write(batch({ hardState: hardState(8, 'n3') }));

  await cp(join(site.path, 'durable-mark'), join(old, 'durable-mark'));

  await expectRefusal(old, /batch 12 \(term 8.*batch 11 \(term 7/);
});

test('damage in an old segment is found in the background, and ends the store (H25)', async () => {
  await using site = await writeLog();
  await site.store.close();
  await flipEntry(4)(site.path);
  const failure = Promise.withResolvers<OperationalError>();

  await using store = await openLevelLogStore({
    ...levelOptions(site.path),
    segmentSizes: sizesOf(350, 1),
    onFailure: failure.resolve,
  });

  expect((await failure.promise).message).toMatch(/log entry 4 .*checksum/);
  const vote = store.write(batch({ hardState: hardState(9) }));
  expect(await rejection(vote)).toMatchObject({ code: 'LOG_STORE_CORRUPT' });
});

test.each(['crash', 'stop'])(
  'after a %s, any flipped bit is refused, or changes nothing',
  async (end) => {
    await using site = await writeLog();
    if (end === 'stop') await site.store.close();
    const names = (await filesOf(site.path)).filter((name) => !/LOG(\.old)?$|LOCK$/.test(name));
    const files = await Promise.all(
      names.map(async (name) => ({ name, bytes: await readFile(join(site.path, name)) })),
    );
    const spots = fc
      .constantFrom(...files.filter(({ bytes }) => bytes.length > 0))
      .chain((file) => fc.tuple(fc.constant(file), fc.nat(file.bytes.length - 1), fc.nat(7)));
    const reach = mustReach({ refused: 10 });

    await fc.assert(
      fc.property(spots, async ([{ name, bytes }, offset, bit]) => {
        await using copy = await temporaryDirectory();
        await cp(site.path, copy.path, { recursive: true });
        await overwrite(
          join(copy.path, name),
          offset,
          Uint8Array.of(bytes.readUInt8(offset) ^ (1 << bit)),
        );

        const found = await contentOf(copy.path).catch((thrown: OperationalError) => thrown.code);

        expect(found).toEqual(typeof found === 'string' ? 'LOG_STORE_CORRUPT' : content);
        if (typeof found === 'string') reach('refused');
      }),
      { numRuns: 60 },
    );
  },
);

async function contentOf(directory: string): Promise<typeof content> {
  await using store = await openLevelLogStore(levelOptions(directory));
  const { hardState: found, lastIndex } = store.opened;
  return { hardState: found, entries: await readAll(store, 1, lastIndex) };
}
