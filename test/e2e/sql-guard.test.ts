import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { rowBytesMax } from '../../mysql-bridge/server/config/row-limit.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { socketPathFor } from '../../mysql-bridge/server/process/socket-path.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { readSecret } from '../../node/config/secret-files.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { runMySqlClient } from '../support/mysql-client.ts';
import { connectRoot } from '../support/root-connection.ts';
import { runCommand } from '../support/run-command.ts';
import { waitFor } from '../support/wait-for.ts';

// An account with all privileges works through the client ports. Ordinary administration must work
// as on a single server. A statement that would break the cluster must be refused with an error
// code, without affecting other sessions.

const boss = { user: 'boss', password: 'of-all' } as const;
let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('sql-guard'), isPatient: true });
  const leader = cluster.node((await cluster.leader()).node);
  await using root = await connectRoot(leader);
  await root.query(`CREATE USER ${boss.user}@'%' IDENTIFIED BY '${boss.password}'`);
  await root.query(`GRANT ALL ON *.* TO ${boss.user}@'%' WITH GRANT OPTION`);
  await using app = await connectApp(cluster, leader.readWritePort);
  await app.query('CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY, v VARCHAR(99))');
  await app.query("INSERT INTO shop.t VALUES (1, 'a; DROP TABLE mysql.user'), (2, 'SHUTDOWN')");
  // Root is the definer, so loading these objects needs the privilege to set another definer.
  await root.query('CREATE VIEW shop.whole AS SELECT id, v FROM shop.t');
  await root.query('CREATE TRIGGER shop.shout BEFORE UPDATE ON shop.t FOR EACH ROW SET NEW.v = 1');
  await root.query('CREATE PROCEDURE shop.one() SELECT 1');
  await cluster.settled();
}, 240_000);
afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

interface Login {
  readonly user: string;
  readonly password: string;
}

function administratorLogin(): Login {
  const password = readSecret(join(cluster.directory, 'administrator.password'));
  return { user: 'administrator', password };
}

async function connectAs(login: Login, port: number): Promise<Connection & AsyncDisposable> {
  const connection = await createConnection({
    host: '127.0.0.1',
    port,
    ...login,
    multipleStatements: true,
  });
  connection.on('error', () => undefined);
  return Object.assign(connection, {
    [Symbol.asyncDispose]: () => {
      connection.destroy();
      return Promise.resolve();
    },
  });
}

/** The term and the server processes, which change with any election or restart. */
async function termsAndPids(): Promise<readonly unknown[]> {
  const statuses = await cluster.settled();
  return statuses.map(({ node, raft, mysql }) => [node, raft.term, mysql.role, mysql.pid]);
}

async function answerTo(session: Connection, sql: string): Promise<string> {
  return await session.query(sql).then(
    () => 'done',
    (thrown: unknown) => (thrown instanceof Error ? thrown.message : 'no error'),
  );
}

test.for([
  ["DROP USER 'binraft'@'localhost', 'binraft'@'127.0.0.1'", 'PROXY_ACCOUNT_PROTECTED'],
  ['DROP TABLE mysql.slave_worker_info', 'PROXY_SYSTEM_TABLE'],
  ['USE mysql; /*!80000 DROP*/ TABLE `user`', 'PROXY_SYSTEM_TABLE'],
  ['SET @@SESSION.SQL_LOG_BIN= 0', 'PROXY_SETTING_REFUSED.*--set-gtid-purged=OFF'],
  ["SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1'", 'PROXY_SETTING_REFUSED'],
  ['SET PERSIST innodb_buffer_pool_size = 7', 'PROXY_SETTING_REFUSED.*mysql.options'],
  ["SET GLOBAL sql_mode = ''; SELECT 1", 'PROXY_SETTING_REFUSED.*by itself'],
  ['SET GLOBAL wait_timeout = 0', 'PROXY_SETTING_REFUSED: wait_timeout must be 1 to'],
  ["SET GLOBAL time_zone = 'Mars/Olympus'", 'PROXY_SETTING_REFUSED: time_zone must be'],
  ['RESET BINARY LOGS AND GTIDS', 'PROXY_STATEMENT_REFUSED'],
  ["CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'old'", 'PROXY_STATEMENT_REFUSED'],
  ["PREPARE s FROM 'STOP REPLICA'", 'PROXY_STATEMENT_REFUSED'],
  ['SELECT 1; SHUTDOWN', 'PROXY_STATEMENT_REFUSED'],
  ["INSTALL PLUGIN mysql_no_login SONAME 'mysql_no_login.so'", 'PROXY_NOT_REPLICATED'],
] as const)('%s is refused, and the session goes on (G2, G3, S1)', async ([sql, words]) => {
  const before = await termsAndPids();
  for (const node of cluster.nodes) {
    await using session = await connectAs(boss, node.readWritePort);
    expect(await answerTo(session, sql)).toMatch(new RegExp(words, 's'));
    expect(await answerTo(session, 'SELECT 1')).toBe('done');
  }
  expect(await termsAndPids()).toEqual(before);
});

