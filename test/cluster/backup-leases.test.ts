import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { registerMetrics } from '../../admin/metrics.ts';
import { BackupLeases, backupLeaseMs } from '../../cluster/backup-leases.ts';
import type { BackupReport } from '../../cluster/status/backup-report.ts';
import { backupProblems } from '../../cluster/status/backup-status.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { nodeStatus } from '../support/node-status.ts';

const target = 's3://backups/shop';

function report(writer: string, change: Partial<BackupReport> = {}): BackupReport {
  return {
    writer,
    replaces: null,
    target,
    runsOn: `host-${writer}`,
    state: 'running',
    isFollowed: true,
    index: 7,
    completeUntil: '2030-01-01T00:00:00.000Z',
    provenAt: null,
    proofFailure: null,
    gap: null,
    failure: null,
    ...change,
  };
}

function problemsOf(...nodes: readonly BackupLeases[]): readonly string[] {
  const statuses = nodes.map((leases) => ({ ...nodeStatus(), backups: leases.status() }));
  return backupProblems(statuses).map(({ code, text }) => `${code}: ${text}`);
}

const claim = { state: 'claiming', completeUntil: null } as const;

test('a lease is refused until its holder stops or falls silent, however the target is spelled', () => {
  const clock = new FakeClock();
  const leases = new BackupLeases(clock, null);
  leases.take(report('a'));
  const elsewhere = report('b', { ...claim, target: `${target}/`, replaces: 'a' });

  clock.advance(backupLeaseMs - 1);
  expect(leases.take(report('b', claim))).toEqual({ outcome: 'held', holder: report('a') });
  expect(leases.take(elsewhere).outcome).toBe('held');
  expect(leases.take(report('c', { ...claim, target: '/other' })).outcome).toBe('granted');
  clock.advance(1);
  expect(leases.take(elsewhere).outcome).toBe('granted');
  expect(leases.status().map((one) => one.target)).toEqual(['/other', `${target}/`]);

  leases.take({ ...elsewhere, state: 'stopped' });
  expect(leases.take({ ...elsewhere, writer: 'd' }).outcome).toBe('granted');
});

test('a claim keeps other claims out, but not a backup that runs', () => {
  const leases = new BackupLeases(new FakeClock(), null);
  leases.take(report('b', claim));
  expect(leases.take(report('c', claim)).outcome).toBe('held');
  expect(leases.take(report('a')).outcome).toBe('granted');
});

test('a configured backup is late if it never starts, and restarts without progress do not hide it', () => {
  const clock = new FakeClock();
  const leases = new BackupLeases(clock, target);
  expect(problemsOf(leases)).toEqual([]);
  clock.advance(61_000);
  expect(problemsOf(leases)).toEqual([
    expect.stringMatching(/^backup-late: .*61 s behind: no node/),
  ]);
  leases.take(report('a', { state: 'stopped', completeUntil: null, failure: 'Access Denied' }));
  expect(problemsOf(leases)).toEqual([expect.stringContaining('on host-a: Access Denied')]);
  leases.take(report('b'));
  expect(problemsOf(leases)).toEqual([]);
});

test.each([
  ['follows and dies', {}, 1],
  ['follows and is stopped by hand', { state: 'stopped' }, 0],
  ['runs once', { isFollowed: false }, 0],
] as const)('a command that %s is late only if it should still run', (_, change, count) => {
  const clock = new FakeClock();
  const leases = new BackupLeases(clock, null);
  leases.take(report('a', change));
  clock.advance(61_000);
  expect(problemsOf(leases)).toHaveLength(count);
});

test('the node with the newest report decides, and gaps and failed proofs are problems', () => {
  const clock = new FakeClock();
  const [cutOff, informed] = [new BackupLeases(clock, target), new BackupLeases(clock, target)];
  cutOff.take(report('a'));
  clock.advance(100_000);
  informed.take(report('a', { gap: '5.log is missing', proofFailure: 'shop.orders differs' }));
  expect(problemsOf(cutOff, informed)).toEqual([
    `backup-gap: the backup ${target} has a gap: 5.log is missing`,
    `backup-proof: the backup ${target} failed its proof: shop.orders differs`,
  ]);
});

test('a backup that is late or has a gap shows in the metrics', async () => {
  const clock = new FakeClock();
  const leases = new BackupLeases(clock, target);
  const registry = new Registry();
  registerMetrics(registry, () => ({ ...nodeStatus(), backups: leases.status() }));
  const alarms = async (): Promise<unknown> =>
    (await registry.metrics()).match(/^binraft_backup_(?:is_late|has_gap)(?=\{.*\} 1$)/gm);
  leases.take(report('a'));
  expect(await alarms()).toBeNull();

  leases.take(report('a', { gap: '5.log is missing' }));
  clock.advance(61_000);

  expect(await alarms()).toEqual(['binraft_backup_is_late', 'binraft_backup_has_gap']);
});

test.each([
  [{}, 'binraft backup s3://backups/shop --follow'],
  [{ target: 'host-a:/srv/my backup' }, "binraft backup '/srv/my backup' --follow"],
  [{ runsOn: 'n2' }, 'binraft history'],
])(
  'a dead backup with %j gets a command that starts it, unless a node does so',
  (change, command) => {
    const clock = new FakeClock();
    const leases = new BackupLeases(clock, null);
    leases.take(report('a', change));
    clock.advance(61_000);
    expect(backupProblems([{ ...nodeStatus(), backups: leases.status() }])).toMatchObject([
      { command },
    ]);
  },
);
