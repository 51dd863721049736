import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import {
  type LevelLogStore,
  type LevelLogStoreOptions,
  LogReserve,
  openLevelLogStore,
} from '../../log-store/index.ts';
import { claimDataDirectory, raiseFormat } from '../../node/directory/data-directory.ts';
import {
  earlierLogs,
  expectNoLevelEntries,
  unpackEarlier,
} from '../log-store/migration/earlier-logs.ts';
import { writeLevelLog } from '../log-store/migration/level-log.ts';
import { expectRecorded, optionsOfNode } from '../log-store/recorded-log.ts';
import { sizesOf } from '../log-store/segment-site.ts';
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
} from '../log-store/support.ts';
import { ReleasedProgram } from '../support/released-program.ts';
import { SmallDisk } from '../support/small-disk.ts';
import { crashImages } from './crash-images.ts';

// The migration of a log that has entries in LevelDB, under crashes and on a full disk, and the way
// back to the last release.

const migrator = fileURLToPath(new URL('log-store-migrator.ts', import.meta.url));
const mebibyte = 1024 * 1024;

let released: {
  openLevelLogStore(
    options: LevelLogStoreOptions,
  ): Promise<LevelLogStore & { startSegments(): void }>;
  claimDataDirectory: typeof claimDataDirectory;
};

beforeAll(async () => {
  const program = new ReleasedProgram();
  const load = (path: string) => import(join(program.main, '../..', path));
  released = {
    ...(await load('log-store/index.ts')),
    ...(await load('node/directory/data-directory.ts')),
  };
  return () => program[Symbol.dispose]();
});

const crashed = earlierLogs.filter(
  ({ version, name }) => version === '0.2.0' || /compacted/.test(name),
);

test.each(crashed)(
  'the log $name of $version is whole after a kill or a power cut at every write',
  async (earlier) => {
    await using directory = await unpackEarlier(earlier);
    await using scratch = await temporaryDirectory();
    const options = optionsOfNode(directory.path);
    const args = [migrator, options.directory, options.clusterId, options.nodeId];
    const images = crashImages(options.directory, args, join(scratch.path, 'images'));
    const steps: string[] = [];

    for await (const { crash, step } of images) {
      const label = `${crash} at step ${step}`;
      steps.push(step);
      if (crash === 'killed') {
        // The operator goes back, and the last release writes over what the copy has left.
        await using back = await released.openLevelLogStore({
          ...options,
          segmentSizes: sizesOf(1, 1e6),
        });
        await expectRecorded(back, earlier.recorded, label);
        if (steps.length % 2 === 0) back.startSegments();
        await back.write(batch({ hardState: back.opened.hardState }));
      }
      {
        await using store = await openLevelLogStore(options).catch((cause: unknown) => {
          throw new Error(label, { cause });
        });
        await expectRecorded(store, earlier.recorded, label);
      }
      await expectNoLevelEntries(options.directory);
      expect((await readdir(join(options.directory, 'segments'))).length, label).toBeLessThan(6);
    }

    // The recorder has seen the writes of both Node.js and LevelDB.
    for (const seen of [/write\+sync segments/, /write level\/\d+\.log/, /remove level\/\d+\.ldb/])
      expect(steps).toContainEqual(expect.stringMatching(seen));
  },
);

test('without space for the copy the start is refused, and nothing is lost', async () => {
  await using directory = await temporaryDirectory();
  using disk = await SmallDisk.mount(directory.path, 120);
  const options = levelOptions(join(disk.reach(directory.path), 'log'));
  const written = Array.from({ length: 30 }, (_, at) =>
    entry(at + 1, 1, new Uint8Array(mebibyte).fill(at)),
  );
  await writeLevelLog(
    options.directory,
    written.map((one) => batch({ entries: [one] })),
  );
  disk.fill(40);

  expect(await rejection(openLevelLogStore(options))).toMatchObject({
    code: 'DISK_FULL',
    message: expect.stringMatching(/needs 5\d MiB of free space, and the disk has [34]\d MiB/),
  });

  // Another process takes the space during the copy.
  disk.fill(60);
  let nowMs = 0;
  const monotonicMs = (): number => {
    nowMs += 5000;
    return nowMs;
  };
  const clock = Object.assign(new SystemClock(), { monotonicMs });
  const logger = { ...silentLogger, info: () => void disk.fill(0) };
  expect(await rejection(openLevelLogStore({ ...options, clock, logger }))).toMatchObject({
    code: 'DISK_FULL',
    message: expect.stringMatching(/the log cannot be written/),
  });
  expect(await readdir(join(options.directory, 'segments'))).toEqual([]);

  disk.fill(56);
  await using store = await openLevelLogStore(options);
  const found = await readAll(store, 1, 30);
  expect(found.map(({ payload }) => payload.at(-1))).toEqual(written.map((_, at) => at));
  expect(await new LogReserve(options.directory).freeBytes()).toBeGreaterThan(54 * mebibyte);
});

test.each([
  ['a new directory', null],
  ...earlierLogs.map((one) => [`the migrated ${one.name} of ${one.version}`, one] as const),
] as const)('the last release opens and continues %s', async (_case, earlier) => {
  await using directory = await (earlier === null ? temporaryDirectory() : unpackEarlier(earlier));
  if (earlier === null) claimDataDirectory(directory.path, { clusterId: 'new', node: 'n1' });
  const options = optionsOfNode(directory.path);
  const own = await openLevelLogStore(options);
  await own.close();
  await raiseFormat(directory.path);
  const first = own.opened.lastIndex + 1;

  released.claimDataDirectory(directory.path, {
    clusterId: options.clusterId,
    node: options.nodeId,
  });
  const back = await released.openLevelLogStore(options);
  if (earlier !== null) await expectRecorded(back, earlier.recorded);
  await back.write(batch({ hardState: hardState(9, 'n2'), entries: entries(first, first + 3, 9) }));
  await back.write(batch({ snapshot: snapshot(first, 9) }));
  await back.close();

  await using again = await openLevelLogStore(options);
  expect([back.disk, again.disk]).toEqual([own.disk, own.disk]);
  expect(again.opened.hardState).toEqual(hardState(9, 'n2'));
  expect(await readAll(again, first + 1, first + 3)).toEqual(entries(first + 1, first + 3, 9));
});
