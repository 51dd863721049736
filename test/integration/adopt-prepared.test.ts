import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { Workplace } from '../support/adopting.ts';
import { runAt } from '../support/followed-source.ts';
import { holdCommit, takePhysicalBackup } from '../support/physical-backup.ts';
import { startSource } from '../support/source-server.ts';

// InnoDB keeps the inserts and the updates of a transaction in two undo logs. It reports and
// recovers a prepared transaction differently for each combination of them.

vi.stubEnv('BINRAFT_MYSQLD', mysqldOfSeries('8.4'));
const insert = 'INSERT INTO shop.stock VALUES (2, 0)';
const update = 'UPDATE shop.stock SET amount = 5 WHERE id = 1';

test.each([
  ['inserts', [insert]],
  ['updates', [update]],
  ['inserts and updates', [insert, update]],
])('a backup during a commit that %s is accepted only with its binlog', async (_, statements) => {
  using place = new Workplace();
  const backup = place.path('backup');
  await using source = await startSource({
    series: '8.4',
    options: ['--innodb-redo-log-capacity=256M', '--plugin-load=semisync_source.so'],
  });
  await runAt(
    source,
    'CREATE DATABASE shop',
    'CREATE TABLE shop.stock (id INT PRIMARY KEY, amount INT)',
    'INSERT INTO shop.stock VALUES (1, 0)',
  );
  let release = (): Promise<void> => Promise.resolve();
  await takePhysicalBackup(source, backup, async () => {
    release = await holdCommit(source, ...statements);
  });
  await release();
  const check = ['adopt', backup, '--into', place.path('cluster'), '--check'];

  await place.run(check);

  const [binlog = ''] = readFileSync(join(backup, 'xtrabackup_binlog_info'), 'utf8').split('\t');
  rmSync(join(backup, binlog));
  expect(await place.run(check, 1)).toContain(
    `file ${binlog}: it is needed to recover the transactions`,
  );
});
