import { inspect } from 'node:util';
import type { Connection } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { type Clock, SystemClock } from '../../base/clock.ts';
import { bellLock } from '../../mysql-bridge/formats/protocol/node-requests.ts';
import { classifyApplierError } from '../../mysql-bridge/replication/role/core/applier-errors.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { isApplierError } from '../../mysql-bridge/server/control/replica-status.ts';
import { startTestMySql, type TestMySql, testAccount } from '../support/mysql-server.ts';
import { kill, pause } from '../support/processes.ts';
import { until } from './source-support.ts';

// The node's administrative statements on a real mysqld. HAZARDS G7, H9, H10, H11, H17, H18, H20.

const clock = new SystemClock();
/** Longer than any statement takes unless it is blocked. */
const soon = { timeoutMs: 60_000 };

function adminOf({ server, installation }: TestMySql, time: Clock = clock): Promise<MySqlAdmin> {
  const { adminPort } = server;
  const { version } = installation;
  return MySqlAdmin.connect({ adminPort, account: testAccount, version, clock: time });
}

/** A clock on which the deadline `soon` expires when the test triggers it. */
class DeadlineClock extends SystemClock {
  readonly #come: PromiseWithResolvers<void> = Promise.withResolvers<void>();

  come(): void {
    this.#come.resolve();
  }

