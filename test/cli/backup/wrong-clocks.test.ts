import { expect, test, vi } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { LogCopy, type LogCopyOptions } from '../../../cli/backup/copy-log.ts';
import { renderStorage } from '../../../cli/status/storage-text.ts';
import { openBackup } from '../../../node/backup/open-backup.ts';
import { isWorthRequesting, retained } from '../../../node/backup/retention.ts';
import { directoryStore } from '../../../node/backup/store/directory-store.ts';
import { BackupLeases } from '../../../node/cluster/backup-leases.ts';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import { datedBackup, datedEntries } from '../../node/backup/dated-backup.ts';
import { memoryStore } from '../../node/backup/memory-store.ts';
import { snapshotAt } from '../../node/backup/numbered-log.ts';
import { clusterWith } from '../../support/cluster-status.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { playNodes } from './played-nodes.ts';

// A cluster has committed once a day for thirty days, with snapshots 25, 18, 11 and 4 days ago.

const dayMs = 86_400_000;
const startMs = Date.now() - 30 * dayMs;
const day = (number: number): number => startMs + number * dayMs;
const history = {
  commitsMs: Array.from({ length: 29 }, (_, at) => day(at + 1)),
  endMs: day(30),
  snapshotsMs: { 5: day(5.1), 12: day(12.1), 19: day(19.1), 26: day(26.1) },
};

/** The error of each clock in days; null for a node that is down. */
interface Clocks {
  readonly own: number;
  readonly nodes: readonly (number | null)[];
  /** What the nodes report as their confirmed time. Version 0.6.0 reports none. */
  readonly confirmed?: number;
}

async function backupOfHistory() {
  const store = { ...memoryStore(new Map()), location: 's3://backups/shop' };
  await datedBackup(history, store);
  const run = async ({ own, nodes, confirmed }: Clocks, options: Partial<LogCopyOptions>) => {
    const timeAt = (days: number): number => Date.now() + days * dayMs;
    const snapshots = (): Partial<NodeStatus> =>
      confirmed === undefined
        ? {}
        : ({ snapshots: { held: [], confirmedClockMs: timeAt(confirmed) } } as never);
    const backups = new BackupLeases(new SystemClock(), null);
    await using cluster = await playNodes(
      datedEntries(history.commitsMs),
      nodes.map((days, at) => ({
        isDown: days === null,
        backups: at === 0 ? backups : undefined,
        status: () => ({ clockMs: timeAt(days ?? 0), ...snapshots() }),
      })),
    );
    const clock = Object.assign(new SystemClock(), { wallMs: () => timeAt(own) });
    const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };
    const request = { store, admin: cluster.admin, isFollowed: false, ...options };
    await new LogCopy(request, { terminal, clock }).run(new AbortController().signal);
    const disk = { freeBytes: 0, logBytes: 0, mysqlBytes: 0, fullInHours: null };
    const shown = clusterWith({ disk, backups: backups.status() } as never);
    return {
      ...(await openBackup(store)),
      output: terminal.line.mock.calls.join('\n'),
      status: renderStorage(shown, { colours: false, nowMs: Date.now() }).replaceAll(/\s+/g, ' '),
    };
  };
  return { run, store };
}

test.for<[string, Clocks, number, string | null]>([
  ['all clocks are right', { own: 0, nodes: [0, 0, 0] }, 12, null],
  ['a node is down', { own: 0, nodes: [0, 0, null] }, 12, null],
  ['a clock is a minute off', { own: 0, nodes: [0, 1 / 1440, 0] }, 12, null],
  ['the only node has run for a while', { own: 0, nodes: [0], confirmed: 0 }, 12, null],
  [
    "the command's host is ahead",
    { own: 20, nodes: [0, 0, 0] },
    12,
    'host is 20 d ahead of the clock of n',
  ],
  [
    'the node that runs it is ahead',
    { own: 20, nodes: [20, 0, 0] },
    12,
    'n1 is 20 d ahead of the clock of n',
  ],
  [
    'one of two clocks is ahead',
    { own: 20, nodes: [20, 0, null] },
    12,
    '20 d ahead of the clock of n2',
  ],
  ['a node is behind', { own: 0, nodes: [0, 0, -20] }, 5, '20 d ahead of the clock of n3'],
  ['only a node that is ahead answers', { own: 20, nodes: [20, null, null] }, 5, 'only one node'],
  ['all clocks have jumped', { own: 20, nodes: [20, 20, 20], confirmed: 0 }, 12, 'set forward'],
])('retention removes only what is old when %s', async ([, clocks, oldest, reason]) => {
  const backup = await backupOfHistory();

  const { identity, output, status } = await backup.run(clocks, { keepDays: 14 });

  expect(identity.snapshots[0]?.index).toBe(oldest);
  expect(identity.oldestPiece).toBe(oldest === 5 ? 1 : oldest + 1);
  const said = [
    /old data is kept: (.*)/.exec(output),
    /in its last run, because (.*)/.exec(status),
  ];
  const wanted = reason && expect.stringContaining(reason);
  expect(said.map((found) => found?.[1] ?? null)).toEqual([wanted, wanted]);
});

