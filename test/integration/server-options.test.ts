import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { initialOptionFaults } from '../../mysql-bridge/server/options/initial-options.ts';
import { tryAllOptions, tryOptions } from '../../mysql-bridge/server/options/option-trial.ts';
import { cloneServer } from '../../mysql-bridge/storage/snapshot/clone-server.ts';
import { startTestMySql, testAccount, testInstallation } from '../support/mysql-server.ts';
import { unusualOptions } from '../support/unusual-options.ts';

const clock = new SystemClock();
const patient = { timeoutMs: 60_000 };

test('the node works on a server with unusual options, on new data and on a copy', async () => {
  const initial = { 'lower-case-table-names': '1', innodb_page_size: '8K' };
  const extraOptions = { ...unusualOptions, ...initial };
  await using mysql = await startTestMySql({ isStarted: false, tuning: { extraOptions } });
  const { server } = mysql;
  const endpoint = { kind: 'port', port: server.adminPort } as const;
  const connect = (): SqlConnection => new SqlConnection({ ...testAccount, endpoint }, clock);
  await server.rebuild();
  await server.start();

  await using admin = await MySqlAdmin.connect({
    adminPort: server.adminPort,
    account: testAccount,
    version: mysql.installation.version,
    clock,
  });
  expect(await admin.settingsFaults()).toEqual([]);
  expect(await admin.unloggedWriteDoubt()).toBeNull();
  expect(await admin.restoreInstruments()).toEqual([]);
  expect(await admin.waitForExecuted(`${crypto.randomUUID()}:1`, 50)).toBe(false);
  const own = connect();
  await own.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF', patient);
  await admin.setWritable(true, patient);
  const account = { user: 'administrator', password: "it's a \\ too", isAdministrator: true };
  await admin.ensureAppAccount(account);
  const executed = await admin.executedGtids();
  await admin.ensureAppAccount(account);
  expect(await admin.executedGtids()).toBe(executed);
  const administrator = new SqlConnection(
    { ...account, endpoint: { kind: 'socket', path: server.socketPath } },
    clock,
  );
  await administrator.query('CREATE DATABASE Shop', patient);
  administrator.close();

  const destination = join(mysql.directory, 'copy');
  const signal = new AbortController().signal;
  await cloneServer(connect, {
    destination,
    mebibytesPerSecond: 0,
    onProgress: () => undefined,
    signal,
    clock,
  });
  await server.kill();
  await rm(server.dataDirectory, { recursive: true });
  await rename(destination, server.dataDirectory);
  await server.start();

  const facts = `SELECT @@innodb_page_size = 8192 AS has_small_pages, MD5('') != '' AS has_hashing,
    (SELECT COUNT(*) = 1 FROM information_schema.SCHEMATA WHERE BINARY SCHEMA_NAME = 'shop') AS is_lower,
    (SELECT COUNT(*) = 2 FROM mysql.user WHERE User = 'binraft' AND password_lifetime = 0) AS never_expires`;
  const [found = {}] = await own.query(facts, patient);
  own.close();
  expect(Object.values(found).map(Number)).toEqual([1, 1, 1, 1]);
  expect(await initialOptionFaults(server.dataDirectory, extraOptions)).toEqual([]);
  expect(await initialOptionFaults(server.dataDirectory, { innodb_page_size: '8192' })).toEqual([
    expect.stringMatching(/^option lower_case_table_names = 0 cannot work: .* initialized with 1/),
  ]);
});

test('a trial names the option with which mysqld does not start', async () => {
  const around = { installation: await testInstallation(), clock };
  const options = { sort_buffer_size: '1M', innodb_no_such_option: '1' };

  expect((await tryOptions(options, around)).fault).toMatch(
    /does not start with option innodb_no_such_option = 1: unknown variable/,
  );
});

test('a trial names each outdated option of a MySQL 5.7, and no other', async () => {
  const around = { installation: await testInstallation(), clock };
  const removed = `query-cache-size query_cache_type query_cache_limit innodb_file_format
    innodb_large_prefix innodb_support_xa innodb_checksums log_warnings secure_auth tx_read_only
    sync_frm multi_range_count`.split(/\s+/);
  const options = {
    sort_buffer_size: '1M',
    loose_no_such_option: '1',
    sql_mode: 'NO_AUTO_CREATE_USER',
    ...Object.fromEntries(removed.map((name) => [name, '1'])),
  };

  const trials = await Array.fromAsync(tryAllOptions(options, around));

  const blamed = trials.map(({ fault }) => fault && /option (\S+) = [^,]+?: /.exec(fault)?.[1]);
  expect(blamed, trials.at(-1)?.fault ?? undefined).toEqual(['sql_mode', ...removed, null]);
});

test('a trial passes on what mysqld says about a value that it replaces', async () => {
  const around = { installation: await testInstallation(), clock };
  const options = { innodb_lock_wait_timeout: '0', loose_no_such_option: '1' };

  expect(await tryOptions(options, around)).toEqual({
    fault: null,
    warnings: [expect.stringMatching(/innodb.lock.wait.timeout.* adjusted to 1/)],
  });
});
