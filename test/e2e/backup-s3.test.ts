import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import { newestBackups } from '../../node/cluster/status/backup-status.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { memoryStore } from '../node/backup/memory-store.ts';
import { S3Mock, type SeenRequest, type StoreFault } from '../node/backup/s3-mock.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { eventually, until } from '../support/eventually.ts';
import { type Ended, mustSucceed, runCommand, whileRunning } from '../support/run-command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// The real commands against a store that fails for over a minute. Each has a prefix of its own, so
// they wait side by side, and each meets the failure in the middle of its work.

/** Between the ports of the cluster in backup.test.ts. */
const basePort = basePortOf('backup') + 40;
const admin = ['--admin', String(basePort + 105)];
const outageMs = 65_000;
const patient = { timeoutMs: 280_000 };
const mixed: readonly StoreFault[] = [
  { status: 503, code: 'SlowDown' },
  'reset',
  { status: 500, code: 'InternalError' },
  { status: 429, code: 'TooManyRequests' },
  { status: 502 },
];

interface Outage {
  readonly beginsAt: (request: SeenRequest) => boolean;
  readonly firstFault?: StoreFault;
  endMs?: number;
}

function failDuring(mock: S3Mock, outages: Readonly<Record<string, Outage>>): void {
  mock.fault = (request) => {
    const outage = outages[request.key.split('/')[0] ?? ''];
    if (outage === undefined) return null;
    if (outage.endMs === undefined && outage.beginsAt(request)) {
      outage.endMs = request.atMs + outageMs;
      return outage.firstFault ?? 'reset';
    }
    return request.atMs < (outage.endMs ?? 0)
      ? (mixed[mock.seen.length % mixed.length] ?? null)
      : null;
  };
}

function objectsBelow({ objects }: S3Mock, prefix: string): Map<string, Buffer> {
  const found = [...objects].filter(([key]) => key.startsWith(`${prefix}/`));
  return new Map(found.map(([key, bytes]) => [key.slice(prefix.length + 1), bytes]));
}

function expectWaited({ status, output }: Ended, last: string): void {
  expect(status, output).toBe(0);
  expect(output).toMatch(/waiting for s3:\S+ for [45]\d s: .*s3:\S+ has answered/s);
  expect(output).toContain(last);
}

test('a backup, a verification and a restore outlast a minute of errors, and Ctrl-C ends a wait', async () => {
  using scratch = temporaryDirectory();
  await using mock = await S3Mock.start({ clock: new SystemClock(), like: 'r2' });
  await using cluster = await BinraftCluster.start({ basePort, nodeCount: 1, isPatient: true });
  const { ports } = await cluster.leader();
  const login = { user: 'app', password: cluster.appPassword };
  await using session = await createConnection({
    ...anyTls,
    ...login,
    host: '127.0.0.1',
    port: ports.readWrite,
  });
  await session.query('CREATE DATABASE shop');
  await session.query('USE shop');
  await session.query('CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, note BLOB)');
  const addMegabytes = (count: number): Promise<unknown> =>
    session.query(`INSERT INTO orders (note) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL
      SELECT i + 1 FROM n WHERE i < 1000) SELECT RANDOM_BYTES(1000) FROM n, n m WHERE m.i <= ${count}`);
  const executed = async (): Promise<string> => (await cluster.nodeStatus('n1')).mysql.gtidExecuted;
  const committedIn = async (prefix: string): Promise<string | undefined> =>
    (await openBackup(memoryStore(objectsBelow(mock, prefix)))).segments.at(-1)?.committed;

  await addMegabytes(4);
  await mustSucceed(['backup', 's3://backups/first', '--snapshot', ...admin]);
  await addMegabytes(4);
  await mustSucceed(['backup', 's3://backups/first', ...admin]);
  const wanted = await executed();
  expect(mock.seen.filter(({ status }) => status === 429)).toEqual([]);
  for (const [name, bytes] of objectsBelow(mock, 'first'))
    for (const prefix of ['verified', 'restored', 'stopped'])
      mock.objects.set(`${prefix}/${name}`, bytes);

  const isLog = ({ key }: SeenRequest): boolean => key.endsWith('.log');
  const isServing = (): boolean => existsSync(join(scratch.path, 'copy', 'run', 'mysqld.sock'));
  const followed: Outage = { beginsAt: ({ key }) => /\.\d+\.log$/.test(key) };
  failDuring(mock, {
    followed,
    single: { beginsAt: isLog, firstFault: 'lost answer' },
    verified: { beginsAt: ({ key }) => key.endsWith('.zst'), firstFault: 'stall' },
    restored: { beginsAt: (request) => isLog(request) && isServing() },
    stopped: { beginsAt: isLog },
  });
  const writeThroughOutage = async (): Promise<void> => {
    await eventually(async () => (await committedIn('followed')) ?? null, 'the backup has begun');
    await addMegabytes(1);
    await until(() => followed.endMs !== undefined, 'the store fails');
    await addMegabytes(20);
    await eventually(async () => {
      const backups = newestBackups(reachedOf(await cluster.status()));
      const { report } = backups.find(({ target }) => target.endsWith('followed')) ?? {};
      return report?.failure?.startsWith('waiting for s3://backups/followed') || null;
    }, 'the nodes know why the backup waits');
    const all = await executed();
    const hasAll = async (): Promise<true | null> =>
      (await committedIn('followed')) === all || null;
    await eventually(hasAll, 'the backup has caught up', patient.timeoutMs);
  };
  const into = ['--into', join(scratch.path, 'copy'), '--port', String(basePort + 400), '--exit'];
  const interrupt = (...args: string[]): Promise<Ended> =>
    whileRunning(args, /waiting for s3/, () => Promise.resolve());
  const [following, single, verified, restored, ...stopped] = await Promise.all([
    whileRunning(
      ['backup', 's3://backups/followed', '--follow', ...admin],
      /copying/,
      writeThroughOutage,
      patient,
    ),
    runCommand(['backup', 's3://backups/single', ...admin], patient),
    runCommand(['backup', 'verify', 's3://backups/verified'], patient),
    runCommand(['restore', 's3://backups/restored', ...into], patient),
    interrupt('restore', 's3://backups/stopped', '--dry-run'),
    interrupt('backup', 's3://backups/stopped', ...admin),
  ]);

  expectWaited(following, 'transactions, all until');
  expectWaited(single, 'transactions, all until');
  expectWaited(verified, 'The backup is whole');
  expectWaited(restored, `reached: ${wanted}\n`);
  for (const ended of stopped)
    expect(ended).toEqual({ status: 1, output: expect.stringContaining('stopped while waiting') });
  for (const prefix of ['followed', 'single'])
    await mustSucceed(['backup', 'verify', `s3://backups/${prefix}`]);
});