test.for<[string, Clocks, number]>([
  ['one clock', { own: 20, nodes: [20, 0, 0] }, 1],
  ['all clocks', { own: 20, nodes: [20, 20, 20] }, 2],
])('a proof beside %s ahead postpones no later proof', async ([, clocks, count]) => {
  const backup = await backupOfHistory();
  const prove = vi.fn(() => Promise.resolve(''));

  await backup.run(clocks, { prove });
  const { identity } = await backup.run({ own: 0, nodes: [0, 0, 0] }, { prove });

  expect(prove).toHaveBeenCalledTimes(count);
  expect(Date.parse(identity.provenAt ?? '')).toBeLessThanOrEqual(Date.now() + 60_000);
  await backup.run({ own: 1.1, nodes: [1.1, 1.1, 1.1] }, { prove });
  expect(prove).toHaveBeenCalledTimes(count + 1);
});

test('a proof that fails while the clocks are ahead still counts afterwards', async () => {
  const backup = await backupOfHistory();
  const right = { own: 0, nodes: [0, 0, 0] };
  const failing = { keepDays: 14, prove: () => Promise.reject(new Error('it differs')) };

  await backup.run(right, { prove: () => Promise.resolve('') });
  await expect(backup.run({ own: 2, nodes: [2, 2, 2] }, failing)).rejects.toThrow('it differs');
  await expect(backup.run(right, failing)).rejects.toThrow('it differs');

  expect((await openBackup(backup.store)).identity.snapshots).toHaveLength(4);
});

test('a backup does not claim a time that only the sender of its log has reached', async () => {
  const backup = await backupOfHistory();

  // The admin ports send watermarks by this machine's clock.
  const { segments } = await backup.run({ own: -0.5, nodes: [0, -0.5, -0.5] }, {});

  expect(Date.parse(segments.at(-1)?.completeUntil ?? '')).toBeLessThan(Date.now() - 0.4 * dayMs);
});

test('a commit that is dated years ahead does not stop retention', async () => {
  const commitsMs = history.commitsMs.with(2, day(9000));
  const { backup } = await datedBackup({ ...history, commitsMs });

  expect(retained(backup, day(16))?.snapshots[0]?.index).toBe(12);
});

test('a snapshot and commits that are dated behind do not make recent history look old', async () => {
  const commitsMs = history.commitsMs.slice(0, 16);
  const { backup } = await datedBackup({
    commitsMs: [...commitsMs, day(9), day(9)],
    endMs: day(30),
    snapshotsMs: { 5: day(5.1), 12: day(12.1), 18: day(9) },
  });

  expect(retained(backup, day(16.5))?.snapshots[0]?.index).toBe(12);
});

test('a snapshot from the future postpones no other, and is not replaced again and again', async () => {
  const writer = await datedBackup({ ...history, snapshotsMs: { 12: day(900) } });
  const isDueOn = (number: number): boolean => {
    const takenAt = new Date(day(number)).toISOString();
    return isWorthRequesting({ ...snapshotAt(29).manifest, takenAt, bytes: 1e9 }, writer.backup);
  };

  expect(isDueOn(30)).toBe(true);
  const copiedAt = new Date(day(30)).toISOString();
  await writer.updateIdentity(({ snapshots }) => ({
    snapshots: snapshots.map((one) => ({ ...one, copiedAt })),
  }));
  expect([31, 37.1].map(isDueOn)).toEqual([false, true]);
});

test('the lag of a backup with slow uploads is the age of its data', async () => {
  using directory = temporaryDirectory();
  const clock = new FakeClock();
  const backups = new BackupLeases(clock, null);
  await using cluster = await playNodes(datedEntries([1000]), [{ backups }]);
  const plain = directoryStore(directory.path);
  const store: typeof plain = {
    ...plain,
    forWriter: async (checkOwner) => {
      const own = await plain.forWriter(checkOwner);
      const put: typeof own.put = async (name, bytes) => {
        if (name.endsWith('.log')) {
          cluster.log.commit(cluster.log.append(1, null));
          clock.advance(21_000);
        }
        await own.put(name, bytes);
      };
      return { ...own, put };
    },
  };
  const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };

  const request = { store, admin: cluster.admin, isFollowed: false };
  await new LogCopy(request, { terminal, clock: new SystemClock() }).run(
    new AbortController().signal,
  );

  expect(backups.status()).toMatchObject([{ report: { index: 1 }, ageMs: 21_000 }]);
});