test('a trigger that MySQL cannot replicate is refused, and the status names one that exists', async () => {
  const leader = cluster.node((await cluster.leader()).node);
  const follower = cluster.nodes.find((node) => node !== leader) ?? leader;
  const named = async (): Promise<readonly string[]> =>
    summarize(await cluster.status(), Date.now())
      .problems.filter(({ code }) => code === 'refused-schema')
      .map(({ text }) => text);
  const trigger =
    'CREATE TRIGGER shop.undoing BEFORE INSERT ON shop.t FOR EACH ROW CALL undo_row()';
  await using session = await connectAs(administratorLogin(), follower.readWritePort);
  await session.query('CREATE PROCEDURE shop.undo_row() BEGIN SAVEPOINT s; ROLLBACK TO s; END');
  expect(await answerTo(session, trigger)).toMatch(/^PROXY_NOT_REPLICATED: trigger shop.undoing/);

  await using root = await connectRoot(leader);
  await root.query(trigger);
  const removal = 'DROP TRIGGER `shop`.`undoing`';
  await waitFor(async () => expect(await named()).toEqual([expect.stringContaining(removal)]));
  await session.query(removal);
  await waitFor(async () => expect(await named()).toEqual([]));
  await session.query('DROP PROCEDURE shop.undo_row');
});

test('maintenance statements on a read-only port restart no server', async () => {
  const before = await termsAndPids();
  const answers: Record<string, string> = {};
  for (const node of cluster.nodes) {
    await using session = await connectAs(boss, node.readOnlyPort);
    for (const verb of ['REPAIR', 'ANALYZE', 'OPTIMIZE', 'CHECK', 'CHECKSUM']) {
      answers[verb] = await answerTo(session, `${verb} TABLE shop.t`);
    }
    for (const rest of ['TABLES', 'PRIVILEGES', 'STATUS', 'LOGS', 'ENGINE LOGS', 'LOCAL TABLES']) {
      answers[`FLUSH ${rest}`] = await answerTo(session, `FLUSH ${rest}`);
    }
    await answerTo(session, 'ANALYZE LOCAL TABLE shop.t UPDATE HISTOGRAM ON v');
    await answerTo(session, 'REPAIR LOCAL TABLE shop.t');
    await answerTo(session, 'FLUSH TABLES WITH READ LOCK; UNLOCK TABLES');
    await answerTo(session, 'DROP TEMPORARY TABLE IF EXISTS shop.none');
    await session.query('CREATE TEMPORARY TABLE shop.scratch (a INT)');
    for (const verb of ['ANALYZE', 'OPTIMIZE', 'REPAIR', 'CHECK', 'REBUILD', 'TRUNCATE']) {
      await answerTo(session, `ALTER TABLE shop.scratch ${verb} PARTITION ALL`);
      await answerTo(session, `ALTER TABLE shop.scratch ${verb} PARTITION LOCAL ALL`);
    }
    expect(await answerTo(session, 'SELECT * FROM shop.t')).toBe('done');
  }
  expect(answers).toMatchObject({
    REPAIR: expect.stringContaining('PROXY_READ_ONLY'),
    CHECK: 'done',
    CHECKSUM: 'done',
    'FLUSH TABLES': expect.stringContaining('FLUSH LOCAL TABLES'),
    'FLUSH LOCAL TABLES': 'done',
  });
  expect(await termsAndPids()).toEqual(before);
});

