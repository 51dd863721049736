import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { DumpClient } from '../../mysql-bridge/server/client/dump-client.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp, runAsApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, until } from '../support/eventually.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { kill } from '../support/processes.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { strikeLeader } from '../support/strike-leader.ts';
import { Workload } from '../support/workload.ts';

// A stock MySQL replica follows the cluster through a binlog port. It must get every committed
// transaction once and in order (G6, G9). Two leaders are killed under load, and then the replica's
// own node, after which it is pointed at another. Its final rows and GTIDs must equal the
// cluster's.

const table = 'shop.orders';
let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('binlog-port'),
    isPatient: true,
    settings: 'mysql: { statistics: true }',
  });
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

test('a stock replica follows through failovers, and from another node’s port, with no gap and no duplicate', async () => {
  await using replica = await StockMySql.start();
  const stock = await replica.connect();
  await runAsApp(cluster, [
    'CREATE DATABASE IF NOT EXISTS shop',
    `CREATE TABLE IF NOT EXISTS ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`,
  ]);
  await using workload = new Workload({
    ports: cluster.nodes.map((node) => node.readWritePort),
    user: 'app',
    password: cluster.appPassword,
    writers: 6,
    table,
  });

  const follower = await followerOf();
  await attach(stock, follower);
  for (let round = 0; round < 2; round += 1) {
    await workload.progress(200);
    await strikeLeader(cluster, 'both');
  }
  await workload.progress(200);
  // This node may have been one of the killed leaders, and may still be restarting.
  const attached = await eventually(() => cluster.nodeStatus(follower.id), 'its node answers');
  kill(attached.pid, 'SIGKILL');
  const other = cluster.nodes.find((node) => node.id !== follower.id) ?? follower;
  await attach(stock, other);
  await workload.progress(200);
  const history = await workload.stop();

  const executed = (await cluster.settled())[0]?.mysql.gtidExecuted ?? '';
  await eventually(async () => ((await gtidsOf(stock)) === executed ? true : null), 'it caught up');
  const rows = await rowsOf(stock);
  const rowsOfPrimary = await eventually(async () => {
    await using primary = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
    return await rowsOf(primary);
  }, 'the primary can be read');
  expect(rowsOfPrimary).toEqual(rows);
  expect(rows.length).toBeGreaterThanOrEqual(history.count('acked'));
  expect(await errorsOf(stock)).toEqual(['', '']);
  await readsWholeLog(other, executed);

  // A plain source also serves a replica that has a transaction of its own.
  await stock.query('CREATE DATABASE reports');
  await attach(stock, other);
  await runAsApp(cluster, [`REPLACE INTO ${table} (id) VALUES ('later')`]);
  await eventually(async () => (await rowsOf(stock)).length > rows.length || null, 'it goes on');
});

test("an administrator's tool reaches both the tables and the binlog at one address", async () => {
  await runAsApp(cluster, ['CREATE DATABASE IF NOT EXISTS tool']);
  await cluster.settled();
  const { binlogPort: port } = await followerOf();
  const connect = async (user: string): Promise<Connection> => {
    const login = { host: '127.0.0.1', port, user, password: passwordOf(user), database: 'tool' };
    const connection = await createConnection({
      ...login,
      multipleStatements: true,
      ssl: { rejectUnauthorized: false },
    });
    return connection.on('error', () => undefined);
  };
  const [tool, replica] = [await connect('administrator'), await connect('binlog')];
  const ask = async (sql: string) => (await tool.query<RowDataPacket[]>(sql))[0][0];

  await tool.query('DO 0; CREATE TABLE t (id INT PRIMARY KEY, note TEXT) CHARSET utf8mb4');
  for (let id = 0; id < 20; id += 1) {
    await tool.execute('INSERT INTO t VALUES (?, ?)', [id, 'ü🐬']);
    const end = await ask('show /* tool */ binary log status');
    const executed = GtidSet.parse(await gtidsOf(tool));
    expect(executed.isSubsetOf(GtidSet.parse(end?.['Executed_Gtid_Set']))).toBe(true);
  }
  expect(await ask('SELECT COUNT(*) AS n, MAX(note) AS note FROM t')).toEqual({
    n: 20,
    note: 'ü🐬',
  });
  expect((await ask("SELECT REPEAT('x', 20000000) AS text"))?.['text']).toHaveLength(20_000_000);
  expect(await ask(`SELECT LENGTH('${'y'.repeat(3_000_000)}') AS n`)).toEqual({ n: 3_000_000 });
  expect(await ask('SELECT @@port')).toEqual({ '@@port': port });
  expect((await ask('SHOW GRANTS'))?.['Grants']).toMatch(
    /RELOAD, REPLICATION SLAVE, .*ALTER.* ON \*\.\*/,
  );
  expect((await ask('SHOW GRANTS'))?.['Grants']).toContain('CONNECTION_ADMIN');
  expect(await ask('SHOW WARNINGS')).toBeUndefined();
  await expect(ask(`KILL ${tool.threadId}`)).rejects.toMatchObject({ errno: 1094 });
  await tool.query('SET ROLE NONE');
  expect((await ask('SHOW GRANTS'))?.['Grants']).not.toContain('CONNECTION_ADMIN');
  await tool.query('FLUSH BINARY LOGS');
  await expect(ask('SET GLOBAL read_only = 1')).rejects.toThrow(/PROXY_SETTING_REFUSED/);
  await expect(replica.query('SELECT * FROM t')).rejects.toThrow(/only what a replica asks/);
  replica.destroy();

  const dump = await DumpClient.open({
    endpoint: { kind: 'tcp', host: '127.0.0.1', port },
    account: { user: 'administrator', password: passwordOf('administrator') },
    serverId: 7,
    replicaUuid: 'tool',
    heartbeatPeriodMs: 1000,
    isSemisync: false,
    loginTimeoutMs: 60_000,
    clock: new SystemClock(),
  });
  let received = '';
  dump.start(GtidSet.parse(await gtidsOf(tool)).encode(), {
    onPieces: (pieces) => {
      for (const { bytes } of pieces) received += Buffer.from(bytes).toString('latin1');
    },
    onEnd: () => undefined,
  });
  await tool.query("DO GET_LOCK('cut-over', 0)");
  expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });
  await runAsApp(cluster, ["REPLACE INTO tool.t VALUES (99, 'behind the transfer')"]);
  await until(() => received.includes('behind the transfer'), 'the dump goes on');
  // Its lock is gone with the old primary: it must not go on as if the lock were there.
  await expect(ask('SELECT 1')).rejects.toThrow();
  await dump.close();
});

