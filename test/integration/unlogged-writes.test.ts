import type { Connection } from 'mysql2/promise';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { eventually } from '../support/eventually.ts';
import { startTestMySql, type TestMySql, testAccount } from '../support/mysql-server.ts';

// Each way to turn off a session's binlog must raise a doubt, and nothing that an account without
// the privilege sends may do so (HAZARDS H10, N8). The tests share one real server.

let mysql: TestMySql;
let admin: MySqlAdmin;
let own: Connection;
let dba: Connection;
let app: Connection;

beforeAll(async () => {
  mysql = await startTestMySql({ tuning: { performanceSchema: true } });
  const { adminPort } = mysql.server;
  const { version } = mysql.installation;
  const clock = new SystemClock();
  admin = await MySqlAdmin.connect({ adminPort, account: testAccount, version, clock });
  own = await mysql.connect();
  await own.query(`SET GLOBAL read_only = OFF; SET GLOBAL rpl_semi_sync_source_enabled = OFF;
    CREATE DATABASE d; CREATE TABLE d.t (id INT); CREATE USER dba, loader, app;
    GRANT ALL ON *.* TO dba, loader; GRANT SELECT, EXECUTE, CREATE ROUTINE ON d.* TO app`);
  [dba, app] = await Promise.all([session('dba'), session('app')]);
});

afterEach(async () => {
  await admin.unloggedWriteDoubt();
});

afterAll(async () => {
  for (const connection of [dba, app]) connection?.destroy();
  admin?.close();
  await mysql?.[Symbol.asyncDispose]();
});

test('an account without the privilege raises no doubt, whatever it sends (H10)', async () => {
  await app.query('CREATE PROCEDURE mine() SET sql_log_bin = 0');
  for (const sql of ['SET sql_log_bin = 0', 'SET sql_log_bin = DEFAULT', 'CALL mine()'])
    await expect(app.query(sql)).rejects.toMatchObject({ errno: 1227 });
  await app.query("SET sql_mode = 'NO_BACKSLASH_ESCAPES'");
  await app.query('SET @old = @@sql_log_bin');
  await app.query("SET @d = 'C:\\', @n = 'a=1, sql_log_bin=0, b=2'");
  await app.query('SELECT /*+ SET_VAR(sql_log_bin = 0) */ 1');

  expect(await admin.unloggedWriteDoubt()).toBeNull();
});

test("the node's own account, which repairs rows, raises no doubt", async () => {
  await own.query('SET sql_log_bin = 0');

  expect(await admin.unloggedWriteDoubt()).toBeNull();
});

test.for([
  'SET SESSION sql_log_bin = 0; INSERT INTO t VALUES (1)',
  'SET autocommit = 1, /*!80000 LOCAL sql_log_bin = 0 */',
  'SET @off = 0; SET @@SESSION.SQL_LOG_BIN = @off; SET sql_log_bin = 1',
  "PREPARE s FROM 'SET sql_log_bin = 0'; EXECUTE s",
  'CREATE PROCEDURE p() SET sql_log_bin = 0; CALL p(); DROP PROCEDURE p',
  `UPDATE performance_schema.threads SET INSTRUMENTED = 'NO' WHERE PROCESSLIST_USER = 'dba'; SET sql_log_bin = 0`,
])('%s raises one doubt, which names the account (H10)', async (sql) => {
  await dba.query(sql);

  expect(await admin.unloggedWriteDoubt()).toMatch(/^MYSQL_BINLOG_OFF: dba@.* at \d{4}-.* UTC/);
  expect(await admin.unloggedWriteDoubt()).toBeNull();
});

test('a statement prepared through the protocol raises a doubt (H10)', async () => {
  await dba.execute('SET SESSION sql_log_bin = ?', ['OFF']);

  expect(await admin.unloggedWriteDoubt()).not.toBeNull();
});

test('the end of the session raises another doubt, because it may have written meanwhile (H10)', async () => {
  const loader = await session('loader');
  await loader.query('SET sql_log_bin = 0');
  const first = await admin.unloggedWriteDoubt();

  await loader.end();

  expect(await eventually(() => admin.unloggedWriteDoubt(), 'another doubt')).toBe(first);
  expect(await admin.unloggedWriteDoubt()).toBeNull();
});

test("the checks erase none of the DBA's statistics, and do not wait for a backup lock", async () => {
  const statements = Array.from({ length: 5100 }, (_, form) => `DO 1 AS form_${form}`);
  await app.query(statements.join(';'));
  await dba.query('LOCK INSTANCE FOR BACKUP');

  await admin.bypasses();
  expect(await admin.unloggedWriteDoubt()).toBeNull();
  expect(await admin.restoreInstruments()).toEqual([]);

  await dba.query('UNLOCK INSTANCE');
  const [rows] = await own.query(
    'SELECT COUNT(*) > 5000 AS isKept FROM performance_schema.events_statements_summary_by_digest',
  );
  expect(rows).toEqual([{ isKept: 1 }]);
});

test('a scheduled event raises a doubt (H10, H20)', async () => {
  await dba.query(`SET GLOBAL event_scheduler = ON;
    CREATE EVENT e ON SCHEDULE AT CURRENT_TIMESTAMP ON COMPLETION PRESERVE DO SET sql_log_bin = 0`);

  expect(await eventually(() => admin.unloggedWriteDoubt(), 'a doubt')).toContain('dba@');
});

function session(user: string): Promise<Connection> {
  const { socketPath } = mysql.server;
  return createConnection({ socketPath, user, database: 'd', multipleStatements: true });
}