test('a stored program that has written to the binlog of a replica does not restart it again', async () => {
  const { node, ports } = await cluster.leader();
  const port = cluster.nodes.find(({ id }) => id !== node)?.readOnlyPort ?? 0;
  await using writer = await connectAs(boss, ports.readWrite);
  await writer.query(`CREATE PROCEDURE shop.report(n INT) BEGIN
    CREATE TEMPORARY TABLE sums (a INT); SELECT n; ANALYZE TABLE sums; END`);
  await cluster.settled();
  await using first = await connectAs(boss, port);
  expect(await answerTo(first, 'CALL shop.report(1)')).not.toBe('done');
  await cluster.settled();
  const before = await termsAndPids();

  await using second = await connectAs(boss, port);

  expect(await answerTo(second, 'CALL shop.report(2)')).toMatch(/PROXY_READ_ONLY.*add LOCAL/s);
  expect(await answerTo(second, 'CALL shop.one()')).toBe('done');
  expect(await answerTo(writer, 'CALL shop.report(3); DROP PROCEDURE shop.report')).toBe('done');
  expect(await termsAndPids()).toEqual(before);
});

test('ordinary administration works as on a single server', async () => {
  const { ports } = await cluster.leader();
  await using session = await connectAs(boss, ports.readWrite);
  for (const sql of [
    "CREATE USER clerk@'%' IDENTIFIED BY 'binraft'; GRANT SELECT ON shop.* TO clerk@'%'",
    'FLUSH PRIVILEGES',
    'SET NAMES utf8mb4; SET SESSION sql_mode = \'ANSI_QUOTES\'; SELECT "id" FROM shop.t',
    "SET SESSION sql_mode = DEFAULT; SET @s = 'SELECT 1'; PREPARE s FROM @s; EXECUTE s",
    'ANALYZE TABLE shop.t; OPTIMIZE TABLE shop.t; REPAIR TABLE shop.t; FLUSH TABLES',
    'SET GLOBAL log_bin_trust_function_creators = 1',
    'CREATE PROCEDURE shop.p() BEGIN DECLARE restart INT DEFAULT 1; SELECT restart; END',
    "UPDATE mysql.server_cost SET comment = 'x'; SELECT * FROM mysql.user; DROP USER clerk@'%'",
  ]) {
    expect([sql, await answerTo(session, sql)]).toEqual([sql, 'done']);
  }
  await cluster.settled();
});

test("the administrator's row above the size limit is refused, and it may still end sessions", async () => {
  const before = await termsAndPids();
  const { node, ports } = await cluster.leader();
  const port = cluster.nodes.find(({ id }) => id !== node)?.readWritePort ?? 0;
  const password = readSecret(join(cluster.directory, 'administrator.password'));
  const login = { host: '127.0.0.1', port, user: 'administrator', password };
  const administrator = await createConnection(login);
  administrator.on('error', () => undefined);

  await using app = await connectApp(cluster, ports.readWrite);
  await administrator.query(`KILL QUERY ${app.threadId}`);
  await administrator.changeUser(login);
  await administrator.query(`KILL ${app.threadId}`);
  await administrator.query('CREATE USER killer');
  await administrator.query('GRANT CONNECTION_ADMIN ON *.* TO killer');
  await administrator.query('CREATE TABLE shop.wide (a LONGBLOB, b LONGBLOB)');
  // The limit is lowered, so that a small row exceeds it. `test/load/large.ts` has the true size.
  await using root = await connectRoot(cluster.node(node));
  await root.query('SET GLOBAL connection_memory_limit = 10000000');
  await administrator.changeUser(login);
  await root.query(`SET GLOBAL connection_memory_limit = ${rowBytesMax}`);
  await expect(
    administrator.query("INSERT INTO shop.wide VALUES (REPEAT('x', 6e6), REPEAT('x', 6e6))"),
  ).rejects.toMatchObject({ errno: 4082 });
  administrator.destroy();
  expect(await termsAndPids()).toEqual(before);
});