  override async delay(ms: number, options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    if (ms !== soon.timeoutMs) return await super.delay(ms, options);
    const aborted = new Promise<never>((_, reject) => {
      options.signal?.addEventListener('abort', () => reject(options.signal?.reason));
    });
    await Promise.race([this.#come.promise, aborted]);
  }
}

/** Turns semisync off, so that a server without a bridge can commit. */
async function withoutSemisync(mysql: TestMySql): Promise<Connection> {
  const connection = await mysql.connect();
  await connection.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
  return connection;
}

/**
 * An account that replicas of this server log in with, its password already in the server's cache.
 */
async function replicationAccount(mysql: TestMySql, connection: Connection) {
  await connection.query(
    "CREATE USER r@'127.0.0.1' IDENTIFIED WITH caching_sha2_password BY 'r';" +
      "GRANT REPLICATION SLAVE ON *.* TO r@'127.0.0.1'",
  );
  const account = { host: '127.0.0.1', port: mysql.server.port, user: 'r', password: 'r' };
  (await createConnection(account)).destroy();
  return account;
}

test('a replica follows by GTID, is promoted without a restart, and follows again', async () => {
  await using source = await startTestMySql({ serverId: 1 });
  await using replica = await startTestMySql({ serverId: 2 });
  await using sourceAdmin = await adminOf(source);
  await using admin = await adminOf(replica);
  const writer = await withoutSemisync(source);
  await sourceAdmin.setWritable(true, soon);
  const address = await replicationAccount(source, writer);
  await writer.query('CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)');

  const reader = await replica.connect();
  const [binlogsBefore] = await reader.query('SHOW BINARY LOGS');

  expect(await admin.replicaFaults()).toEqual([]);
  await admin.follow(address);
  expect(await admin.waitForExecuted(await sourceAdmin.executedGtids(), 60_000)).toBe(true);
  expect(await admin.executedGtids()).toBe(await sourceAdmin.executedGtids());
  expect(await admin.replicaFaults()).toEqual([]);
  await admin.setFlush('replica');
  expect(await admin.settingsFaults()).toEqual([]);
  // A snapshot of this server must not hold the password.
  const [stored] = await reader.query('SELECT User_password FROM mysql.slave_master_info');
  expect(stored).toEqual([{ User_password: '' }]);

  await admin.stopFollowing();
  await admin.setFlush('primary');
  await admin.setWritable(true, soon);
  await admin.setEventScheduler(true);
  expect(await admin.settingsFaults()).toEqual([]);
  expect(await admin.replicaFaults()).toEqual([]);

  await admin.setEventScheduler(false);
  await admin.setWritable(false, soon);
  await writer.query('INSERT INTO d.t VALUES (1)');
  await admin.follow(address);
  expect(await admin.waitForExecuted(await sourceAdmin.executedGtids(), 60_000)).toBe(true);
  expect((await reader.query('SELECT id FROM d.t'))[0]).toEqual([{ id: 1 }]);
  // It wrote no binlog of its own while it followed.
  expect((await reader.query('SHOW BINARY LOGS'))[0]).toEqual(binlogsBefore);

  // It stores no file positions either, which requires row-based events.
  const channel = 'SELECT GTID_ONLY FROM performance_schema.replication_connection_configuration';
  expect((await reader.query(channel))[0]).toEqual([{ GTID_ONLY: '1' }]);
  await writer.query('SET SESSION binlog_format = STATEMENT; INSERT INTO d.t VALUES (2)');
  await until(async () => (await admin.replicaFaults()).some(isApplierError));
  expect(classifyApplierError((await admin.applierFailure()) ?? { number: 0, error: '' })).toEqual({
    kind: 'passing',
    lacks: 'another try',
  });
  await admin.applyAgain();
  expect(await admin.waitForExecuted(await sourceAdmin.executedGtids(), 60_000)).toBe(true);
  expect((await reader.query('SELECT id FROM d.t'))[0]).toEqual([{ id: 1 }, { id: 2 }]);

  // A server that is promoted meanwhile stays stopped.
  await admin.follow(address);
  await writer.query('INSERT INTO d.t VALUES (3)');
  await until(async () => (await admin.replicaFaults()).some(isApplierError));
  await Promise.all([admin.applyAgain(), admin.stopFollowing()]);
  expect(await admin.replicaStatus()).toMatchObject({
    receiver: { state: 'stopped' },
    applier: { state: 'stopped' },
  });
});

test('a reader that keeps STOP REPLICA waiting is found, so that it can be ended', async () => {
  await using source = await startTestMySql({ serverId: 1 });
  await using replica = await startTestMySql({ serverId: 2 });
  await using sourceAdmin = await adminOf(source);
  await using admin = await adminOf(replica);
  const writer = await withoutSemisync(source);
  await sourceAdmin.setWritable(true, soon);
  await admin.follow(await replicationAccount(source, writer));
  await writer.query(`CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY);
    CREATE USER reader; GRANT SELECT ON d.* TO reader`);
  expect(await admin.waitForExecuted(await sourceAdmin.executedGtids(), 60_000)).toBe(true);
  const reader = await createConnection({ socketPath: replica.server.socketPath, user: 'reader' });
  reader.on('error', () => undefined);
  await reader.query('BEGIN');
  await reader.query('SELECT * FROM d.t');
  await writer.query('ALTER TABLE d.t ADD a INT');
  await until(async () => (await admin.blockingSessions()).length > 0);

  const stopped = admin.stopFollowing();
  const observer = await replica.connect();
  await until(async () =>
    JSON.stringify((await observer.query('SHOW PROCESSLIST'))[0]).includes('STOP REPLICA'),
  );

  expect(await admin.blockingSessions()).toMatchObject([{ connectionId: reader.threadId }]);
  await admin.killConnections([reader.threadId]);
  await stopped;
});

test('waiting for a GTID that is never executed times out', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);

  expect(await admin.waitForExecuted('', 100)).toBe(true);
  expect(await admin.waitForExecuted('aaaaaaaa-0000-0000-0000-000000000001:1-3', 100)).toBe(false);
  await expect(admin.waitForExecuted("no gtid set'", 100)).rejects.toMatchObject({
    code: 'MYSQL_STATEMENT_FAILED',
  });
});

test('errors of the receiver thread are reported', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);

  await admin.follow({ host: '127.0.0.1', port: 1, user: "o'brien", password: 'x\\' });

  await until(async () => (await admin.replicaFaults()).length > 0);
  expect(await admin.replicaFaults()).toEqual([
    expect.stringMatching(/^receiver connecting: 2003 /),
  ]);
  await admin.stopFollowing();
  expect(await admin.replicaFaults()).toEqual([]);
});

