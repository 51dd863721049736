import { beforeAll, expect, test, vi } from 'vitest';
import { BackupClock } from '../../../cli/backup/backup-clock.ts';
import { BackupMaintenance } from '../../../cli/backup/backup-maintenance.ts';
import type { LogNode } from '../../../cli/backup/cluster-log.ts';
import { runLog } from '../../../cli/backup/run-log.ts';
import { installStart } from '../../../cli/restore/install-start.ts';
import { planFromStore, planRestore, planText } from '../../../cli/restore/plan-restore.ts';
import { runRestore } from '../../../cli/restore/run-restore.ts';
import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { backUpSnapshot, snapshotName } from '../../../node/backup/backup-snapshot.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import { segmentName } from '../../../node/backup/manifests.ts';
import { openBackup } from '../../../node/backup/open-backup.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { gtidOf } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { memoryStore, type Objects } from './memory-store.ts';
import { numberedEntries, snapshotAt } from './numbered-log.ts';

// A backup with one segment for each of its transactions, and two snapshots.

const count = 300;
const written: Objects = new Map();
const gtid = (at: number): string => formatGtid(gtidOf(at));

beforeAll(async () => {
  const writer = await BackupWriter.open({
    store: memoryStore(written),
    clusterId: 'shop',
    segmentBytes: 1,
  });
  for (const entry of numberedEntries(count)) await writer.add(entry);
  await writer.save(10_000 * count);
  for (const index of [100, 280]) {
    const stored = await backUpSnapshot(writer.backup.store, snapshotAt(index), () => undefined);
    await writer.updateIdentity(({ snapshots }) => ({ snapshots: [...snapshots, stored] }));
  }
});

function opened() {
  const objects = new Map(written);
  const store = memoryStore(objects);
  const get = vi.spyOn(store, 'get');
  const oldestRead = (suffix: string): number =>
    Math.min(
      ...get.mock.calls.flatMap(
        ([name]) => (name.endsWith(suffix) && Number(name.slice(0, 15))) || [],
      ),
    );
  return {
    objects,
    store,
    oldestRead,
    terminal: { hasColours: false, line: vi.fn(), progress: vi.fn() },
  };
}

test("the manual's steps read the log since the accident, and only the newest manifests", async () => {
  const { store, oldestRead, terminal } = opened();
  const table = { schema: 'shop', name: 't295' };
  const search = {
    sinceMs: 2_900_000,
    untilMs: null,
    table,
    rowsMin: null,
    limit: 9,
    isJson: false,
  };

  await BackupWriter.open({ store, clusterId: 'shop' });
  await runLog(store, { ...search, only: 'statement' }, { terminal });
  const plan = await planFromStore(store, { kind: 'before-gtid', gtid: gtid(295) }, {});

  expect(terminal.line.mock.calls.join()).toContain(gtid(295));
  expect([plan.last, oldestRead('.log'), oldestRead('.json')]).toEqual([294, 290, count - 127]);
});

test.for([1, 101, 102, 172, 173, 281, 282, 300])(
  'a plan for transaction %i is the same as with all manifests',
  async (at) => {
    const store = memoryStore(written);
    const whole = await openBackup(store);
    for (const point of [
      { kind: 'before-gtid', gtid: gtid(at) },
      { kind: 'to-time', ms: 10_000 * at },
    ] as const)
      expect(planText(await planFromStore(store, point, {}), point)).toBe(
        planText(await planRestore(whole, point, {}), point),
      );
  },
);

test('an older snapshot and its log stand in for a damaged one', async () => {
  const { objects, store, terminal } = opened();
  using directory = temporaryDirectory();
  const { manifest } = snapshotAt(280);
  objects.delete(`${snapshotName(manifest)}.0.zst`);
  const { source, backup } = await planFromStore(store, { kind: 'end' }, {});

  const start = await installStart(source, {
    directory: directory.path,
    account: { user: 'binraft', password: 'secret' },
    version: manifest.mysqlVersion,
    terminal,
    onDoubt: vi.fn(),
    signal: new AbortController().signal,
  });

  expect([backup.isPartial, start?.index]).toEqual([true, 100]);
  const range = { first: logIndex(101), last: logIndex(101), bytesMax: 1 };
  expect(await source.logFrom(101).read(range)).toHaveLength(1);
});

test('a writer removes nothing that it has not read, and repairs old manifests later', async () => {
  const { objects, store } = opened();
  objects.delete(`${segmentName(7)}.json`);
  const writer = await BackupWriter.open({ store, clusterId: 'shop' });
  expect(writer.backup.faults).toEqual([]);

  await writer.sweep();
  await writer.readOlder();

  expect(writer.backup.segments).toHaveLength(count);
  expect(await openBackup(store)).toMatchObject({ faults: [], rebuilt: [] });
});

test('a long search for a statement shows the newest match at once, and can be stopped', async () => {
  const { store, oldestRead, terminal } = opened();
  const clock = new FakeClock();
  const readings = vi.spyOn(clock, 'monotonicMs');
  readings.mockImplementation(() => 1000 * readings.mock.calls.length);
  const stop = new AbortController();
  terminal.line.mockImplementation(() => stop.abort());
  const point = { kind: 'before', statement: 'DROP TABLE t290' } as const;

  const restoring = runRestore(
    { store, point, use: { kind: 'dry-run' }, mysqlOptions: {}, decisions: [], port: 0 },
    { terminal, clock, findMySql: vi.fn() },
    stop.signal,
  );

  await expect(restoring).rejects.toThrow('it was stopped');
  expect(terminal.line.mock.calls.join()).toContain(`--before-gtid ${gtid(290)}`);
  expect(terminal.progress).toHaveBeenCalled();
  expect(oldestRead('.log')).toBe(289);
});

test("a backup that takes over claims its predecessor's snapshot, and waits for its node", async () => {
  const { objects, store, terminal } = opened();
  const clock = new FakeClock();
  objects.set(`${snapshotName(snapshotAt(299).manifest)}.0.zst`, new Uint8Array(1));
  const writer = await BackupWriter.open({ store, clusterId: 'shop' });
  const maintenance = new BackupMaintenance(
    writer,
    { isFollowed: true },
    { terminal, clock, time: new BackupClock(clock) },
  );
  const claimAfter = async (ms: number): Promise<number | undefined> => {
    clock.advance(ms);
    await maintenance.copySnapshot({ id: 'n1' } as LogNode, new AbortController().signal);
    return maintenance.retainedPosition.snapshotIndex;
  };

  expect([await claimAfter(90_000), await claimAfter(300_000)]).toEqual([299, undefined]);
});