/** The rows that a statement gives on each server. */
async function onAllServers(sql: string): Promise<readonly string[]> {
  await cluster.settled();
  return await Promise.all(
    cluster.nodes.map(async (node) => {
      await using root = await connectRoot(node);
      return String((await root.query({ sql, rowsAsArray: true }))[0]);
    }),
  );
}

test('the administrator revokes and rotates logs through every node, while writes go on', async () => {
  const before = await termsAndPids();
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('CREATE TABLE shop.busy (id SERIAL) ENGINE = MyISAM');
  const stop = new AbortController();
  const write = async (): Promise<number> => {
    let count = 0;
    for (; !stop.signal.aborted; count += 1) await app.query('INSERT INTO shop.busy VALUES ()');
    return count;
  };
  const writing = write();
  for (const node of cluster.nodes) {
    await using session = await connectAs(administratorLogin(), node.readWritePort);
    await session.query(`CREATE USER IF NOT EXISTS tool; SET PASSWORD FOR tool = '';
      GRANT ALL ON *.* TO tool; GRANT RELOAD ON *.* TO tool; REVOKE ALL ON *.* FROM tool; FLUSH LOGS`);
    await using reader = await connectAs(administratorLogin(), node.readOnlyPort);
    await reader.query('FLUSH LOGS');
  }
  stop.abort();

  const count = String(await writing);
  expect(await onAllServers('SELECT COUNT(*) FROM shop.busy')).toEqual([count, count, count]);
  const grants = await onAllServers('SHOW GRANTS FOR tool');
  expect(new Set(grants)).toEqual(new Set(['GRANT USAGE ON *.* TO `tool`@`%`']));
  expect(await termsAndPids()).toEqual(before);
});

test('the administrator loads the output of mysqlbinlog --skip-gtids, under its own connection id', async () => {
  const before = await termsAndPids();
  const leader = cluster.node((await cluster.leader()).node);
  await using root = await connectRoot(leader);
  const file = join(cluster.directory, 'binlog.sql');
  const connectionsLoggedBy = async (work: () => Promise<unknown>): Promise<readonly string[]> => {
    await root.query('FLUSH BINARY LOGS');
    await work();
    const [logs] = await root.query<RowDataPacket[]>('SHOW BINARY LOGS');
    const path = join(leader.directory, 'mysql', 'data', String(logs.at(-1)?.['Log_name']));
    await runMySqlClient('mysqlbinlog', ['--skip-gtids', path], { output: file });
    return [...new Set(readFileSync(file, 'latin1').match(/(?<=\tthread_id=)\d+/g))];
  };
  const source = await connectionsLoggedBy(async () => {
    await root.query('CREATE TABLE shop.replayed (id INT PRIMARY KEY)');
    await root.query('INSERT INTO shop.replayed VALUES (1), (2)');
    await root.query('UPDATE shop.replayed SET id = 3 WHERE id = 1');
  });
  await root.query('DROP TABLE shop.replayed');

  const follower = cluster.nodes.find(({ id }) => id !== leader.id) ?? leader;
  const loader = await connectionsLoggedBy(async () => {
    expect(await load(follower, file, { as: administratorLogin() })).toMatchObject({ status: 0 });
  });

  expect(source).toEqual([String(root.threadId)]);
  expect(loader).toHaveLength(1);
  expect(Number(loader[0])).toBeGreaterThan(root.threadId);
  expect(await onAllServers('SELECT id FROM shop.replayed')).toEqual(['2,3', '2,3', '2,3']);
  expect(await termsAndPids()).toEqual(before);
});