test('settings that an administrator changes are noticed (HAZARDS H9, H10, H13)', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);
  const connection = await mysql.connect();
  expect(await admin.settingsFaults()).toEqual([]);

  for (const [setting, unsafe, safe] of [
    ['sync_binlog', '1000', '0'],
    ['rpl_semi_sync_source_timeout', '1000', '4294967295'],
    ['rpl_semi_sync_source_wait_no_replica', 'OFF', 'ON'],
    ['super_read_only', 'OFF', 'ON'],
    ['event_scheduler', 'ON', 'OFF'],
    ['binlog_format', 'STATEMENT', 'ROW'],
  ]) {
    await connection.query(`SET GLOBAL ${setting} = ${unsafe}`);
    expect(await admin.settingsFaults()).toEqual([
      expect.stringContaining(`${setting} is ${unsafe}`),
    ]);
    await connection.query(`SET GLOBAL ${setting} = ${safe}`);
    expect(await admin.settingsFaults()).toEqual([]);
  }
});

test('semisync that has no bridge attached, or is turned off, is detected (HAZARDS G7, H11)', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);
  expect(await admin.semisyncFaults()).toEqual(['Rpl_semi_sync_source_clients is 0, allowed: 1']);
  expect((await admin.bypasses()).semisync).toEqual([]);

  await withoutSemisync(mysql);

  expect(await admin.semisyncFaults()).toContain('Rpl_semi_sync_source_status is OFF, allowed: ON');
  expect((await admin.bypasses()).semisync).toContain(
    'Rpl_semi_sync_source_status is OFF, allowed: ON',
  );
});

test.each([true, false])(
  'one pulse has what the single queries say, with semisync: %s',
  async (withSemisync) => {
    await using mysql = await startTestMySql();
    await using admin = await adminOf(mysql);
    await withoutSemisync(mysql);
    await admin.setWritable(true, soon);
    const session = await mysql.connect();
    await session.query('CREATE DATABASE d');
    const before = await admin.pulse({ withSemisync });
    await session.query(`DO GET_LOCK('${bellLock}', 0)`);

    expect(before).toEqual({
      executed: await admin.executedGtids(),
      hasRequest: false,
      bypasses: withSemisync ? await admin.bypasses() : null,
    });
    expect(before.executed).not.toBe('');
    expect(await admin.pulse({ withSemisync })).toEqual({ ...before, hasRequest: true });
  },
);

test('queries and commands do not hang while a commit waits for its ack (HAZARDS H17, H18)', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);
  const writer = await mysql.connect();
  await admin.setWritable(true, soon);
  const commit = writer.query('CREATE DATABASE d').catch((error: unknown) => error);
  await until(async () => (await admin.semisyncStatus()).waitingSessions === 1);

  await expect(admin.setWritable(false, { timeoutMs: 300 })).rejects.toMatchObject({
    code: 'MYSQL_STATEMENT_TIMEOUT',
  });
  const attempt = admin.setWritable(false, { timeoutMs: 700 }).catch((error: unknown) => error);
  expect(await admin.probe(60_000)).toBe(true);
  expect(await admin.executedGtids()).toBe('');
  expect(await admin.settingsFaults()).toEqual([]);
  expect((await admin.bypasses()).semisync).toEqual([]);
  expect((await admin.semisyncStatus()).waitingSessions).toBe(1);
  expect(await admin.replicaStatus()).toBeNull();
  expect(await attempt).toMatchObject({ code: 'MYSQL_STATEMENT_TIMEOUT' });

  // The attempt was cancelled: the server is still writable, and the next command succeeds at once.
  const variables = await admin.globalVariables();
  expect([variables.get('super_read_only'), variables.get('read_only')]).toEqual(['OFF', 'OFF']);
  await admin.setWritable(true, soon);
  expect((await admin.semisyncStatus()).unacknowledged).toBe(0);
  await mysql.server.kill();
  expect(await commit).toBeInstanceOf(Error);
});

