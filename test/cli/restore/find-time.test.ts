import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { runLog } from '../../../cli/backup/run-log.ts';
import { planFromStore, planText } from '../../../cli/restore/plan-restore.ts';
import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import type { ObjectStore } from '../../../node/backup/store/object-store.ts';
import { gtidOf } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { addDatedSnapshot, datedBackup, datedEntries } from '../../node/backup/dated-backup.ts';
import { memoryStore } from '../../node/backup/memory-store.ts';

const hour = (number: number): number => 1_700_000_000_000 + number * 3_600_000;
const gtid = (at: number): string => formatGtid(gtidOf(at));

/** The restore point and its snapshot, or the refusal. */
async function planned(store: ObjectStore, ms: number, nowMs = Infinity): Promise<string> {
  return await planFromStore(store, { kind: 'to-time', ms, nowMs }, {}).then(
    ({ last, source }) => `${last} from ${source.starts[0]?.index ?? 'nothing'}`,
    (thrown) => `${thrown.code}: ${thrown.message}`,
  );
}

async function storeOf(hours: readonly number[], end: number, more = {}): Promise<ObjectStore> {
  return (await datedBackup({ commitsMs: hours.map(hour), endMs: hour(end), ...more })).backup
    .store;
}

test.for([1, 1e6])(
  'commits after one that is dated ahead are not omitted (segments of %i bytes)',
  async (segmentBytes) => {
    const store = await storeOf([1, 480, 3, 4, 5, 7], 8, { segmentBytes });

    expect(await planned(store, hour(6))).toMatch(
      new RegExp(`^RESTORE_MOMENT_UNKNOWN.*--to-gtid ${gtid(5)} .*--before-gtid ${gtid(2)} `),
    );
    expect(await planned(store, hour(0.5))).toBe('0 from nothing');
  },
);

test.for<[string, readonly number[], number, string]>([
  ['the next commit is dated ahead', [1, 480, 5], 6, `--to-gtid ${gtid(2)}`],
  ['the last commit is dated ahead', [1, 480], 6, `--to-gtid ${gtid(2)}`],
  ['a later commit is dated behind', [1, 4, -480], 6, `--before-gtid ${gtid(2)}`],
  ['the last included commit is dated behind', [1, -480, 5], 6, `--before-gtid ${gtid(2)}`],
  ['the end of the backup is dated ahead', [1, 2], 480, 'but ended earlier. Give --to-gtid'],
])('a restore is refused if %s', async ([, hours, end, advice]) => {
  expect(await planned(await storeOf(hours, end), hour(3), hour(7))).toContain(advice);
});

test('a commit that arrived before its own date stays in doubt after that date', async () => {
  const store = await storeOf([1, 4, 5], 6, { arrivalsMs: [1, 2, 5].map(hour) });

  expect(await planned(store, hour(3))).toContain(`--to-gtid ${gtid(2)}`);
  expect(await planned(store, hour(4.5))).toBe('2 from nothing');
});

interface Seconds {
  readonly dated: readonly number[];
  /** The true times, if a continuous backup ran. */
  readonly arrived?: readonly number[];
  readonly end?: number;
}

const steadilyAhead = { dated: [105, 106, 107, 108, 905], arrived: [100, 101, 102, 103, 900] };
const farAhead = { dated: [400, 1200], arrived: [100, 900] };
const steppedBack = { dated: [100, 905, 902] };

test.for<[string, Seconds, number, RegExp]>([
  ['5 s ahead, among commits', steadilyAhead, 106.5, /^2 .*5 s earlier.*--to-gtid \S+:3 /],
  ['5 s ahead, far from commits', steadilyAhead, 500, /^4 $/],
  ['5 s ahead, and the backup ends', { dated: [100, 905], end: 901 }, 500, /^1 $/],
  ['5 min ahead, just after a commit', farAhead, 901, /^refused .*--to-gtid \S+:2 /],
  ['5 min ahead, far from commits', farAhead, 800, /^1 $/],
  ['5 min ahead, and corrected', { dated: [400, 200], arrived: [100, 200] }, 900, /^2 $/],
  ['5 s back, long before', steppedBack, 500, /^1 $/],
  ['5 s back, meanwhile', steppedBack, 903, /^refused .*--to-gtid \S+:3 /],
  ['5 s back, long after', steppedBack, 990, /^3 $/],
  ['5 s back, under load', { dated: [1, 2, 3, 4, 5, 6, 1, 2, 3] }, 2.5, /^refused /],
  ['a failover to a clock just behind', { dated: [1, 3, 2, 4] }, 2.5, /^1 .*--to-gtid \S+:3 /],
])('a restore is refused only for a real doubt: %s', async ([, seconds, wanted, outcome]) => {
  const msAt = (second: number): number => hour(0) + 1000 * second;
  for (const segmentBytes of [1, 1e6]) {
    const { backup } = await datedBackup({
      commitsMs: seconds.dated.map(msAt),
      arrivalsMs: seconds.arrived?.map(msAt) ?? [],
      lagMs: 1000,
      endMs: msAt(seconds.end ?? 2000),
      segmentBytes,
    });
    const point = { kind: 'to-time', ms: msAt(wanted) } as const;

    const said = await planFromStore(backup.store, point, {}).then(
      (plan) => `${plan.last} ${/Warning: the clocks.*/.exec(planText(plan, point)) ?? ''}`,
      (thrown) => `refused ${thrown.message}`,
    );

    expect(said).toMatch(outcome);
  }
});

