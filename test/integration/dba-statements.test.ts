import { existsSync, renameSync } from 'node:fs';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { bellLock, requestLock } from '../../mysql-bridge/formats/protocol/node-requests.ts';
import { ensureAppAccount } from '../../mysql-bridge/server/accounts/app-account.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { SettingsManager } from '../../mysql-bridge/server-state/settings/settings-manager.ts';
import { eventually } from '../support/eventually.ts';
import { runMySqlClient } from '../support/mysql-client.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { scalarOf, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// The administrator's daily work through a proxy. The oracle is root on a plain MySQL.

const login = { user: 'administrator', password: 'secret' } as const;
const resources = new AsyncDisposableStack();
let proxy: TestProxy;
let administrator: Connection;
let root: Connection;
let plain: Connection;

beforeAll(async () => {
  const clock = new SystemClock();
  const mysql = resources.use(await startAppServer(1));
  const { account, server } = mysql;
  const { socketPath } = server;
  const control = new SqlConnection(
    { ...account, endpoint: { kind: 'socket', path: socketPath } },
    clock,
  );
  const own = { ...login, isAdministrator: true };
  await ensureAppAccount({ account: own, control, matches: new Map() });
  control.close();
  const manager = new SettingsManager({
    server,
    account,
    isServerUp: () => true,
    clock,
    logger: silentLogger,
  });
  resources.defer(() => manager.close());
  proxy = resources.use(await startProxy({ workers: 1, administrator: login.user }));
  serve(proxy, mysql);
  root = await mysql.connect();
  await root.query('SET GLOBAL innodb_strict_mode = ON');
  administrator = await proxy.connect(login);
  const { port } = resources.use(await StockMySql.start());
  plain = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'root',
    multipleStatements: true,
  });
  resources.defer(() => plain.destroy());
}, 300_000);
afterAll(() => resources.disposeAsync());

async function columnOf(session: Connection, sql: string): Promise<readonly string[]> {
  const [rows] = await session.query({ sql, rowsAsArray: true });
  return Array.isArray(rows) ? rows.map(String) : [];
}

/** A grant of the administrator passes on its exception for the schema `mysql`. */
async function grantsOf(session: Connection, account: string): Promise<readonly string[]> {
  const lines = await columnOf(session, `SHOW GRANTS FOR ${account}`);
  return lines.filter((line) => !line.startsWith('REVOKE'));
}

