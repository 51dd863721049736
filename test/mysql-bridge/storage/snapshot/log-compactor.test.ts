import { expect, test } from 'vitest';
import { silentLogger } from '../../../../base/logger.ts';
import { emptyRecord } from '../../../../mysql-bridge/replication/ledger/ledger-state.ts';
import { transferPolls } from '../../../../mysql-bridge/storage/snapshot/core/log-holds.ts';
import type {
  TimedSnapshot,
  TransferProgress,
} from '../../../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { LogCompactor } from '../../../../mysql-bridge/storage/snapshot/log-compactor.ts';
import {
  type LogStart,
  withLogStart,
} from '../../../../mysql-bridge/storage/snapshot/log-start.ts';
import { SnapshotMemory } from '../../../../mysql-bridge/storage/snapshot/snapshot-memory.ts';
import type { SnapshotParts } from '../../../../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import { label, reportingPeer } from './core/reporting-peer.ts';

const hourMs = 3_600_000;

/** A node with entries of one byte, whose MySQL is always `lag` entries behind its log. */
function laggingNode(lag: number, { isHeldLogFixed = true, space = 1e12, tables = 0 } = {}) {
  const time = { hours: 0, aheadHours: 0 };
  const log = { firstIndex: 1, lastIndex: 0, membersKnownFrom: 0 };
  const applied = (): number => log.lastIndex - lag;
  const storage = {
    memory: null,
    held: [] as TimedSnapshot[],
    keep: (kept: readonly number[]) => {
      storage.held = storage.held.filter(({ index }) => kept.includes(index));
    },
    server: { tableBytes: async () => tables },
    starts: [] as readonly LogStart[],
    freeBytes: async () => ({ log: space - (log.lastIndex - log.firstIndex + 1) }),
    addStart: (start: LogStart, reachedIndex: number) => {
      storage.starts = withLogStart(storage.starts, start, reachedIndex);
      return Promise.resolve();
    },
  };
  const parts = {
    storage,
    limits: {
      everyLogBytes: 10,
      logBytesMin: 0,
      heldLogBytes: 100,
      isHeldLogFixed,
      everyMs: 24 * hourMs,
      pollMs: 5000,
    },
    installation: { version: '9.7.4' },
    raft: {
      get status() {
        const membership = { incoming: Array(3).fill({ kind: 'voter' }) };
        const ends = { commitIndex: log.lastIndex, persistedIndex: log.lastIndex };
        return { id: 'n1', ...log, ...ends, appliedIndex: applied(), membership };
      },
      describeSnapshot: (index: number) =>
        log.membersKnownFrom <= index && index <= applied() ? { membership: null } : null,
      compact: (upTo: number) => {
        log.firstIndex = upTo + 1;
      },
    },
    ledger: {
      get ledgerIndex() {
        return log.lastIndex;
      },
      get record() {
        const record = emptyRecord(4);
        return { ...record, settled: { ...record.settled, index: log.lastIndex } };
      },
      purge: async (index: number) => index,
    },
    bridge: {
      state: { kind: 'replica' },
      get status() {
        return { appliedIndex: applied() };
      },
      makeDurable: async () => true,
    },
    lostIndex: () => null,
    logBytesAfter: async (index: number) => log.lastIndex - Math.max(index, log.firstIndex - 1),
    clock: {
      monotonicMs: () => time.hours * hourMs,
      wallMs: () => (time.hours + time.aheadHours) * hourMs,
      delay: async () => undefined,
    },
    logger: silentLogger,
  } as unknown as SnapshotParts;
  const memory = new SnapshotMemory(parts);
  return { log, storage, time, memory, compactor: new LogCompactor(parts, memory) };
}

test.for([0, 1, 250])('a log is compacted while MySQL stays %i entries behind it', async (lag) => {
  const { log, storage, compactor } = laggingNode(lag);

  for (log.lastIndex = 300; log.lastIndex <= 3000; log.lastIndex += 100) {
    await compactor.poll([], []);

    expect(log.firstIndex - 1).toBeLessThanOrEqual(log.lastIndex - lag);
    expect(log.firstIndex - 1).toBeLessThanOrEqual(storage.starts.at(-1)?.index ?? 0);
    expect(log.lastIndex - log.firstIndex).toBeLessThan(2 * lag + 300);
  }
});

test('compaction goes on after Raft has forgotten the members of a waiting record', async () => {
  const { log, compactor } = laggingNode(1);
  log.lastIndex = 300;
  await compactor.poll([], []);

  log.membersKnownFrom = 350;
  for (log.lastIndex = 400; log.lastIndex <= 700; log.lastIndex += 100)
    await compactor.poll([], []);

  expect(log.firstIndex).toBeGreaterThan(500);
});

const epoch = new Date(0).toISOString();

test.for([
  { away: 'member', tables: 1000, space: 1e12, held: 1000 },
  { away: 'member', tables: 1000, space: 1400, held: 700 },
  { away: 'member', tables: 10, space: 1400, held: 100 },
  { away: 'backup', tables: 10, space: 1400, held: 700 },
  { away: 'backup', tables: 1000, space: 1400, isHeldLogFixed: true, held: 100 },
])('the log that is held follows the disk and the cost of a clone: %o', async (given) => {
  const { log, memory, compactor } = laggingNode(0, { isHeldLogFixed: false, ...given });
  const peers = given.away === 'member' ? [{ id: 'n2', reported: null }] : [];
  if (given.away === 'backup') memory.merge({ readers: [{ name: 'b', index: 0, seenAt: epoch }] });

  while (log.firstIndex === 1) {
    log.lastIndex += 50;
    await compactor.poll(peers, []);
  }

  expect(log.lastIndex - 50).toBe(given.held);
});

