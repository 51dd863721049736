import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { runMySqlClient } from '../support/mysql-client.ts';
import { startTestMySql, testAccount } from '../support/mysql-server.ts';
import type { Ended } from '../support/run-command.ts';

test('the administrator can manage accounts and data, but cannot change replication (G2)', async () => {
  await using mysql = await startTestMySql();
  const { adminPort, socketPath } = mysql.server;
  const { version } = mysql.installation;
  await using admin = await MySqlAdmin.connect({
    adminPort,
    account: testAccount,
    version,
    clock: new SystemClock(),
  });
  const root = await mysql.connect();
  await root.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
  await admin.setWritable(true, { timeoutMs: 60_000 });
  const account = { user: 'administrator', password: 'of people', isAdministrator: true };

  await admin.ensureAppAccount(account);
  const executed = await admin.executedGtids();
  await admin.ensureAppAccount(account);
  expect(await admin.executedGtids()).toBe(executed);

  // An administrator of version 0.2.0 gets the new privileges once, and nothing else.
  const grantsAfter = async (sql: string): Promise<string> => {
    await root.query(sql);
    await admin.ensureAppAccount(account);
    return JSON.stringify((await root.query('SHOW GRANTS FOR administrator'))[0]);
  };
  const revoke = (names: string): string => `REVOKE ${names} ON *.* FROM administrator`;
  const added = 'REPLICATION SLAVE, BACKUP_ADMIN';
  const withoutTrigger = await grantsAfter(revoke('TRIGGER'));
  const released = `ALTER USER administrator ATTRIBUTE '{"binraftPrivileges": null}'`;
  expect(await grantsAfter(revoke(added))).not.toContain('BACKUP_ADMIN');
  expect(await grantsAfter(`${revoke('CREATE USER')}; ${released}`)).not.toContain('BACKUP_ADMIN');
  expect(await grantsAfter('GRANT CREATE USER ON *.* TO administrator')).toBe(withoutTrigger);
  expect(await grantsAfter(revoke(added))).not.toContain('BACKUP_ADMIN');
  // An external replica needs the account before it gets the GRANT.
  const [events] = await root.query('SHOW BINLOG EVENTS');
  expect(JSON.stringify(events)).toMatch(/CREATE ROLE IF NOT EXISTS 'administrator'.*BACKUP_ADMIN/);
  await root.query('GRANT TRIGGER ON *.* TO administrator');

  const { user, password } = account;
  const session = await createConnection({ user, password, socketPath });
  for (const sql of [
    'CREATE DATABASE d',
    'CREATE TABLE d.t (id INT PRIMARY KEY)',
    "CREATE USER clerk@'%' IDENTIFIED BY 'x'",
    "GRANT ALL ON d.* TO clerk@'%'",
    "GRANT SELECT ON *.* TO clerk@'%'",
    'CREATE ROLE r',
    "GRANT r TO clerk@'%'",
    "CREATE DEFINER = clerk@'%' VIEW d.v AS SELECT id FROM d.t",
    'CREATE PROCEDURE d.p() DROP USER binraft@localhost',
    'CREATE PROCEDURE d.q() SET sql_log_bin = 0',
    'CREATE PROCEDURE d.r() DELETE FROM mysql.user',
    'SELECT * FROM mysql.user',
    'SHOW PROCESSLIST',
    'FLUSH TABLES',
    'TRUNCATE TABLE mysql.time_zone_name',
    "INSERT INTO mysql.time_zone_name VALUES ('Europe/Berlin', 1)",
    'DROP VIEW d.v',
    "DROP USER clerk@'%'",
  ]) {
    await expect(session.query(sql), sql).resolves.toBeDefined();
  }
  for (const sql of [
    'CALL d.p()',
    'CALL d.q()',
    'CALL d.r()',
    "ALTER USER binraft@localhost IDENTIFIED BY 'x'",
    'DROP TABLE mysql.slave_worker_info',
    'SET GLOBAL super_read_only = ON',
    "SET gtid_next = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1'",
    version.startsWith('8.0') ? 'RESET MASTER' : 'RESET BINARY LOGS AND GTIDS',
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'h'",
    'STOP REPLICA',
    'SHUTDOWN',
    "INSTALL PLUGIN mysql_no_login SONAME 'mysql_no_login.so'",
  ]) {
    await expect(session.query(sql), sql).rejects.toThrow(/denied|Access/);
  }
  session.destroy();

  // A dump of all databases is either complete, or reports an error (C4).
  await admin.ensureAppAccount({ user: 'app', password });
  const dumpAs = async (name: string): Promise<Ended> => {
    const login = [`--socket=${socketPath}`, `--user=${name}`, `--password=${password}`];
    const what = ['--all-databases', '--routines', '--events', '--single-transaction'];
    return await runMySqlClient('mysqldump', [
      ...[...login, ...what, '--set-gtid-purged=OFF', '--no-tablespaces'],
    ]);
  };
  const whole = await dumpAs(user);
  expect(whole).toMatchObject({ status: 0, output: expect.stringContaining('CREATE TABLE `t`') });
  const refused = await dumpAs('app');
  expect(refused).toMatchObject({ status: 2, output: expect.stringContaining('mysql') });
});