test('with mysql.statistics, a monitor can read the statistics of a table', async () => {
  await runAsApp(cluster, ['CREATE DATABASE IF NOT EXISTS watched']);
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query(
    'CREATE TABLE watched.t (id INT PRIMARY KEY); INSERT INTO watched.t VALUES (1), (2)',
  );
  const [rows] = await app.query(
    "SELECT COUNT_INSERT AS n FROM performance_schema.table_io_waits_summary_by_table WHERE OBJECT_SCHEMA = 'watched'",
  );
  expect(rows).toEqual([{ n: 2 }]);
});

/**
 * `mysqlbinlog` names every transaction of the cluster once, by the command of
 * docs/developing/binlog-port.md.
 */
async function readsWholeLog(node: TestNode, executed: string): Promise<void> {
  const [program = '', ...args] = (await testInstallation()).mysqlbinlogCommand ?? [];
  const { stdout } = await promisify(execFile)(
    program,
    [
      ...args,
      '--no-defaults',
      '--read-from-remote-server',
      '--stop-datetime=2038-01-01 00:00:00',
      '--host=127.0.0.1',
      `--port=${node.binlogPort}`,
      '--user=binlog',
      `--password=${passwordOf('binlog')}`,
      'binlog.000001',
    ],
    { maxBuffer: 256 * 1024 * 1024 },
  );
  const named = [...stdout.matchAll(/GTID_NEXT= '([0-9a-f-]{36}):(\d+)'/g)];
  expect(new Set(named.map(([, uuid, number]) => `${uuid}:${number}`)).size).toBe(named.length);
  expect(named.length).toBe(countOf(executed));
}

/** Counts the transactions in a GTID set without tags. */
function countOf(gtids: string): number {
  const intervals = [...gtids.matchAll(/:(\d+)(?:-(\d+))?/g)];
  return intervals.reduce((sum, [, from, to = from]) => sum + Number(to) - Number(from) + 1, 0);
}

function passwordOf(user: string): string {
  return readFileSync(join(cluster.directory, `${user}.password`), 'utf8').trim();
}

async function followerOf(): Promise<TestNode> {
  const leader = await cluster.leader();
  const found = cluster.nodes.find((node) => node.id !== leader.node);
  if (found === undefined) throw new Error('no follower');
  return found;
}

async function attach(stock: Connection, node: TestNode): Promise<void> {
  await stock.query('STOP REPLICA');
  await stock.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${node.binlogPort},
       SOURCE_USER = 'binlog', SOURCE_PASSWORD = '${passwordOf('binlog')}', SOURCE_AUTO_POSITION = 1,
       SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 1000, SOURCE_SSL = 1`,
  );
  await stock.query('START REPLICA');
}

async function gtidsOf(stock: Connection): Promise<string> {
  const [rows] = await stock.query<RowDataPacket[]>('SELECT @@GLOBAL.gtid_executed AS executed');
  return String(rows[0]?.['executed']);
}

async function rowsOf(connection: Connection): Promise<readonly string[]> {
  const [rows] = await connection.query<RowDataPacket[]>(`SELECT id FROM ${table} ORDER BY id`);
  return rows.map(({ id }) => String(id));
}

async function errorsOf(stock: Connection): Promise<readonly string[]> {
  const [[status]] = await stock.query<RowDataPacket[]>('SHOW REPLICA STATUS');
  return [String(status?.['Last_IO_Error']), String(status?.['Last_SQL_Error'])];
}