test.for(['FLUSH TABLES WITH READ LOCK', 'LOCK INSTANCE FOR BACKUP'])(
  'a switchover ends a session that holds %s, and restarts no server',
  async (sql) => {
    const pids = async (): Promise<unknown> =>
      (await cluster.settled()).map(({ mysql }) => mysql.pid);
    const before = await pids();
    const { node, ports } = await cluster.leader();
    const target = cluster.nodes.find(({ id }) => id !== node) ?? cluster.node(node);
    await using backup = await connectAs(administratorLogin(), ports.readWrite);
    await using reader = await connectAs(administratorLogin(), target.readOnlyPort);
    await backup.query(sql);
    await reader.query('FLUSH TABLES WITH READ LOCK');

    await cluster.transfer(target.id);

    expect(await cluster.leader()).toMatchObject({ node: target.id });
    await using app = await connectApp(cluster, target.readWritePort);
    await app.query('CREATE TABLE shop.later (id INT); DROP TABLE shop.later');
    expect(await pids()).toEqual(before);
    await expect(backup.query('SELECT 1')).rejects.toThrow();
  },
);

test('a dump with the defaults of mysqldump is refused at the line that would harm', async () => {
  const leader = cluster.node((await cluster.leader()).node);
  const before = await termsAndPids();
  const file = await dumpOf(leader, []);

  const loading = await load(leader, file);

  expect(loading.output).toMatch(/PROXY_SETTING_REFUSED.*--set-gtid-purged=OFF/s);
  expect(loading.status).toBe(1);
  expect(await termsAndPids()).toEqual(before);
});

test('a dump of all databases loads, and the cluster still works, also after a restart', async () => {
  const leader = cluster.node((await cluster.leader()).node);
  const file = await dumpOf(leader, ['--set-gtid-purged=OFF', '--routines', '--events']);
  const before = await termsAndPids();
  {
    await using session = await connectAs(boss, leader.readWritePort);
    await session.query('DROP DATABASE shop');
  }

  const administrator = administratorLogin();
  const asMade = await load(leader, file, { as: administrator });
  expect(asMade.output).toContain('ERROR 1227');
  // As docs/developing/sql.md says.
  execFileSync('sed', ['-i', '-E', '/^INSERT /!s/DEFINER=`[^`]+`@`[^`]+`//', file]);
  const loading = await load(leader, file, { args: ['--show-warnings'], as: administrator });

  expect(loading.output).toContain('left a statement of this dump out');
  expect(loading.status).toBe(0);
  expect(await termsAndPids()).toEqual(before);
  await cluster.stop();
  await cluster.up();
  await cluster.settled();
  for (const node of cluster.nodes) {
    expect(existsSync(join(node.directory, 'mysql', 'data.previous'))).toBe(false);
    await using app = await connectApp(cluster, node.readOnlyPort);
    const [rows] = await app.query<RowDataPacket[]>('SELECT id FROM shop.t ORDER BY id');
    expect(rows.map(({ id }) => id)).toEqual([1, 2]);
    const [objects] = await app.query<RowDataPacket[]>(
      `SELECT table_name AS name FROM information_schema.views WHERE table_schema = 'shop'
       UNION ALL SELECT trigger_name FROM information_schema.triggers WHERE trigger_schema = 'shop'
       UNION ALL SELECT routine_name FROM information_schema.routines WHERE routine_schema = 'shop'`,
    );
    expect(objects.map(({ name }) => name)).toEqual(
      expect.arrayContaining(['one', 'shout', 'whole']),
    );
  }
}, 240_000);

/** Dumps all databases as root on a node's host. */
async function dumpOf(node: TestNode, args: readonly string[]): Promise<string> {
  const directory = join(node.directory, 'mysql');
  const file = join(cluster.directory, 'dump.sql');
  const password = join(directory, 'root.password');
  const dumping = await runMySqlClient(
    'mysqldump',
    [
      `--socket=${socketPathFor(directory)}`,
      '--user=root',
      `--password=${readFileSync(password, 'utf8').trim()}`,
      '--all-databases',
      ...args,
    ],
    { output: file },
  );
  expect(dumping).toMatchObject({ status: 0 });
  return file;
}

interface LoadOptions {
  readonly args?: readonly string[];
  readonly as?: Login;
}

async function load(
  node: TestNode,
  input: string,
  { args = [], as = boss }: LoadOptions = {},
): ReturnType<typeof runMySqlClient> {
  const login = [`--user=${as.user}`, `--password=${as.password}`];
  const address = ['--host=127.0.0.1', `--port=${node.readWritePort}`, '--get-server-public-key'];
  return await runMySqlClient('mysql', [...login, ...address, ...args], { input });
}