const odd = "`Jü'r``\\n`@10.0.0.1";
const dailyWork = [
  `CREATE DATABASE d; CREATE USER u, ${odd}; GRANT ALL ON d.* TO u WITH GRANT OPTION; FLUSH PRIVILEGES;`,
  'CREATE TABLE d.t (a INT PRIMARY KEY, b INT)',
  'CREATE PROCEDURE d.p() DO 0',
  'CREATE ROLE r; GRANT r TO u; SET DEFAULT ROLE ALL TO u',
  'GRANT SELECT (a) ON d.t TO u; GRANT EXECUTE ON PROCEDURE d.p TO u',
  `GRANT SELECT, INSERT, CREATE VIEW, SHOW_ROUTINE ON *.* TO u, ${odd} WITH GRANT OPTION`,
  'REVOKE INSERT, CREATE VIEW ON *.* FROM "u"@"%"',
  'REVOKE GRANT OPTION ON *.* FROM u',
  'REVOKE ALL ON *.* FROM u, nobody',
  `REVOKE ALL ON *.* FROM u, ${odd}`,
  'GRANT DROP ON *.* TO u; REVOKE ALL PRIVILEGES, GRANT OPTION FROM u; DROP USER nobody; GRANT r TO u',
  'GRANT DROP ON *.* TO u; REVOKE IF EXISTS ALL ON *.* FROM u, nobody IGNORE UNKNOWN USER',
  'GRANT RELOAD, PROCESS ON *.* TO u; REVOKE RELOAD, SUPER ON *.* FROM u',
  'GRANT ALL ON d.* TO u; REVOKE ALL ON d.* FROM u',
  "SET PASSWORD FOR u = ''",
  "SET PASSWORD FOR 'u'@'%' TO RANDOM",
  "SET PASSWORD FOR u := 'x' RETAIN CURRENT PASSWORD",
  'ALTER USER u DISCARD OLD PASSWORD',
  'ALTER USER u WITH MAX_USER_CONNECTIONS 3 PASSWORD EXPIRE INTERVAL 90 DAY ACCOUNT LOCK',
  'RENAME USER u TO v; RENAME USER v TO u',
  'SHOW CREATE USER u',
  ...['', 'BINARY', 'ENGINE', 'ERROR', 'GENERAL', 'RELAY', 'SLOW'].map(
    (log) => `FLUSH ${log} LOGS`,
  ),
  'FLUSH NO_WRITE_TO_BINLOG STATUS, BINARY LOGS, USER_RESOURCES',
  'FLUSH HOSTS',
  'FLUSH TABLES d.t FOR EXPORT; UNLOCK TABLES',
  'LOCK INSTANCE FOR BACKUP; SELECT * FROM performance_schema.log_status; UNLOCK INSTANCE',
  ...['ANALYZE', 'CHECK', 'CHECKSUM', 'OPTIMIZE'].map((verb) => `${verb} TABLE d.t`),
  'ALTER DATABASE d READ ONLY = 1; ALTER DATABASE d READ ONLY = 0',
  'SHOW BINARY LOGS; SHOW BINLOG EVENTS LIMIT 1; SHOW REPLICAS; SHOW REPLICA STATUS',
  'SHOW ENGINE INNODB STATUS; SHOW FULL PROCESSLIST; SELECT * FROM sys.innodb_lock_waits',
  'TRUNCATE performance_schema.events_statements_summary_by_digest',
  'SET SESSION innodb_strict_mode = 1',
  "SET @a = 1, @@session.binlog_format = 'ROW', @@sql_require_primary_key = OFF, @b = 2",
  "SET gtid_next = 'AUTOMATIC'",
  'SET GLOBAL innodb_file_per_table = 1, innodb_default_row_format = dynamic',
];

test('each statement has the outcome, and leaves the privileges, that it does on a plain MySQL', async () => {
  const effectOf = async (session: Connection, sql: string): Promise<unknown> => [
    await session.query(sql).then(
      () => 'done',
      (thrown: { readonly errno: number }) => thrown.errno,
    ),
    await grantsOf(session, 'u'),
    await grantsOf(session, odd),
  ];
  for (const sql of dailyWork)
    expect.soft(await effectOf(administrator, sql), sql).toEqual(await effectOf(plain, sql));
});

test.for([
  [
    'mysqldump',
    'SELECT, SHOW VIEW, TRIGGER, EVENT, LOCK TABLES, PROCESS, RELOAD, REPLICATION CLIENT',
  ],
  ['mydumper', 'SELECT, RELOAD, PROCESS, LOCK TABLES, BACKUP_ADMIN, SHOW_ROUTINE'],
  ['xtrabackup', 'BACKUP_ADMIN, PROCESS, RELOAD, LOCK TABLES, REPLICATION CLIENT'],
  ['pmm', 'SELECT, PROCESS, REPLICATION CLIENT, RELOAD, BACKUP_ADMIN'],
  ['debezium', 'SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT'],
  ['everything', 'ALL PRIVILEGES'],
] as const)(
  'an account for %s can flush, but cannot reset the binlog',
  async ([user, privileges]) => {
    await administrator.query(`CREATE USER ${user}; SET PASSWORD FOR ${user} = 'secret'`);
    await administrator.execute(`GRANT ${privileges} ON *.* TO ${user}`);
    await administrator.query(`GRANT SELECT ON performance_schema.log_status TO ${user}`);
    const tool = await proxy.connect({ user });
    const before = await columnOf(root, 'SHOW BINARY LOGS');
    for (const sql of ['FLUSH TABLES WITH READ LOCK', 'FLUSH LOGS', 'UNLOCK TABLES'])
      await tool.query(sql);
    expect(await columnOf(root, 'SHOW BINARY LOGS')).toHaveLength(before.length + 1);
    expect(await scalarOf(tool, 'SELECT RELEASE_ALL_LOCKS()')).toBe(0);

    await tool.query(
      "SELECT IF(@@version LIKE '8.0%', 'RESET MASTER', 'RESET BINARY LOGS AND GTIDS') INTO @s",
    );
    await expect(tool.query('PREPARE s FROM @s; EXECUTE s')).rejects.toThrow(/RELOAD privilege/);
  },
);

