import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { startTestMySql, type TestMySql, testAccount } from '../support/mysql-server.ts';

// What somebody changes on a running server is set back, and the node's queries outlast locks and
// KILL. The tests share one real server.

let mysql: TestMySql;
let admin: MySqlAdmin;
let root: Connection;

beforeAll(async () => {
  mysql = await startTestMySql();
  const { adminPort } = mysql.server;
  const { version } = mysql.installation;
  const clock = new SystemClock();
  admin = await MySqlAdmin.connect({ adminPort, account: testAccount, version, clock });
  root = await mysql.connect();
  await root.query('SET GLOBAL read_only = OFF; SET sql_log_bin = 0; CREATE USER app');
  await root.query('SET GLOBAL super_read_only = ON');
});

afterAll(async () => {
  admin?.close();
  await mysql?.[Symbol.asyncDispose]();
});

test.for([
  'read_only = OFF',
  'event_scheduler = ON',
  'sync_binlog = 1000',
  'innodb_flush_log_at_trx_commit = 0',
  'binlog_error_action = IGNORE_ERROR',
  'binlog_order_commits = OFF',
  'default_storage_engine = MyISAM',
  'replica_exec_mode = IDEMPOTENT',
  'replica_max_allowed_packet = 1024',
  'rpl_semi_sync_source_timeout = 1000',
  'rpl_semi_sync_source_wait_for_replica_count = 2',
])('SET GLOBAL %s is set back on a replica (H10)', async (assignment) => {
  await root.query(`SET GLOBAL ${assignment}`);

  expect(await admin.restoreSettings()).toEqual({ restored: [expect.any(String)], unsafe: [] });
  expect(await admin.settingsFaults()).toEqual([]);
});

test.for([
  'binlog_format = STATEMENT',
  'binlog_row_image = MINIMAL',
  'binlog_row_value_options = PARTIAL_JSON',
  'binlog_transaction_compression = ON',
])(
  'SET GLOBAL %s is set back, and only sessions that took the value are ended (H13)',
  async (assignment) => {
    const earlier = await session();
    await root.query(`SET GLOBAL ${assignment}`);
    const later = await session();

    expect((await admin.restoreSettings()).unsafe).toEqual([]);

    expect(await admin.settingsFaults()).toEqual([]);
    await expect(later.query('DO 1')).rejects.toThrow();
    await earlier.query('DO 1');
  },
);

test('a setting that the node does not need, or that keeps its value, is left alone', async () => {
  await root.query('SET GLOBAL long_query_time = 7, GLOBAL binlog_order_commits = ON');

  expect(await admin.restoreSettings()).toEqual({ restored: [], unsafe: [] });
  expect((await root.query('SELECT @@GLOBAL.long_query_time AS n'))[0]).toEqual([{ n: 7 }]);
});

test('a change of the format of binlog files needs a restart', async () => {
  await root.query('SET GLOBAL binlog_checksum = NONE');
  const { unsafe } = await admin.restoreSettings();
  await root.query('SET GLOBAL binlog_checksum = CRC32');

  expect(unsafe).toEqual(['binlog_checksum is NONE, allowed: CRC32']);
});

test.for(['enabled = OFF', 'wait_point = AFTER_COMMIT', 'wait_no_replica = OFF'])(
  'semisync works again after %s (H9)',
  async (assignment) => {
    await root.query(`SET GLOBAL rpl_semi_sync_source_${assignment}`);
    expect(await admin.bypasses()).toMatchObject({
      semisync: [expect.any(String)],
      isSettingOnly: true,
    });

    await admin.restoreSemisync();

    expect((await admin.bypasses()).semisync).toEqual([]);
    expect(await admin.settingsFaults()).toEqual([]);
  },
);

test.for(['setup_consumers', 'setup_instruments'])(
  'what the node needs of %s is turned on again, and sessions of that time do not move',
  async (table) => {
    const earlier = await session();
    await root.query(`UPDATE performance_schema.${table} SET ENABLED = 'NO' WHERE ENABLED = 'YES'`);

    expect(await admin.restoreSettings()).toEqual({ restored: [], unsafe: [] });
    expect(await admin.restoreInstruments()).not.toEqual([]);

    expect(await admin.restoreInstruments()).toEqual([]);
    const later = await session();
    const known = await (await admin.readHoldings())?.sessions([earlier.threadId, later.threadId]);
    expect(known?.keys().toArray()).toEqual([later.threadId]);
  },
);

test.for([
  'LOCK INSTANCE FOR BACKUP',
  'FLUSH TABLES WITH READ LOCK',
  'LOCK TABLES performance_schema.setup_consumers READ, mysql.user READ',
])('all checks work under %s', async (lock) => {
  await root.query(lock);

  expect((await admin.bypasses()).semisync).toEqual([]);
  expect(await admin.restoreSettings()).toEqual({ restored: [], unsafe: [] });
  expect(await admin.restoreInstruments()).toEqual([]);
  expect(await admin.unloggedWriteDoubt()).toBeNull();
  await root.query('UNLOCK TABLES; UNLOCK INSTANCE');
});

test('a primary that was made read-only becomes writable again', async () => {
  await admin.setWritable(true, { timeoutMs: 60_000 });
  await root.query('SET GLOBAL super_read_only = ON');

  await admin.restoreSettings();

  expect((await admin.globalVariables()).get('read_only')).toBe('OFF');
});

test('a check that a lock blocks gives up, and holds up no other query', async () => {
  await root.query('LOCK TABLES performance_schema.setup_consumers WRITE');

  const blocked = admin.restoreInstruments().catch(String);

  expect(await admin.executedGtids()).toBe('');
  expect(await blocked).toContain('Lock wait timeout');
  await root.query('UNLOCK TABLES');
});

test("a server on which the node's connections are killed still counts as alive", async () => {
  for (let round = 0; round < 20; round += 1) {
    const [rows] = await root.query<RowDataPacket[]>(
      'SELECT ID FROM information_schema.PROCESSLIST WHERE USER = ? AND ID <> CONNECTION_ID()',
      [testAccount.user],
    );
    const kills = Promise.allSettled(rows.map(({ ID }) => root.query(`KILL ${ID}`)));

    expect(await admin.probe(60_000)).toBe(true);
    await kills;
  }
});

async function session(): Promise<Connection> {
  const connection = await createConnection({ socketPath: mysql.server.socketPath, user: 'app' });
  connection.on('error', () => undefined);
  onTestFinished(() => connection.destroy());
  return connection;
}