async function globalsOf(session: Connection, names: readonly string[]): Promise<string[]> {
  const sql = `SELECT ${names.map((name) => `CAST(@@GLOBAL.${name} AS CHAR)`).join(', ')}`;
  const [rows] = await session.query<RowDataPacket[][]>({ sql, rowsAsArray: true });
  return (rows[0] ?? []).map(String);
}

async function untilAllHave(wanted: Readonly<Record<string, string>>): Promise<void> {
  for (const node of cluster.nodes) {
    await using root = await connectRoot(node);
    // Each node applies the settings a moment after their commit.
    await waitFor(async () => {
      expect(await globalsOf(root, Object.keys(wanted)), node.id).toEqual(Object.values(wanted));
    });
  }
}

test('SET GLOBAL by the administrator holds on all servers, and by an application on none', async () => {
  const follower = (await cluster.settled()).find(({ mysql }) => mysql.role === 'replica');
  const port = follower?.ports.readWrite ?? 0;
  const password = readSecret(join(cluster.directory, 'administrator.password'));
  await using admin = await createConnection({
    port,
    host: '127.0.0.1',
    user: 'administrator',
    password,
  });
  await using app = await connectApp(cluster, port);

  await admin.query('SET GLOBAL long_query_time = 1 / 2, slow_query_log = ON, wait_timeout = 99');
  await admin.query("SET PERSIST sql_mode = (SELECT REPLACE('ANSI_QUOTES,X', 'X', ''))");
  await admin.query('SET GLOBAL wait_timeout = DEFAULT');

  const wanted = {
    long_query_time: '0.500000',
    slow_query_log: '1',
    sql_mode: 'ANSI_QUOTES',
    wait_timeout: '28800',
  };
  expect(await globalsOf(admin, Object.keys(wanted))).toEqual(Object.values(wanted));
  expect(await answerTo(app, 'SET GLOBAL wait_timeout = 5')).toMatch(/only an administrator/);
  await expect(admin.execute('SET GLOBAL wait_timeout = 5')).rejects.toMatchObject({ errno: 1295 });
  await admin.query('BEGIN');
  expect(await answerTo(admin, 'SET GLOBAL wait_timeout = 5')).toMatch(/open transaction/);
  await admin.query('ROLLBACK');
  await untilAllHave(wanted);
});

test('binraft restart gives every node a new server with its changed options, the primary last', async () => {
  const before = await cluster.settled();
  const primary = (await cluster.leader()).node;
  const [first = ''] = before.map(({ node }) => node).filter((id) => id !== primary);
  const restart = ['restart', '--admin', String(cluster.node(first).adminPort)];
  const file = join(cluster.node(first).directory, 'node.yaml');
  const config = parse(readFileSync(file, 'utf8'));
  const setOptions = (options: object): void =>
    writeFileSync(
      file,
      stringify({ ...config, priority: 2, zone: 'east', mysql: { ...config.mysql, options } }),
    );

  setOptions({ binlog_format: 'STATEMENT' });
  expect(await runCommand(restart)).toEqual({
    status: 1,
    output: expect.stringMatching(/ADMIN_NOT_RESTARTED.*binlog_format/s),
  });
  setOptions({ max_connect_errors: 77 });
  const { status, output } = await runCommand(restart);

  expect([status, output]).toEqual([0, expect.stringContaining(`then ${primary}.`)]);
  const oldPids = before.map(({ mysql }) => mysql.pid);
  for (const { mysql } of await cluster.settled()) expect(oldPids).not.toContain(mysql.pid);
  // The primary has handed over to the node with the highest priority.
  expect(await cluster.leader()).toMatchObject({ node: first, priority: 2, zone: 'east' });
  await using root = await connectRoot(cluster.node(first));
  expect(await globalsOf(root, ['max_connect_errors'])).toEqual(['77']);
  await untilAllHave({ long_query_time: '0.500000', wait_timeout: '28800' });
}, 300_000);
