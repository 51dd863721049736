import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { LogCopy } from '../../../cli/backup/copy-log.ts';
import { runBackup } from '../../../cli/backup/run-backup.ts';
import { runLog } from '../../../cli/backup/run-log.ts';
import { runVerify } from '../../../cli/backup/run-verify.ts';
import { planBootstrapRestore } from '../../../cli/restore/bootstrap-restore.ts';
import { planFromStore } from '../../../cli/restore/plan-restore.ts';
import { restore } from '../../../cli/restore/restoration.ts';
import { barrierName } from '../../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { backUpSnapshot } from '../../../node/backup/backup-snapshot.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import type { BackupIdentity } from '../../../node/backup/manifests.ts';
import { directoryStore } from '../../../node/backup/store/directory-store.ts';
import type { NodeConfig } from '../../../node/config/config-schema.ts';
import { entries, snapshotAt } from '../../node/backup/numbered-log.ts';
import { lowPort } from '../../support/low-port.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

// What the commands do when a backup itself shows that its data may be wrong.

const later = '2030-01-01T00:00:00.000Z';
const suspect = { suspicions: { [snapshotAt(2).manifest.takenBy]: later } };
const barrier = { suspicions: { [barrierName({ first: 7, last: 8 })]: later } };
const differed = { proofFailure: "the content of shop.t differs from the cluster's" };
const signal = new AbortController().signal;
const shell = {
  terminal: { hasColours: false, line: vi.fn(), progress: vi.fn() },
  clock: new SystemClock(),
  findMySql: vi.fn().mockResolvedValue({ version: '9.7.0', origin: 'option' }),
};

/** A snapshot at index 2, and the log after it. Transaction n committed in second 10 n. */
async function backupIn(path: string, identity: Partial<BackupIdentity>): Promise<BackupWriter> {
  const store = directoryStore(path);
  const open = () => BackupWriter.open({ store, clusterId: 'shop', segmentBytes: 400 });
  const first = await open();
  const stored = await backUpSnapshot(store, snapshotAt(2), () => undefined);
  await first.updateIdentity(() => ({ snapshots: [stored], ...identity }));
  await first.skipToSnapshot(snapshotAt(2).manifest);
  const writer = await open();
  for (const entry of entries.slice(2)) await writer.add(entry);
  await writer.save(205_000);
  return writer;
}

test.for([
  [suspect, 'suspect-data'],
  [differed, 'failed-proof'],
] as const)('a restore and a bootstrap refuse known doubts: %#', async ([identity, kind]) => {
  using directory = temporaryDirectory();
  using into = temporaryDirectory();
  const { store } = (await backupIn(directory.path, identity)).backup;
  const { source } = await planFromStore(store, { kind: 'end' }, {});
  const place = { directory: into.path, port: await lowPort() };

  await expect(restore(source, place, shell, signal)).rejects.toThrow(`with --accept ${kind}`);
  await expect(bootstrapFrom(directory.path)).rejects.toThrow(`--cluster --accept ${kind}`);
});

test('a proof that failed for another reason is no doubt about the data', async () => {
  using directory = temporaryDirectory();
  await backupIn(directory.path, { proofFailure: 'port 7130 is taken' });

  await expect(bootstrapFrom(directory.path)).resolves.toBeUndefined();
});

function bootstrapFrom(target: string, options = {}): Promise<unknown> {
  const config = { clusterId: 'new', mysql: { options } } as NodeConfig;
  return planBootstrapRestore(
    { target, attempt: 'first' },
    { config, configFile: '/nowhere/node.yaml' },
    shell,
  ).catch((thrown: Error) => {
    // All checks have passed when it reads that file.
    if (!thrown.message.includes('/nowhere/')) throw thrown;
  });
}

test("a bootstrap needs a value for each of the old cluster's options", async () => {
  using directory = temporaryDirectory();
  const options = { default_time_zone: '+09:00' };
  await backupIn(directory.path, {
    serverSettings: [{ firstIndex: 1, mysqlSeries: '9.7', options }],
  });

  await expect(bootstrapFrom(directory.path)).rejects.toThrow('default_time_zone=+09:00');
  await bootstrapFrom(directory.path, { default_time_zone: '+00:00' });
});

test('only options that changed after the snapshot are uncertain', async () => {
  using directory = temporaryDirectory();
  const serverSettings = [
    { firstIndex: 1, options: { default_week_format: '1' } },
    { firstIndex: 3, options: {} },
    { firstIndex: 9, options: { div_precision_increment: '8', thread_stack: '2M' } },
  ].map((settings) => ({ ...settings, mysqlSeries: '9.7' })) as BackupIdentity['serverSettings'];
  const { store } = (await backupIn(directory.path, { serverSettings })).backup;

  const { source } = await planFromStore(store, { kind: 'end' }, {});

  expect(source.optionsChangedAfter?.(source.starts[0] ?? null)).toEqual([
    'div_precision_increment',
  ]);
});

test.for([
  [{}, 0],
  [suspect, 1],
  [barrier, 1],
  [differed, 1],
] as const)('verify fails if a restore to the end is known to: %#', async ([identity, status]) => {
  using directory = temporaryDirectory();
  const { store } = (await backupIn(directory.path, identity)).backup;

  expect(await runVerify(store, shell)).toBe(status);
});

test('a backup whose newest transactions cannot be restored is no success', async () => {
  using directory = temporaryDirectory();
  const writer = await backupIn(directory.path, barrier);
  using _run = vi.spyOn(LogCopy.prototype, 'run').mockResolvedValue(writer);
  const options = {
    store: writer.backup.store,
    admin: { host: '127.0.0.1', port: 1 },
    isFollowed: false,
  };

  await expect(runBackup(options, shell, signal)).rejects.toThrow('with --snapshot');
});

test('backup log fails if a part of the searched time is lost', async () => {
  using directory = temporaryDirectory();
  const { store, segments } = (await backupIn(directory.path, {})).backup;
  const lost = String(segments[1]?.first).padStart(15, '0');
  for (const name of readdirSync(directory.path).filter((one) => one.startsWith(lost)))
    rmSync(join(directory.path, name));
  const search = { untilMs: null, table: null, only: null, rowsMin: null, limit: 9, isJson: true };

  expect(await runLog(store, { ...search, sinceMs: null }, shell)).toBe(1);
  expect(await runLog(store, { ...search, sinceMs: 199_000 }, shell)).toBe(0);
});