test('a cancelled attempt to become read-only leaves the server writable, however far it got (HAZARDS H17)', async () => {
  // Method: `super_read_only` takes the global read lock twice, first to set `read_only`. One
  // statement holds up the first time, and another, which an administrator began meanwhile, the
  // second; both wait for a named lock until this test lets go.
  await using mysql = await startTestMySql();
  const deadline = new DeadlineClock();
  await using admin = await adminOf(mysql, deadline);
  const holder = await withoutSemisync(mysql);
  await admin.setWritable(true, soon);
  await holder.query('CREATE DATABASE d; CREATE TABLE d.t (id INT)');
  await holder.query("DO GET_LOCK('first', 0), GET_LOCK('second', 0)");
  const [one, other] = [await mysql.connect(), await mysql.connect()];
  const states = async (): Promise<string> => {
    const [rows] = await holder.query('SELECT state FROM information_schema.processlist');
    return JSON.stringify(rows);
  };

  const first = one.query("INSERT INTO d.t SELECT GET_LOCK('first', 600)");
  await until(async () => (await states()).includes('User lock'));
  const attempt = admin.setWritable(false, soon).catch((error: unknown) => error);
  await until(async () => (await states()).includes('global read lock'));
  const second = other.query("INSERT INTO d.t SELECT GET_LOCK('second', 600)");
  await until(async () => (await states()).split('global read lock').length === 3);
  await holder.query("DO RELEASE_LOCK('first')");
  await first;
  await until(async () => (await admin.globalVariables()).get('read_only') === 'ON');
  deadline.come();

  expect(await attempt).toMatchObject({ code: 'MYSQL_STATEMENT_TIMEOUT' });
  const variables = await admin.globalVariables();
  expect([variables.get('read_only'), variables.get('super_read_only')]).toEqual(['OFF', 'OFF']);
  await holder.query("DO RELEASE_LOCK('second')");
  await second;
});

test('the probe repeatedly distinguishes a hung server from a responsive one', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);
  const pid = mysql.server.pid ?? 0;

  expect(await admin.probe(60_000)).toBe(true);
  await pause(pid);
  expect(await admin.probe(100)).toBe(false);
  expect(await admin.probe(100)).toBe(false);
  kill(pid, 'SIGCONT');
  expect(await admin.probe(60_000)).toBe(true);
  await mysql.server.kill();
  expect(await admin.probe(100)).toBe(false);
  await expect(admin.executedGtids()).rejects.toMatchObject({ code: 'MYSQL_NOT_RUNNING' });
});

test('the node can connect when clients use all connections', async () => {
  await using mysql = await startTestMySql({ tuning: { maxConnections: 2 } });
  await using admin = await adminOf(mysql);
  const clients: Connection[] = [];
  await expect(
    (async () => {
      for (;;) clients.push(await mysql.connect());
    })(),
  ).rejects.toThrow(/Too many connections/);

  expect(await admin.probe(60_000)).toBe(true);
  await using another = await adminOf(mysql);
  expect(await another.settingsFaults()).toEqual([]);
});

test('no error carries a password (HAZARDS S2)', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);

  const account = { user: 'app', password: 'a-secret-nobody-may-see' };
  const error: unknown = await admin.ensureAppAccount(account).catch((thrown: unknown) => thrown);

  expect(error).toMatchObject({ code: 'MYSQL_STATEMENT_FAILED', serverErrorNumber: 1290 });
  expect(inspect(error, { depth: 10, showHidden: true })).not.toContain(account.password);
});

test('closing ends all pending calls at once', async () => {
  await using mysql = await startTestMySql();
  const admin = await adminOf(mysql);
  const waiting = admin.waitForExecuted('aaaaaaaa-0000-0000-0000-000000000001:1', 60_000);
  await admin.probe(60_000);

  admin.close();

  await expect(waiting).rejects.toMatchObject({ code: 'MYSQL_NOT_RUNNING' });
  await expect(admin.executedGtids()).rejects.toMatchObject({ code: 'MYSQL_NOT_RUNNING' });
  expect(await admin.probe(100)).toBe(false);
});