test.for([
  { took: 30, waited: 23, isKept: true },
  { took: 30, waited: 25, isKept: false },
  { took: 1, waited: 9, isKept: true },
  { took: 1, waited: 11, isKept: false },
  { took: 30, waited: 0, space: 1100, isKept: false },
])('a snapshot waits for its reader, with a log over the limit (hours): %o', async (given) => {
  const { log, storage, time, compactor } = laggingNode(0, given);
  storage.held = [{ ...label(5), takenAt: epoch, tookMs: given.took * hourMs }];
  time.hours = given.took + given.waited;

  for (log.lastIndex = 1000; log.lastIndex < 1003; log.lastIndex += 1) await compactor.poll([], []);

  expect([storage.held.length === 1, log.firstIndex === 6]).toEqual([given.isKept, given.isKept]);
});

test('a snapshot stays while its backup is silent, and goes when the backup has it', async () => {
  const { log, storage, time, memory, compactor } = laggingNode(0);
  const backup = { name: 'b', index: 9, seenAt: epoch };
  log.lastIndex = 9;
  storage.held = [{ ...label(5), takenAt: epoch }];
  memory.merge({ readers: [{ ...backup, snapshotIndex: 5 }] });
  time.hours = 3;

  await compactor.poll([], []);
  expect(storage.held).toHaveLength(1);

  memory.merge({ readers: [backup] });
  await compactor.poll([], []);
  expect(storage.held).toEqual([]);
});

test('a snapshot that a rebuild will use stays beside a newer one, with the log after it', async () => {
  const { log, storage, compactor } = laggingNode(0);
  storage.held = [5, 60].map((index) => ({ ...label(index), takenAt: epoch }));
  const poll = async (pending: number[]) => {
    for (log.lastIndex = 90; log.lastIndex < 93; log.lastIndex += 1)
      await compactor.poll([], pending);
    return [storage.held.map(({ index }) => index), log.firstIndex];
  };

  expect(await poll([5])).toEqual([[5, 60], 6]);
  expect(await poll([])).toEqual([[60], 61]);
});

test.for([
  { end: 'has it', polls: 1, fetching: null },
  { end: 'has been silent for long', polls: transferPolls, fetching: undefined },
])('a snapshot stays beside a newer one until the node that fetches it $end', async (given) => {
  const { log, storage, compactor } = laggingNode(0);
  log.lastIndex = 90;
  storage.held = [5, 60].map((index) => ({ ...label(index), takenAt: epoch }));
  const heldAfter = async (polls: number, fetching?: TransferProgress | null) => {
    const peer =
      fetching === undefined ? { id: 'n2', reported: null } : reportingPeer('n2', 90, { fetching });
    for (let poll = 0; poll < polls; poll += 1) await compactor.poll([peer], []);
    return storage.held.map(({ index }) => index);
  };
  const progress = { index: 5, donor: 'n1', bytes: 1, totalBytes: 9, bytesPerSecond: 1 };

  expect(await heldAfter(1, progress)).toEqual([5, 60]);
  expect(await heldAfter(2)).toEqual([5, 60]);
  expect(await heldAfter(given.polls, given.fetching)).toEqual([60]);
});

test('a clock that is ahead for a minute removes neither a snapshot nor the log of a reader', async () => {
  const { log, storage, time, memory, compactor } = laggingNode(0);
  storage.held = [{ ...label(60), takenAt: epoch }];
  memory.merge({ readers: [{ name: 'b', index: 5, seenAt: epoch }] });
  const poll = async (): Promise<unknown> => {
    const peers = [reportingPeer('n2', 90, {}, { clockMs: time.hours * hourMs })];
    memory.observe(peers);
    for (log.lastIndex = 90; log.lastIndex < 93; log.lastIndex += 1) await compactor.poll([], []);
    return [storage.held.length, log.firstIndex];
  };

  time.aheadHours = 480;
  expect(await poll()).toEqual([1, 6]);
  Object.assign(time, { hours: 73, aheadHours: 0 });
  expect(await poll()).toEqual([0, 81]);
});

test('a snapshot that is dated in the future is kept for as long as any other', async () => {
  const { log, storage, time, compactor } = laggingNode(0);
  log.lastIndex = 9;
  storage.held = [label(5)];
  const heldAfter = async (hours: number): Promise<number> => {
    time.hours = hours;
    await compactor.poll([], []);
    return storage.held.length;
  };

  expect([await heldAfter(0), await heldAfter(23), await heldAfter(25)]).toEqual([1, 1, 0]);
});

test.for([480, -480])('a node whose clock is %i hours off dates a copy by the others', (hours) => {
  const { time, memory } = laggingNode(0);
  time.hours = 1000;
  time.aheadHours = hours;

  memory.observe(['n2', 'n3'].map((id) => reportingPeer(id, 9, {}, { clockMs: 1000 * hourMs })));

  expect(Date.parse(memory.dateCopy()) / hourMs).toBeCloseTo(1000);
});
