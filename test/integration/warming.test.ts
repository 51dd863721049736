import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { readMsMax, type SampledRead } from '../../mysql-bridge/formats/protocol/sampled-read.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { MySqlExit } from '../../mysql-bridge/server/mysql-server.ts';
import { ReadStock } from '../../mysql-bridge/server-state/warming/core/read-stock.ts';
import { PoolWatch } from '../../mysql-bridge/server-state/warming/pool-watch.ts';
import {
  type ReplicaFacts,
  ReplicaWarmer,
} from '../../mysql-bridge/server-state/warming/replica-warmer.ts';
import { runRound } from '../../mysql-bridge/server-state/warming/warming-round.ts';
import { WarmingSessions } from '../../mysql-bridge/server-state/warming/warming-sessions.ts';
import { eventually, until } from '../support/eventually.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { kill } from '../support/processes.ts';
import { scalarOf, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// The proxy of one real server takes samples, and the warming sessions of another repeat them.

const clock = new SystemClock();
const schema = `
  CREATE DATABASE IF NOT EXISTS app; CREATE DATABASE Läden; USE app;
  CREATE TABLE t (id INT PRIMARY KEY, name VARCHAR(20)); INSERT INTO t VALUES (1, 'é');
  CREATE TABLE Läden.other LIKE t;
  CREATE TABLE big (id INT PRIMARY KEY, pad VARCHAR(4000) CHARSET latin1);
  INSERT INTO big WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
    SELECT i, REPEAT('x', 4000) FROM n;
  CREATE FUNCTION escalate() RETURNS INT SQL SECURITY INVOKER
    BEGIN SET GLOBAL max_connections = 77; RETURN 1; END;
  CREATE SQL SECURITY INVOKER VIEW escalating AS SELECT escalate() AS one;
  CREATE FUNCTION writes() RETURNS INT BEGIN DELETE FROM t; RETURN 1; END;
  CREATE VIEW writing AS SELECT writes() AS one;
  CREATE FUNCTION stays() RETURNS INT
    BEGIN DO GET_LOCK('held', 0); LOOP DO SLEEP(0.01); END LOOP; RETURN 1; END;
  CREATE VIEW staying AS SELECT stays() AS one FROM t`;

const warming = new WarmingSessions();
let primary: TestMySql;
let replica: TestMySql;
let proxy: TestProxy;
let root: Connection;
let samples: SampledRead[] = [];

beforeAll(async () => {
  primary = await startAppServer(1);
  await (await primary.connect()).query(schema);
  proxy = await startProxy({ workers: 1, onReads: ({ reads }) => samples.push(...reads) });
  serve(proxy, primary);
  proxy.proxy.sampleReads(5000);
  // InnoDB keeps 16 MiB free, so it would evict reloaded pages from the tests' usual small pool.
  const tuning = { bufferPoolBytes: 128 * 1024 * 1024 };
  replica = await startTestMySql({ serverId: 2, earlySessions: warming, tuning });
  root = await replica.connect();
  await root.query(`SET GLOBAL super_read_only = OFF, SESSION sql_log_bin = OFF; ${schema}`);
  await root.query(
    'CREATE USER administrator; GRANT CONNECTION_ADMIN, PROCESS ON *.* TO administrator',
  );
  await root.query('SET GLOBAL super_read_only = ON');
});

afterAll(async () => {
  await proxy?.[Symbol.asyncDispose]();
  await Promise.all([primary, replica].map((server) => server?.[Symbol.asyncDispose]()));
});

function readOf(sql: string, shape = 1): SampledRead {
  const settings = 'sql_mode = DEFAULT';
  return { shape, schema: 'app', settings, sql, parameters: null, hasRows: false, tookMs: 1 };
}

async function repeat(reads: readonly SampledRead[]) {
  const result = await runRound(reads, {
    statementsMax: 1,
    sessions: warming.all.slice(0, 1),
    mayGoOn: () => true,
    killQuery: async (id) => void (await root.query(`KILL QUERY ${id}`)),
    clock,
  });
  return { ...result, misses: result.repeats.flatMap(({ misses }) => misses ?? []) };
}

/** The samples of what `work` sends. Two marks show when the sampling begins and has ended. */
async function samplesOf(client: Connection, work: () => Promise<unknown>) {
  const mark = async () => {
    const sql = `SELECT 'mark ${Math.random()}' FROM app.t`;
    await eventually(async () => {
      await client.query(sql);
      return samples.some((read) => read.sql === sql) || null;
    }, 'the mark is sampled');
  };
  await mark();
  samples = [];
  await work();
  await mark();
  return samples.filter(({ sql }) => !sql.includes('mark 0.'));
}

/** The queries that a server runs during `work`, with the values of their parameters. */
async function loggedOn(connection: Connection, work: () => Promise<unknown>) {
  const since = await scalarOf(connection, 'SELECT NOW(6) + 0');
  await connection.query("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON");
  await work();
  await connection.query('SET GLOBAL general_log = OFF');
  const [rows] = await connection.query({
    sql: `SELECT command_type, HEX(argument) FROM mysql.general_log WHERE event_time + 0 >= ${since}
      AND command_type IN ('Query', 'Execute') AND argument LIKE '%WHERE%'`,
    rowsAsArray: true,
  });
  return rows;
}

async function restartReplica(): Promise<void> {
  root.destroy();
  await replica.server.start();
  root = await replica.connect();
}

test.each([
  ['with query attributes', []],
  ['without them', ['-CLIENT_QUERY_ATTRIBUTES']],
])('a replica runs what a client %s has sent, in its schema and settings', async (_, flags) => {
  const client = await proxy.connect({ database: 'app', charset: 'latin1_german2_ci', flags });
  let reads: readonly SampledRead[] = [];
  const sent = await loggedOn(await primary.connect(), async () => {
    reads = await samplesOf(client, async () => {
      // This comparison fails unless the connection has the client's collation.
      await client.query("SELECT * FROM t WHERE name = 'é' AND 'a' COLLATE latin1_bin = 'a'");
      await client.execute('SELECT * FROM t WHERE id = 1');
      for (const values of [
        [1, 'é', null],
        [2.5, new Date(0), Buffer.from([0, 255])],
      ])
        await client.execute('SELECT * FROM t WHERE id = ? OR name IN (?, ?)', values);
      await client.query("SET sql_mode = 'ANSI_QUOTES', NAMES utf8mb4");
      await client.query('USE Läden');
      await client.query('SELECT "other".* FROM "other" WHERE "id" = 7');
    });
  });

  const repeated = await loggedOn(root, () => repeat(reads));

  expect((await repeat(reads)).misses).toEqual([0, 0, 0, 0, 0]);
  expect(sent).toHaveLength(5);
  expect(repeated).toEqual(sent);
});

test.each([[[]], [['DEPRECATE_EOF']]])(
  'a sample says whether it had rows, with the flags %j',
  async (flags) => {
    const client = await proxy.connect({ database: 'app', flags });
    const reads = await samplesOf(client, async () => {
      for (const id of [1, 2]) {
        await client.query('SELECT * FROM t WHERE id = ?', [id]);
        await client.execute('SELECT name FROM t WHERE id = ?', [id]);
      }
    });
    expect(reads.map(({ hasRows }) => hasRows)).toEqual([true, true, false, false]);
  },
);

test('only reads that have succeeded quickly, alone and without locks are sampled', async () => {
  const client = await proxy.connect({ database: 'app' });
  await client.query('CREATE VIEW slow AS SELECT SLEEP(?) AS one', [(1.1 * readMsMax) / 1000]);
  const reads = await samplesOf(client, async () => {
    for (const sql of [
      'SELECT * FROM missing',
      'SELECT * FROM slow',
      'SELECT * FROM big',
      'SELECT * FROM t; SELECT * FROM t',
      'SELECT * FROM t FOR SHARE',
      'SELECT id INTO @id FROM t',
      'SELECT * FROM performance_schema.threads',
      'UPDATE t SET id = id',
      "SELECT id AS share FROM t WHERE name = 'a@example.com'",
    ])
      await client.query(sql).catch(() => undefined);
  });
  expect(reads.map(({ sql }) => sql)).toEqual([expect.stringContaining('AS share')]);
});

test('the warming sessions leave no account, no transaction and no writable server', async () => {
  expect(warming.all).toHaveLength(4);
  const hosts = "SELECT GROUP_CONCAT(Host ORDER BY Host) FROM mysql.user WHERE User = 'binraft'";
  expect(await scalarOf(root, hosts)).toBe('127.0.0.1,localhost');
  expect(await scalarOf(root, 'SELECT @@GLOBAL.gtid_executed')).toBe('');
});

test('an administrator cannot end a warming session, and sees no query in it afterwards', async () => {
  await repeat([readOf('SELECT * FROM t')]);
  const id = warming.all[0]?.ids.connectionId;
  const socketPath = replica.server.socketPath;
  const administrator = await createConnection({ socketPath, user: 'administrator' });
  onTestFinished(() => administrator.destroy());

  await expect(administrator.query(`KILL ${id}`)).rejects.toThrow(/not owner|SYSTEM_USER/);
  const [sessions] = await administrator.query('SHOW PROCESSLIST');
  expect(sessions).toContainEqual(expect.objectContaining({ Id: id, Info: null }));
});

test('a repeated read can change nothing, even through a view on a writable server', async () => {
  await root.query('SET GLOBAL read_only = OFF');
  const { reads, misses } = await repeat(
    [
      'SELECT escalate() FROM t',
      'SELECT * FROM escalating',
      'SELECT * FROM writing',
      'SELECT * FROM t FOR UPDATE',
      'DELETE FROM t',
      'SET GLOBAL max_connections = 77',
      'SELECT 1 FROM t; DELETE FROM t',
    ].map(readOf),
  );
  await root.query('SET GLOBAL super_read_only = ON');

  expect({ reads, successes: misses.filter((count) => count === 0) }).toEqual({
    reads: 7,
    successes: [],
  });
  expect(await scalarOf(root, 'SELECT @@max_connections')).toBe(500);
  expect(await scalarOf(root, 'SELECT COUNT(*) FROM t')).toBe(1);
});

test('a read that never ends is killed, keeps no lock, and its session goes on', async () => {
  const result = await repeat([readOf('SELECT * FROM staying')]);

  expect(result).toMatchObject({ reads: 1, cutShapes: [] });
  expect(await scalarOf(root, "SELECT IS_FREE_LOCK('held')")).toBe(1);
  // This waits for any metadata lock on the table.
  await root.query('SET GLOBAL super_read_only = OFF; LOCK TABLES app.t WRITE; UNLOCK TABLES');
  await root.query('SET GLOBAL super_read_only = ON');
  expect((await repeat([readOf('SELECT * FROM t')])).misses).toEqual([0]);
});

test('a restarted server reloads its whole pool, and a cold read is measured as such', async () => {
  const reads = [100, 500, 900].map((id) => readOf(`SELECT pad FROM big WHERE id = ${id}`));
  const pages = `SELECT COUNT(*) FROM information_schema.INNODB_BUFFER_PAGE
    WHERE SPACE = (SELECT SPACE FROM information_schema.INNODB_TABLESPACES WHERE NAME = 'app/big')
      AND PAGE_TYPE = 'INDEX'`;
  const before = await scalarOf(root, pages);
  await replica.server.stop({ deadlineMs: 60_000 });
  await restartReplica();
  await expect.poll(() => scalarOf(root, pages), { timeout: 60_000 }).toBe(before);
  expect(before).toBeGreaterThan(300);

  // An empty list of pages makes the next start cold.
  await root.query('SET GLOBAL innodb_buffer_pool_dump_pct = 1');
  await replica.server.stop({ deadlineMs: 60_000 });
  await restartReplica();
  const [cold, warm] = [await repeat(reads), await repeat(reads)];
  expect(cold.misses.filter((count) => count > 0)).toHaveLength(3);
  expect(warm.misses).toEqual([0, 0, 0]);
});

/** A warmer on the real replica, whose primary is a stock of these reads. */
function startWarmer(reads: readonly SampledRead[], facts: Partial<ReplicaFacts> = {}) {
  const stock = new ReadStock();
  stock.add(
    { reads, count: reads.length, tookMs: 1, unrepeatableMs: 0 },
    clock.monotonicMs() - 2000,
  );
  const endpoint = { kind: 'port', port: replica.server.adminPort } as const;
  const connection = new SqlConnection({ ...replica.account, endpoint }, clock);
  const exit = Promise.withResolvers<MySqlExit>();
  replica.server.onExit(exit.resolve);
  const take = (node: string, request = {}) => {
    const asked = { run: '', count: 100, perSecond: 0, isUrgent: true, deadlyShapes: [] };
    return stock.take({ ...asked, ...request, node }, clock.monotonicMs());
  };
  const warmer = new ReplicaWarmer({
    facts: () => ({
      isSuccessor: true,
      lagMs: 0,
      isShortOfSpace: false,
      hasReaders: false,
      ...facts,
    }),
    sessions: warming,
    ask: async (request) => ({ ...take('n2', request), missesPerSecond: 0 }),
    killQuery: () => Promise.resolve(),
    exit: () => exit.promise,
    pool: new PoolWatch(connection, clock),
    connection,
    clock,
    logger: silentLogger,
  });
  warmer.setReplica(true);
  warmer.open();
  const close = () => {
    warmer.close();
    connection.close();
  };
  return { warmer, take, [Symbol.dispose]: close };
}

test.each([
  [{ lagMs: 3000 }, 'replication comes first'],
  [{ lagMs: null }, 'replication comes first'],
  [{ isShortOfSpace: true }, 'its disk is nearly full'],
])('a replica with %o repeats nothing, even in a hurry', async (facts, heldBackBy) => {
  using started = startWarmer([readOf('SELECT * FROM t')], facts);
  expect(await started.warmer.hurry()).toEqual({
    percent: null,
    measuredPercent: null,
    isWarm: false,
    heldBackBy,
  });
});

test('a replica that would not take over warms only for a switchover', async () => {
  using started = startWarmer([readOf('SELECT * FROM big WHERE id = 100')], { isSuccessor: false });
  expect(started.warmer.status).toMatchObject({ heldBackBy: 'it would not take over' });
  expect(await started.warmer.hurry()).toMatchObject({ percent: 100, isWarm: true });
});

test.each([
  ['SIGSEGV', [1]],
  ['SIGKILL', [2, 1]],
] as const)(
  'after a %s during a read, another replica gets the shapes %j',
  async (signal, left) => {
    using started = startWarmer([readOf('SELECT * FROM t', 1), readOf('SELECT * FROM staying', 2)]);
    await eventually(
      async () => (await scalarOf(root, "SELECT IS_FREE_LOCK('held')")) === 0 || null,
      'the read runs',
    );
    expect(started.take('n3')).toMatchObject({ isBusy: true, reads: [] });

    kill(replica.server.pid ?? 0, signal);
    const { reads } = await eventually(() => {
      const delivery = started.take('n3');
      return Promise.resolve(delivery.isBusy ? null : delivery);
    }, "it is the other replica's turn");

    expect(reads.map(({ shape }) => shape)).toEqual(left);
    await until(() => replica.server.state === 'stopped', 'the server has ended');
    await restartReplica();
  },
);