test('the app account may do anything to data and nothing to the server', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);
  await withoutSemisync(mysql);
  await admin.setWritable(true, soon);
  const first = { user: 'app', password: 'it\'s \\ 100% "odd"' };
  const second = { user: 'app', password: 'another' };

  await admin.ensureAppAccount(first);
  const afterFirst = await admin.executedGtids();
  await admin.previewAppAccount(first);
  await admin.ensureAppAccount(first);
  await admin.previewAppAccount(second);
  expect(await admin.executedGtids()).toBe(afterFirst);
  await admin.ensureAppAccount(second);
  expect(await admin.executedGtids()).not.toBe(afterFirst);

  const { socketPath } = mysql.server;
  await expect(createConnection({ ...first, socketPath })).rejects.toThrow(/Access denied/);
  const app = await createConnection({ ...second, socketPath });
  for (const sql of [
    'CREATE DATABASE d',
    'CREATE TABLE d.t (id INT PRIMARY KEY AUTO_INCREMENT)',
    'CREATE FUNCTION d.f() RETURNS INT RETURN 1',
    'CREATE TRIGGER d.tr BEFORE INSERT ON d.t FOR EACH ROW SET NEW.id = NEW.id + 1',
    'CREATE EVENT d.e ON SCHEDULE EVERY 1 DAY DO DELETE FROM d.t',
    'INSERT INTO d.t VALUES (1)',
  ]) {
    await app.query(sql);
  }
  for (const sql of [
    'SELECT * FROM mysql.user',
    'DELETE FROM mysql.slave_master_info',
    'DROP TABLE mysql.user',
    'SET GLOBAL read_only = ON',
    'SET GLOBAL rpl_semi_sync_source_enabled = OFF',
    'SET sql_log_bin = OFF',
    "SET binlog_row_image = 'MINIMAL'",
    'SET gtid_next = AUTOMATIC, GLOBAL super_read_only = ON',
    'STOP REPLICA',
    'SHUTDOWN',
    'RESTART',
    'CREATE USER other',
    "SELECT 1 INTO OUTFILE '/tmp/never'",
    'FLUSH BINARY LOGS',
    'UNINSTALL PLUGIN semisync_source',
  ]) {
    await expect(app.query(sql), sql).rejects.toThrow(/denied|Access/);
  }
  app.destroy();
});

test('SQL changes to the app account persist, and its password file applies only when it changes', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);
  const root = await withoutSemisync(mysql);
  await admin.setWritable(true, soon);
  const { socketPath } = mysql.server;
  const logIn = async (password: string): Promise<true> => {
    (await createConnection({ user: 'app', password, socketPath })).destroy();
    return true;
  };
  const file = { user: 'app', password: 'of the file' };
  const longAgo = { ...file, writtenMs: 1 };
  const justNow = { ...file, password: 'written later', writtenMs: clock.wallMs() + 60_000 };

  await admin.ensureAppAccount(file);
  await root.query("ALTER USER app@'%' IDENTIFIED BY 'by SQL'");
  await admin.ensureAppAccount(file);
  expect(await logIn('by SQL')).toBe(true);

  await admin.ensureAppAccount({ ...file, password: 'changed' });
  expect(await logIn('changed')).toBe(true);

  await root.query("ALTER USER app@'%' ACCOUNT LOCK");
  await admin.ensureAppAccount({ ...file, password: 'changed' });
  await expect(logIn('changed')).rejects.toThrow(/locked/);

  // Recreate the account without binraft's marker, as version 0.1.0a left it.
  const forget = "DROP USER app@'%', 'binraft-accounts'";
  const recreate = `${forget}; CREATE USER app@'%' IDENTIFIED BY 'made by SQL'`;
  await root.query(recreate);
  await admin.ensureAppAccount(longAgo);
  expect(await logIn('made by SQL')).toBe(true);
  await root.query(recreate);
  await admin.ensureAppAccount(justNow);
  expect(await logIn('written later')).toBe(true);

  // Imitate an interrupted creation of the account.
  await root.query(`${forget}; CREATE USER app@'%' IDENTIFIED BY 'half' ACCOUNT LOCK`);
  await admin.ensureAppAccount(longAgo);
  expect(await logIn('of the file')).toBe(true);
});
