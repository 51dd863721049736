import { readFile } from 'node:fs/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Clock, SystemClock } from '../../base/clock.ts';
import { type LevelLogStore, openLevelLogStore } from '../../log-store/index.ts';
import type { PeerLog } from '../../log-store/peer-logs.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { logIndex } from '../../raft/core/types.ts';
import { eventually, until } from '../support/eventually.ts';
import { overwrite, SegmentSite, segmentPath } from './segment-site.ts';
import { batch, entries, entry, hardState, levelOptions, readAll, snapshot } from './support.ts';

// A damaged entry is replaced by the same entry of another member, and by nothing else (H25).

const content = [...entries(1, 10, 1), ...entries(11, 20, 2)];
const corrupt = { code: 'LOG_STORE_CORRUPT' };
const silent: PeerLog = () => Promise.resolve('unknown');
const hanging: PeerLog = () => new Promise(() => undefined);

function peerWith(held: readonly Entry[]): PeerLog {
  return (index) => Promise.resolve(held.find((one) => one.index === index) ?? 'lacking');
}

/** Time passes only in delays, and each takes a millisecond. */
function hastyClock(): Clock {
  const real = new SystemClock();
  let nowMs = 0;
  return {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    every: (ms, task) => real.every(ms, task),
    delay: async (ms, options) => {
      await real.delay(1, options);
      nowMs += ms;
    },
  };
}

/** Ten batches of two entries in one segment. The sixth replaces an entry of an older term. */
async function writeLog(end: 'stop' | 'crash' = 'stop'): Promise<SegmentSite> {
  const site = await SegmentSite.create();
  for (let at = 0; at < content.length; at += 2) {
    if (at === 10) await site.store.write(batch({ entries: [entry(11, 1, 'replaced')] }));
    await site.store.write(batch({ truncateFrom: at + 1, entries: content.slice(at, at + 2) }));
  }
  if (end === 'stop') await site.store.close();
  return site;
}

function openWith(path: string, peers: readonly PeerLog[], clock: Clock = new SystemClock()) {
  return openLevelLogStore({ ...levelOptions(path), clock, peers: () => peers });
}

async function damage(path: string, ...indexes: readonly number[]): Promise<void> {
  const bytes = await readFile(segmentPath(path, 1));
  for (const index of indexes)
    await overwrite(segmentPath(path, 1), bytes.indexOf(`payload ${index} of`), Uint8Array.of(0));
}

async function expectWholeWithoutPeers(path: string, first = 1): Promise<void> {
  await using store = await openLevelLogStore(levelOptions(path));
  expect(await readAll(store, first, 20)).toEqual(content.slice(first - 1));
}

test.for(['stop', 'crash'] as const)(
  'after a %s, damaged entries get back their bytes, though a member hangs',
  async (end) => {
    await using site = await writeLog(end);
    const path = await site.copy();
    await damage(path, 1, 4, 5, 11, 20);

    await using store = await openWith(path, [hanging, peerWith(content)]);

    expect(await readAll(store, 1, 20)).toEqual(content);
    expect(await readFile(segmentPath(path, 1))).toEqual(await readFile(segmentPath(site.path, 1)));
  },
);

test('any overwritten range of a segment is repaired, also across headers and compacted entries', async () => {
  await using site = await writeLog('crash');
  await site.store.write(batch({ snapshot: snapshot(3) }));
  await site.store.close();
  const { length } = await readFile(segmentPath(site.path, 1));
  const bytes = fc.oneof(
    fc.uint8Array({ minLength: 1, maxLength: 4 }),
    fc.tuple(fc.nat(900), fc.nat(3)).map(([count, byte]) => Buffer.alloc(count, byte)),
  );
  const holes = fc.array(fc.tuple(fc.nat(length), bytes), { minLength: 1, maxLength: 3 });

  await fc.assert(
    fc.property(holes, async (all) => {
      const path = await site.copy();
      for (const [offset, garbage] of all) await overwrite(segmentPath(path, 1), offset, garbage);

      await using store = await openWith(path, [peerWith(content)]);
      expect(await readAll(store, 4, 20)).toEqual(content.slice(3));
      await store.close();

      await expectWholeWithoutPeers(path, 4);
    }),
    { numRuns: 25 },
  );
});

test('a running store finds and repairs damage that nobody reads, again and again', async () => {
  await using site = await writeLog();
  await using store = await openWith(site.path, [peerWith(content)], hastyClock());

  for (const index of [7, 3].map(logIndex)) {
    await damage(site.path, index);
    await eventually(
      async () => (await store.repairer?.lend(index)) ?? null,
      'the entry is intact',
    );
  }

  await store.close();
  await expectWholeWithoutPeers(site.path);
});

test('two damaged logs open without a third, and repair each other', async () => {
  await using site = await writeLog();
  const other = await site.copy();
  await damage(site.path, 4);
  await damage(other, 5);
  const stores: LevelLogStore[] = [];
  const peer =
    (at: number): PeerLog =>
    async (index) =>
      (await stores[at]?.repairer?.lend(index)) ?? 'unknown';

  await using one = await openWith(site.path, [peer(1), silent]);
  await using two = await openWith(other, [peer(0), silent]);
  stores.push(one, two);

  for (const store of stores) expect(await readAll(store, 1, 20)).toEqual(content);
});

test.for([
  ['of another term', entries(1, 20, 3)],
  ['of another log', content.map(({ index, term }) => entry(index, term, 'foreign'))],
] as const)(
  'an entry %s repairs nothing, and the read that needs it ends the store',
  async ([, held]) => {
    await using site = await writeLog('crash');
    await damage(site.path, 4);
    await expect(openWith(await site.copy(), [peerWith(held)])).rejects.toMatchObject(corrupt);
    await site.store.close();

    await using store = await openWith(site.path, [peerWith(held)], hastyClock());

    await expect(readAll(store, 4, 4)).rejects.toMatchObject(corrupt);
    await expect(store.write(batch({ hardState: hardState(9) }))).rejects.toMatchObject(corrupt);
  },
);

test('an entry is lost only when all members say that they lack it, and a compaction removes it', async () => {
  await using site = await writeLog();
  await damage(site.path, 4);
  const peers = [peerWith([]), silent];
  await using store = await openWith(site.path, peers, hastyClock());
  await until(() => store.repairer?.hasDamage === true, 'the damage is found');
  expect(store.repairer?.lostIndex).toBeNull();

  peers.pop();
  await until(() => store.repairer?.lostIndex === 4, 'the entry is lost');
  await store.write(batch({ snapshot: snapshot(5) }));

  expect(store.repairer?.lostIndex).toBeNull();
  await store.close();
  await expectWholeWithoutPeers(site.path, 6);
});

test('an entry that is truncated while it is fetched does not overwrite its successor', async () => {
  await using site = await writeLog();
  await damage(site.path, 15);
  const [asked, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const slow: PeerLog = async (index) => {
    asked.resolve();
    await answer.promise;
    return await peerWith(content)(index);
  };
  await using store = await openWith(site.path, [slow]);
  await asked.promise;

  await store.write(batch({ truncateFrom: 15, entries: entries(15, 16, 3) }));
  answer.resolve();
  await store.repairer?.repair(logIndex(15));

  expect(await readAll(store, 15, 16)).toEqual(entries(15, 16, 3));
  expect(store.repairer?.hasDamage).toBe(false);
});