test('a day after a misdated commit, a restore ignores it and reads few objects', async () => {
  const hours = Array.from({ length: 300 }, (_, at) => at + 1).with(4, 9000);
  const store = await storeOf(hours, 301, { snapshotsMs: { 280: hour(280) } });
  const get = vi.spyOn(store, 'get');
  const read = (suffix: RegExp): number =>
    new Set(get.mock.calls.flat().filter((name) => suffix.test(name))).size;

  expect(await planned(store, hour(290.5))).toBe('290 from 280');
  expect(read(/^\d+\.json$/)).toBe(128);
  expect(await planned(store, hour(40.5))).toBe('40 from nothing');
  expect(await planned(store, hour(20.5))).toContain(`--to-gtid ${gtid(20)}`);
  expect(read(/\.log$/)).toBeLessThan(12);
});

test('the date of a snapshot neither admits it nor excludes it', async () => {
  const store = await storeOf([1, 2, 3, 4, 5], 6, { snapshotsMs: { 2: hour(480), 4: hour(-480) } });

  expect(await planned(store, hour(3.5))).toBe('3 from 2');
});

/** Adds the log after a snapshot with this date, as after a compaction. */
async function continued(writer: BackupWriter, dated: number): Promise<ObjectStore> {
  await writer.skipToSnapshot(await addDatedSnapshot(writer, 4, hour(dated)));
  for (const entry of datedEntries([1, 2, 3, 4, 5, 6].map(hour)).slice(4)) await writer.add(entry);
  await writer.save(hour(7));
  return writer.backup.store;
}

test('a wrong date around a gap in the log restores no other time', async () => {
  const before = (end: number) => datedBackup({ commitsMs: [hour(1)], endMs: hour(end) });

  expect(await planned(await continued(await before(1.5), -480), hour(3))).toContain('taken later');
  expect(await planned(await continued(await before(1.5), 480), hour(5.5))).toBe('5 from 4');
  const endAhead = await continued(await before(480), 4.1);
  expect(await planned(endAhead, hour(3))).toContain('but ended earlier');
  expect(await planned(endAhead, hour(5.5))).toBe('5 from 4');
});

test('a restore that rests on the date of a snapshot alone says so', async () => {
  const writer = await BackupWriter.open({ store: memoryStore(new Map()), clusterId: 'shop' });
  const store = await continued(writer, 4.1);
  const textAt = async (number: number): Promise<string> => {
    const point = { kind: 'to-time', ms: hour(number) } as const;
    return planText(await planFromStore(store, point, {}), point);
  };

  expect(await textAt(4.5)).toContain('Warning: only the date of the snapshot');
  expect(await textAt(5.5)).not.toContain('Warning');
});

test('a search by time finds commits around a misdated one, and reads no others', async () => {
  const store = await storeOf([1, 480, 3, 4, 5, 6, 7, -480], 9);
  const get = vi.spyOn(store, 'get');
  const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };
  const span = { sinceMs: hour(4.5), untilMs: hour(5.5) };

  await runLog(
    store,
    { ...span, table: null, only: null, rowsMin: null, limit: 9, isJson: true },
    { terminal },
  );

  expect(JSON.parse(terminal.line.mock.calls.join()).transactions).toMatchObject([
    { gtid: gtid(5) },
  ]);
  expect(get.mock.calls.flat().filter((name) => name.endsWith('.log')).length).toBeLessThan(3);
});

test('whatever a clock does for a while, a restore omits nothing, and is exact without a fault', async () => {
  const anyCase = fc.record({
    gaps: fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 2, maxLength: 12 }),
    first: fc.nat(11),
    length: fc.nat(3),
    error: fc.constantFrom(-480, -3, 0.1, 3, 480),
    lagMs: fc.constantFrom(undefined, 1000),
    wanted: fc.nat(11),
    segmentBytes: fc.constantFrom(1, 500, 1e6),
  });
  await fc.assert(
    fc.property(anyCase, async ({ gaps, first, length, error, wanted, ...options }) => {
      const hours = gaps.map((_, at) => gaps.slice(0, at + 1).reduce((a, b) => a + b) / 10);
      const dated = hours.map((one, at) =>
        first <= at && at < first + length ? one + error : one,
      );
      const count = 1 + (wanted % hours.length);
      const more = { ...options, arrivalsMs: hours.map(hour) };
      const store = await storeOf(dated, (hours.at(-1) ?? 0) + 1, more);

      const plan = await planned(store, hour((hours[count - 1] ?? 0) + 0.05));

      if (length === 0) expect(plan).toBe(`${count} from nothing`);
      else if (plan.startsWith('RESTORE')) expect(plan).toContain('--to-gtid');
      else expect(Number.parseInt(plan, 10)).toBeGreaterThanOrEqual(count);
    }),
    { numRuns: 100 },
  );
});