test.for([
  ['--user=administrator'],
  ['--user=mysqldump', '--single-transaction', '--source-data=2'],
])('mysqldump --flush-logs %s begins a new binlog file', async (options) => {
  const before = await columnOf(root, 'SHOW BINARY LOGS');
  const target = ['--host=127.0.0.1', `--port=${proxy.proxy.ports.readWrite}`];
  const account = [`--password=${login.password}`, '--get-server-public-key'];
  const dump = await runMySqlClient('mysqldump', [
    ...target,
    ...account,
    '--flush-logs',
    ...options,
    'd',
  ]);
  expect(dump.status, dump.output).toBe(0);
  expect((await columnOf(root, 'SHOW BINARY LOGS')).length).toBeGreaterThan(before.length);
});

test('SET GLOBAL is confirmed beside a user variable whose name overflows the Performance Schema', async () => {
  await root.query(`SET @\`${'日'.repeat(60)}\` = 1`);
  const [result] = await administrator.query('SET GLOBAL long_query_time = 9');
  expect(result).toMatchObject({ warningStatus: 0 });
  expect(await scalarOf(root, 'SELECT @@GLOBAL.long_query_time')).toBe(9);
});

test('FLUSH SLOW LOGS opens a new file after the old one was moved', async () => {
  await administrator.query('SET GLOBAL slow_query_log = ON');
  const path = String(await scalarOf(root, 'SELECT @@slow_query_log_file'));
  renameSync(path, `${path}.1`);
  await administrator.query('FLUSH SLOW LOGS');
  expect(existsSync(path)).toBe(true);
});

test('REVOKE ALL takes what root has granted, and leaves no transaction open', async () => {
  await root.query('CREATE USER mighty; GRANT SUPER, INSERT, BINLOG_ADMIN ON *.* TO mighty');
  const session = await proxy.connect(login);
  await session.query('SET autocommit = 0');
  await session.query('REVOKE ALL ON *.* FROM mighty');
  await session.query('SET TRANSACTION READ ONLY');
  expect(await grantsOf(root, 'mighty')).toEqual(['GRANT USAGE ON *.* TO `mighty`@`%`']);
});

test.for([
  [
    'GRANT SELECT, SUPER, RELOAD, FILE ON *.* TO other',
    /^PROXY_STATEMENT_REFUSED: GRANT SUPER, FILE/,
  ],
  ['REVOKE ALL ON *.* FROM other, root@LOCALHOST', /nothing was revoked.*SYSTEM_USER/],
  ["REVOKE SUPER ON *.* FROM other, 'binraft '@localhost", /nothing was revoked|PROTECTED/],
  ["SET PASSWORD FOR root@localhost = 'x'", /Access denied/],
  ['SET innodb_strict_mode = 0', /^PROXY_SETTING_REFUSED.*mysql\.options/],
  ['CREATE DEFINER = root@localhost VIEW app.v AS SELECT 1', /^PROXY_ACCOUNT_PROTECTED.*DEFINER/],
] as const)('%s stays refused', async ([sql, message]) => {
  const before = await grantsOf(root, 'other');
  await expect(administrator.query(sql)).rejects.toThrow(message);
  expect(await grantsOf(root, 'other')).toEqual(before);
});

test.for([
  'FLUSH LOGS',
  'FLUSH PRIVILEGES',
  'GRANT ALL ON *.* TO other',
  'REVOKE ALL ON *.* FROM administrator',
  "SET PASSWORD FOR administrator = 'x'",
])('an ordinary account is denied %s', async (sql) => {
  const session = await proxy.connect({ user: 'other', password: 'second' });
  await expect(session.query(sql)).rejects.toThrow(/^Access denied/);
});

