import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { silentLogger } from '../../../base/logger.ts';
import { readSurvivingNode } from '../../../cli/restore/surviving-node.ts';
import { openLevelLogStore } from '../../../log-store/index.ts';
import { expectRecorded, optionsOfNode } from '../recorded-log.ts';
import { overwrite, segmentPath, sizesOf } from '../segment-site.ts';
import {
  batch,
  entries,
  entry,
  filesOf,
  hardState,
  levelOptions,
  readAll,
  rejection,
  snapshot,
  temporaryDirectory,
} from '../support.ts';
import { earlierLogs, expectNoLevelEntries, unpackEarlier } from './earlier-logs.ts';
import { writeLevelLog } from './level-log.ts';

test.each(earlierLogs)(
  'the log $name of $version is copied once, and is then written like any other',
  async (earlier) => {
    await using directory = await unpackEarlier(earlier);
    const { logger, events } = eventLog();
    const options = { ...optionsOfNode(directory.path), segmentSizes: sizesOf(1e5, 1e6), logger };
    const { firstIndex, lastIndex, term } = earlier.recorded;

    const first = await openLevelLogStore(options);
    await first.close();
    await expectNoLevelEntries(options.directory);
    const second = await openLevelLogStore(options);
    await expectRecorded(second, earlier.recorded);
    const kept = await readAll(second, firstIndex + 9, lastIndex - 3);
    const added = entries(lastIndex - 2, lastIndex + 2, term + 1);
    const { index, term: lastTerm } = kept.shift() ?? entry(0, 0);
    await second.write(batch({ truncateFrom: lastIndex - 2, entries: added }));
    await second.write(batch({ snapshot: snapshot(index, lastTerm) }));
    await second.close();

    await using third = await openLevelLogStore(options);
    const found = await readAll(third, index + 1, third.opened.lastIndex);
    expect(found.map(textOf)).toEqual([...kept, ...added].map(textOf));
    expect(third.disk).toEqual(first.disk);
    expect(events.filter(([event]) => event === 'log-store-migrated')).toHaveLength(1);
  },
);

test.each(earlierLogs)(
  'recover reads the log $name of $version, and changes nothing',
  async (earlier) => {
    await using directory = await unpackEarlier(earlier);
    const { directory: log } = optionsOfNode(directory.path);
    const before = await contentOf(log);

    {
      await using node = await readSurvivingNode(directory.path, new SystemClock());
      await expectRecorded(node.store, earlier.recorded);
    }

    expect(await contentOf(log)).toEqual(before);
  },
);

test('a copied entry is repaired from another member', async () => {
  await using directory = await temporaryDirectory();
  const written = entries(1, 9);
  await writeLevelLog(directory.path, [batch({ entries: written })]);
  await (await openLevelLogStore(levelOptions(directory.path))).close();
  const path = segmentPath(directory.path, 1);
  await overwrite(path, (await readFile(path)).indexOf('payload 4 of'), Uint8Array.of(0));
  const peer = async (index: number) => written[index - 1] ?? ('lacking' as const);

  await using store = await openLevelLogStore({
    ...levelOptions(directory.path),
    peers: () => [peer],
  });

  expect(await readAll(store, 1, 9)).toEqual(written);
});

test('a log without entries keeps its vote', async () => {
  await using directory = await temporaryDirectory();
  await writeLevelLog(directory.path, [batch({ hardState: hardState(3, 'n2') })]);
  const before = await openLevelLogStore(levelOptions(directory.path));
  await before.write(batch({ entries: entries(1, 2, 3) }));
  await before.close();

  await using store = await openLevelLogStore(levelOptions(directory.path));

  expect(store.opened.hardState).toEqual(hardState(3, 'n2'));
  expect(await readAll(store, 1, 2)).toEqual(entries(1, 2, 3));
});

test('a slow migration logs its progress, and holds the lock throughout', async () => {
  await using directory = await temporaryDirectory();
  await writeLevelLog(directory.path, [batch({ entries: entries(1, 5000) })]);
  const { logger, events } = eventLog();
  let nowMs = 0;
  let second: Promise<unknown> | undefined;
  const clock = Object.assign(new SystemClock(), {
    monotonicMs: () => {
      if (events.length === 1)
        second ??= rejection(openLevelLogStore(levelOptions(directory.path)));
      nowMs += 5000;
      return nowMs;
    },
  });
  const segmentSizes = sizesOf(20_000, 1e6);

  await using _store = await openLevelLogStore({
    ...levelOptions(directory.path),
    logger,
    clock,
    segmentSizes,
  });

  const progress = events.flatMap(([event, fields]) =>
    event === 'log-store-migrating' ? [fields] : [],
  );
  expect(progress.at(0)).toMatchObject({ step: 'copy', percent: expect.closeTo(10, -1.3) });
  expect(progress.at(-1)).toEqual({ step: 'delete', percent: 100 });
  expect(await second).toMatchObject({ code: 'DATA_IN_USE' });
});

function eventLog() {
  const events: (readonly [string, unknown])[] = [];
  const info = (event: string, fields?: unknown): void => void events.push([event, fields]);
  return { events, logger: { ...silentLogger, info } };
}

function textOf({ index, term, payload }: ReturnType<typeof entry>): string {
  return `${index} ${term} ${payload.toBase64()}`;
}

async function contentOf(directory: string): Promise<readonly string[]> {
  const names = await filesOf(directory);
  return await Promise.all(
    names.map(async (name) => `${name} ${hash('sha256', await readFile(join(directory, name)))}`),
  );
}
