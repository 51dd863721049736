import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { codeBlock } from '../../support/code-block.ts';
import { eventually } from '../../support/eventually.ts';
import { boxPaths, run, startDaemon } from '../box.ts';
import type { SystemdHost } from '../systemd-host.ts';
import { sql, untilEventsRun, useServer, workDirectory } from './shop.ts';

const replicaPage = 'developing/binlog-port.md';
const exportPage = 'operating/export.md';

export async function exportToPlainMySql(source: SystemdHost): Promise<void> {
  await startReplica(source);
  // Each of these logs something about objects that a dump of the schemas lacks.
  await source.asNodeUser('binraft transfer');
  await sql('cluster', "SET GLOBAL long_query_time = 8; ALTER USER clerk COMMENT 'changed'");
  await sql('cluster', "INSERT shop.keyless VALUES ('a'), ('a'); DELETE FROM shop.keyless LIMIT 1");
  await untilEventsRun('cluster');
  await tryDelay();

  const enableEvents = await sql('cluster', codeBlock(exportPage, 'ALTER DEFINER'));
  await sql('cluster', enableEvents.replaceAll('ENABLE', 'DISABLE'));
  await eventually(async () => {
    const sessions = await sql('cluster', 'SELECT USER FROM information_schema.PROCESSLIST');
    return !sessions.includes('clerk') || null;
  }, 'no event runs');
  const executed = await sql('cluster', 'SELECT @@gtid_executed');
  const detach = codeBlock(exportPage, 'RESET REPLICA').replace('…', executed);
  assert.equal(await sql('replica', detach), '0');
  const contents = 'CHECKSUM TABLE shop.runs, shop.filler, shop.keyless; SHOW GRANTS FOR app';
  assert.equal(await sql('replica', contents), await sql('cluster', contents));
  const login = ['--user=clerk', '--password=secret'];
  assert.equal(await sql('replica', 'SELECT CURRENT_ROLE()', ...login), '`writer`@`%`');

  await sql('replica', `${enableEvents} SET PERSIST event_scheduler = ON`);
  await untilEventsRun('replica');
}

async function startReplica(source: SystemdHost): Promise<void> {
  const [settings, socket] = [`${workDirectory}/my.cnf`, '/run/replica.sock'];
  writeFileSync(settings, `${codeBlock(replicaPage, '[mysqld]')}\n`);
  const mysqld = [
    ...[`${boxPaths.mysql}/bin/mysqld`, `--defaults-file=${settings}`, '--user=root'],
    ...[`--datadir=${workDirectory}/replica`, `--socket=${socket}`, '--loose-mysqlx=0'],
    ...['--server-id=99', '--gtid-mode=ON', '--enforce-gtid-consistency=ON'],
  ];
  await run([...mysqld, '--initialize-insecure']);
  startDaemon(mysqld, 'replica');
  useServer('replica', { user: 'root', socket });
  await eventually(() => sql('replica', 'SELECT 1'), 'the replica runs');

  const script = [
    `cd ${workDirectory}; PATH=${boxPaths.mysql}/bin:$PATH`,
    codeBlock(replicaPage, 'mysqldump'),
    codeBlock(replicaPage, 'replica.cnf'),
  ];
  await run(['bash', '-eo', 'pipefail', '-c', script.join('\n')]);
  const password = await source.asNodeUser('cat binlog.password');
  const follow = codeBlock(replicaPage, 'START REPLICA');
  await sql('replica', follow.replace('127.0.0.1', source.address).replace('…', password));
}

async function tryDelay(): Promise<void> {
  const delayBy = (seconds: number): Promise<string> =>
    sql(
      'replica',
      `STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_DELAY=${seconds}; START REPLICA`,
    );
  const remaining = 'SELECT REMAINING_DELAY FROM performance_schema.replication_applier_status';
  await delayBy(3600);
  await eventually(
    async () => Number(await sql('replica', remaining)) > 3000 || null,
    'the replica holds a transaction back',
  );
  await delayBy(0);
}
