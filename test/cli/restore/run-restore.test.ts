import { readdirSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { planRestore } from '../../../cli/restore/plan-restore.ts';
import { seriesText } from '../../../cli/restore/restoration.ts';
import { runRestore } from '../../../cli/restore/run-restore.ts';
import { timeText } from '../../../cli/text/time-text.ts';
import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { MySqlInstallation } from '../../../mysql-bridge/server/mysql-server.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import { openBackup } from '../../../node/backup/open-backup.ts';
import { directoryStore } from '../../../node/backup/store/directory-store.ts';
import type { ObjectStore } from '../../../node/backup/store/object-store.ts';
import { gtidOf } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { entries } from '../../node/backup/numbered-log.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** The backup of a cluster that ran MySQL 8.4. Transaction n committed in second 10 n. */
async function backupIn(path: string): Promise<ObjectStore> {
  const store = directoryStore(path);
  const writer = await BackupWriter.open({ store, clusterId: 'shop' });
  const options = { div_precision_increment: '8' };
  await writer.updateIdentity(() => ({
    serverSettings: [{ firstIndex: 1, mysqlSeries: '8.4', options }],
  }));
  for (const entry of entries) await writer.add(entry);
  await writer.save(205_000);
  return store;
}

test('a dry run prints the time that was understood and both neighbours, and starts no server', async () => {
  using directory = temporaryDirectory();
  const store = await backupIn(directory.path);
  const names = readdirSync(directory.path);
  const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };
  const findMySql = vi.fn();
  const point = { kind: 'to-time', ms: 75_000 } as const;

  await runRestore(
    { store, point, use: { kind: 'dry-run' }, mysqlOptions: {}, decisions: [], port: 0 },
    { terminal, clock: new SystemClock(), findMySql },
    new AbortController().signal,
  );

  const lines = terminal.line.mock.calls.join('\n').replaceAll(/ +/g, ' ').split('\n');
  expect(lines).toEqual([
    `Restore point: ${timeText(75_000)}`,
    'Last included: DROP TABLE t7 (in shop)',
    ` ${timeText(70_000)}, GTID ${formatGtid(gtidOf(7))}`,
    'Stops before: DROP TABLE t8 (in shop)',
    ` ${timeText(80_000)}, GTID ${formatGtid(gtidOf(8))}`,
    'Starts from: an empty server',
    'MySQL series: 8.4',
    'Server options: div_precision_increment=8 (from the backup)',
    'This was a dry run: nothing was written.',
  ]);
  expect(findMySql).not.toHaveBeenCalled();
  expect(readdirSync(directory.path)).toEqual(names);
});

test('a server of another series restores a backup only if the user names it', async () => {
  using directory = temporaryDirectory();
  const backup = await openBackup(await backupIn(directory.path));
  const { source } = await planRestore(backup, { kind: 'end' }, {});
  const textFor = (version: string, origin: MySqlInstallation['origin']): string =>
    seriesText(source, { version, origin });

  expect(() => textFor('9.7.4', 'fetched')).toThrow('install MySQL 8.4 and give its mysqld');
  expect(textFor('9.7.4', 'option')).toBe('MySQL: 9.7.4 (the cluster ran 8.4)');
  expect(textFor('8.4.9', 'path')).toBe('MySQL: 8.4.9 (the cluster ran 8.4)');
});