test('an ordinary account is refused a SET GLOBAL that would change nothing', async () => {
  const session = await proxy.connect({ user: 'other', password: 'second' });
  await expect(session.query('SET GLOBAL super_read_only = 0')).rejects.toMatchObject({
    errno: 1227,
  });
});

test('a command is not split for a client that has not allowed several statements', async () => {
  const session = await proxy.connect({ ...login, multipleStatements: false });
  await expect(session.query('FLUSH LOGS; DROP USER other')).rejects.toMatchObject({ errno: 1064 });
});

test('the locks of ordinary accounts neither rotate the binlog nor crowd out a request', async () => {
  await root.query(`CREATE USER twin IDENTIFIED BY 'secret', twin@'10.9.9.9';
    GRANT RELOAD ON *.* TO twin@'10.9.9.9'; GRANT SELECT ON *.* TO twin;
    CREATE PROCEDURE app.take(name TEXT) DO GET_LOCK(name, 0), SLEEP(600);
    GRANT EXECUTE ON app.* TO twin`);
  const before = await columnOf(root, 'SHOW BINARY LOGS');
  const lockOf = (number: number): string =>
    requestLock('rotate', String(number).padStart(32, '0'));
  using sessions = new DisposableStack();
  const connect = async (): Promise<Connection> =>
    sessions.adopt(await proxy.connect({ user: 'twin' }), (session) => session.destroy());
  for (let number = 1; number <= 20; number += 1)
    await (await connect()).query('DO GET_LOCK(?, 0), GET_LOCK(?, 0)', [lockOf(number), bellLock]);
  // This session is inside a program that runs with the privileges of its definer.
  (await connect()).query('CALL app.take(?)', [lockOf(0)]).catch(() => undefined);
  await eventually(() => scalarOf(root, `SELECT IS_USED_LOCK('${lockOf(0)}')`), 'the lock is held');

  await administrator.query('FLUSH BINARY LOGS');

  expect(await columnOf(root, 'SHOW BINARY LOGS')).toHaveLength(before.length + 1);
});

test('an account can flush the logs through a role of its role', async () => {
  await administrator.query(`CREATE ROLE flusher, operator; GRANT RELOAD ON *.* TO flusher;
    GRANT SELECT ON app.* TO flusher; GRANT flusher TO operator;
    CREATE USER rotator IDENTIFIED BY 'secret' DEFAULT ROLE operator`);
  const before = await columnOf(root, 'SHOW BINARY LOGS');
  await (await proxy.connect({ user: 'rotator' })).query('FLUSH LOGS');
  expect(await columnOf(root, 'SHOW BINARY LOGS')).toHaveLength(before.length + 1);
});

test('an account can flush the logs through a mandatory role', async () => {
  await root.query(
    "CREATE ROLE everybody; GRANT FLUSH_OPTIMIZER_COSTS ON *.* TO everybody; SET GLOBAL mandatory_roles = '`everybody`@`%`'",
  );
  const session = await proxy.connect({ user: 'other', password: 'second' });
  await session.query('SET ROLE ALL');
  await expect(session.query('FLUSH LOGS')).resolves.toBeDefined();
  await root.query("SET GLOBAL mandatory_roles = ''");
});

test('a grant to an account at localhost has no warning, but one to another host name has', async () => {
  for (const session of [plain, administrator]) {
    await session.query("CREATE USER near@localhost, far@'app.example.com'");
    for (const sql of [
      'GRANT SELECT ON shop.* TO near@localhost',
      "GRANT PROCESS ON *.* TO 'near'@'localhost'",
      'REVOKE SELECT ON shop.* FROM `near`@`localhost`',
    ]) {
      expect((await session.query(sql))[0], sql).toMatchObject({ warningStatus: 0 });
      expect((await session.query('SHOW WARNINGS'))[0]).toEqual([]);
    }
  }
  await administrator.query("GRANT SELECT ON shop.* TO near@localhost, far@'app.example.com'");
  expect((await administrator.query('SHOW WARNINGS'))[0]).toContainEqual(
    expect.objectContaining({ Code: 1285 }),
  );
});
