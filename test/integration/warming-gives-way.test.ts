import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { readMsMax } from '../../mysql-bridge/formats/protocol/sampled-read.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { WarmthStatus } from '../../mysql-bridge/server-state/warming/core/warmth.ts';
import { PoolWatch } from '../../mysql-bridge/server-state/warming/pool-watch.ts';
import { ReadSupplier } from '../../mysql-bridge/server-state/warming/read-supplier.ts';
import { ReplicaWarmer } from '../../mysql-bridge/server-state/warming/replica-warmer.ts';
import { WarmingSessions } from '../../mysql-bridge/server-state/warming/warming-sessions.ts';
import { eventually, until } from '../support/eventually.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { scalarOf, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// Applications run on one real server, and warm another one. What the warmer claims is compared
// with the pages of that server, and with what its own readers and logs get. They run in order.

/** Each reads the row `id` of the table `table`. */
type Application = (client: Connection, table: string, id: number) => Promise<unknown>;

const queries =
  (textsOf: (table: string, id: number) => readonly string[]): Application =>
  async (client, table, id) => {
    for (const sql of textsOf(table, id)) await client.query(sql);
  };
const read = (table: string, id: number | string): string =>
  `SELECT LENGTH(pad) FROM ${table} WHERE id = ${id}`;

const warmed: Readonly<Record<string, Application>> = {
  plain: queries((table, id) => [read(table, id)]),
  prepared: (client, table, id) => client.execute(read(table, '?'), [id]),
  transactions: queries((table, id) => ['BEGIN', read(table, id), 'COMMIT']),
};
const missed: Readonly<Record<string, Application>> = {
  user_variables: queries((table, id) => [`SET @id = ${id}`, read(table, '@id')]),
  last_insert_id: queries((table, id) => [
    `DO LAST_INSERT_ID(${id})`,
    `SELECT COUNT(pad) FROM ${table} WHERE id = LAST_INSERT_ID()`,
  ]),
  view_of_the_user: queries((_, id) => [read('own_rows', id)]),
  procedures: queries((_, id) => [`CALL read_row(${id})`]),
  functions: queries((_, id) => [`SELECT length_of(${id})`]),
  functions_in_queries: queries((_, id) => [`SELECT length_in_query(${id}) FROM tiny`]),
  temporary_tables: queries((table, id) => [
    'CREATE TEMPORARY TABLE IF NOT EXISTS ids AS SELECT 0 AS base',
    read(`ids JOIN ${table}`, `base + ${id}`),
  ]),
  locking_reads: queries((table, id) => [`${read(table, id)} FOR UPDATE`]),
  several_statements: queries((table, id) => [`SET @a = 1; ${read(table, id)}`]),
  dynamic_sql: queries((table, id) => [`PREPARE s FROM '${read(table, id)}'`, 'EXECUTE s']),
  copies: queries((table, id) => [`INSERT INTO sink ${read(table, id)} AND pad = ''`]),
  long_statements: queries((table, id) =>
    id === 1 ? [`SELECT SUM(LENGTH(pad)) FROM ${table} JOIN slow`] : [],
  ),
};

/** Three rows fill a page. The pool of a test server has 2,048 pages. */
const rows = 300;
const sizes = { readers_own: 3000, large: 18_000 };
const tableOf = (name: string, count = rows): string => `
  CREATE TABLE ${name} (id INT PRIMARY KEY, pad VARCHAR(5000) CHARSET latin1) STATS_AUTO_RECALC 0;
  INSERT INTO ${name} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
    SELECT i, REPEAT('x', 5000) FROM n;`;
const schema = `
  SET sql_log_bin = OFF, cte_max_recursion_depth = 20000; CREATE DATABASE IF NOT EXISTS app; USE app;
  ${Object.keys({ ...warmed, ...missed })
    .map((name) => tableOf(`t_${name}`))
    .join('')}
  ${Object.entries(sizes)
    .map(([name, count]) => tableOf(name, count))
    .join('')}
  CREATE TABLE tiny (id INT PRIMARY KEY); INSERT INTO tiny VALUES (1); CREATE TABLE sink LIKE tiny;
  CREATE VIEW slow AS SELECT SLEEP(${(1.1 * readMsMax) / 1000}) AS one;
  CREATE VIEW own_rows AS SELECT * FROM t_view_of_the_user WHERE USER() LIKE 'app@%';
  CREATE PROCEDURE read_row(n INT) ${read('t_procedures', 'n')};
  CREATE FUNCTION length_of(n INT) RETURNS INT RETURN (${read('t_functions', 'n')});
  CREATE FUNCTION length_in_query(n INT) RETURNS INT RETURN (${read('t_functions_in_queries', 'n')})`;

const clock = new SystemClock();
const sessions = new WarmingSessions();
let primary: TestMySql;
let replica: TestMySql;
let root: Connection;

beforeAll(async () => {
  const extraOptions = { innodb_buffer_pool_load_at_startup: 'OFF', log_error_verbosity: '3' };
  const tuning = { performanceSchema: true, extraOptions };
  primary = await startAppServer(1);
  replica = await startTestMySql({ serverId: 2, earlySessions: sessions, tuning });
  await (await primary.connect()).query(schema);
  await (await replica.connect()).query(`SET GLOBAL super_read_only = OFF; ${schema}`);
  await replica.server.stop({ deadlineMs: 60_000 });
  await replica.server.start();
  root = await replica.connect();
  await root.query('USE app');
});

afterAll(() => Promise.all([primary, replica].map((server) => server?.[Symbol.asyncDispose]())));

function connectionTo({ account, server }: TestMySql): SqlConnection {
  const endpoint = { kind: 'port', port: server.adminPort } as const;
  const connection = new SqlConnection({ ...account, endpoint }, clock);
  onTestFinished(() => connection.close());
  return connection;
}

/** Runs `step` without a pause until the test ends, and warms the replica with its reads. */
async function warmerOf(
  step: (client: Connection, count: number) => Promise<unknown>,
  { hasReaders = false } = {},
): Promise<ReplicaWarmer> {
  let reads = 0;
  const pool = new PoolWatch(connectionTo(primary), clock);
  const supplier = new ReadSupplier({
    pool,
    clock,
    sample: (rate) => proxy.proxy.sampleReads(rate),
  });
  const proxy: TestProxy = await startProxy({
    workers: 1,
    onReads: (samples) => {
      reads += samples.count;
      supplier.add(samples);
    },
  });
  serve(proxy, primary);
  supplier.setPrimary(true);
  const connection = connectionTo(replica);
  const warmer = new ReplicaWarmer({
    facts: () => ({ isSuccessor: true, lagMs: 0, isShortOfSpace: false, hasReaders }),
    sessions,
    ask: (request) => Promise.resolve(supplier.take({ ...request, node: 'n2' })),
    killQuery: async (id) => void (await root.query(`KILL QUERY ${id}`)),
    exit: () => new Promise(() => undefined),
    pool: new PoolWatch(connection, clock),
    connection,
    clock,
    logger: silentLogger,
  });
  const client = await proxy.connect({ database: 'app' });
  const stopLoad = repeatedly((count) => step(client, count));
  onTestFinished(async () => {
    warmer.close();
    await stopLoad();
    await proxy[Symbol.asyncDispose]();
  });
  await until(() => reads >= rows, 'the primary has counted reads');
  warmer.setReplica(true);
  warmer.open();
  return warmer;
}

/** Returns the function that ends the loop, and rejects if a step has failed. */
function repeatedly(step: (count: number) => Promise<unknown>): () => Promise<void> {
  let isOn = true;
  const loop = (async () => {
    for (let count = 0; isOn; count += 1) await step(count);
  })();
  loop.catch(() => undefined);
  return () => {
    isOn = false;
    return loop;
  };
}

function hurryUntil(
  warmer: ReplicaWarmer,
  isDone: (warmth: WarmthStatus) => boolean | Promise<boolean>,
): Promise<WarmthStatus> {
  return eventually(async () => {
    const warmth = await warmer.hurry();
    return warmth !== null && (await isDone(warmth)) ? warmth : null;
  }, 'the warming has come to its end');
}

/** The end of a switchover's wait. */
const endsWait = ({ isWarm, heldBackBy }: WarmthStatus): boolean => isWarm || heldBackBy !== null;

/** Each application also sends a read that any replica finds in its memory. */
function withTrivialRead(name: string, application: Application) {
  return async (client: Connection, count: number): Promise<void> => {
    await application(client, `t_${name}`, 1 + (count % rows));
    await client.query('SELECT id FROM tiny');
  };
}

async function cachedShare(table: string, count = rows): Promise<number> {
  const cached = await scalarOf(
    root,
    `SELECT COUNT(*) FROM information_schema.INNODB_BUFFER_PAGE WHERE PAGE_TYPE = 'INDEX' AND SPACE =
       (SELECT SPACE FROM information_schema.INNODB_TABLESPACES WHERE NAME = 'app/${table}')`,
  );
  return Number(cached) / (count / 3);
}

test.each(Object.entries(warmed))(
  '%s: the replica has the pages that it claims',
  async (name, app) => {
    expect(await cachedShare(`t_${name}`)).toBeLessThan(0.1);

    await hurryUntil(
      await warmerOf(withTrivialRead(name, app)),
      ({ percent }) => (percent ?? 0) >= 99,
    );

    expect(await cachedShare(`t_${name}`)).toBeGreaterThan(0.8);
  },
);

test.each(Object.entries(missed))(
  '%s: the replica is cold, and does not claim more',
  async (name, app) => {
    const warmer = await warmerOf(withTrivialRead(name, app));

    const warmth = await hurryUntil(warmer, endsWait);

    expect(await cachedShare(`t_${name}`)).toBeLessThan(0.1);
    expect(warmth).toMatchObject({
      isWarm: false,
      heldBackBy: expect.stringContaining('repeated'),
    });
    expect(warmth.percent ?? 0).toBeLessThan(90);
  },
);

test('a reader can prepare statements up to the limit, beside many distinct prepared reads', async () => {
  await root.query('SET GLOBAL max_prepared_stmt_count = 200');
  onTestFinished(
    async () => void (await root.query('SET GLOBAL max_prepared_stmt_count = DEFAULT')),
  );
  const reader = await replica.connect();
  onTestFinished(() => reader.end());
  for (let held = 0; held < 150; held += 1) await reader.prepare(`SELECT ${held}`);
  const errors = new Set<number>();
  let passes = 0;
  const stopReader = repeatedly(async () => {
    passes += 1;
    const more = [];
    for (let at = 0; at < 50; at += 1)
      more.push(
        await reader.prepare(`SELECT -${at}`).catch((error) => void errors.add(error.errno)),
      );
    for (const statement of more) await statement?.close();
  });
  const step = (client: Connection, count: number) =>
    client.execute(`SELECT ${count % 500} FROM tiny WHERE id = ?`, [1]);

  const warmer = await warmerOf(step, { hasReaders: true });
  const warmth = await hurryUntil(warmer, (status) => endsWait(status) && passes > 50);

  await stopReader();
  expect([...errors]).toEqual([]);
  expect(warmth).toMatchObject({ percent: null, isWarm: false });
});

test.each([
  ['OFF', ['general.log']],
  ['ON', ['general.log', 'slow.log']],
])('with log_queries_not_using_indexes %s, values reach only %j', async (areScansLogged, named) => {
  const secret = `a value of a user, ${areScansLogged}`;
  const file = (name: string): string => join(replica.directory, name);
  await root.query(
    `SET GLOBAL general_log_file = ?, GLOBAL slow_query_log_file = ?, GLOBAL general_log = ON,
       GLOBAL slow_query_log = ON, GLOBAL long_query_time = 0,
       GLOBAL log_queries_not_using_indexes = ${areScansLogged}`,
    [file('general.log'), file('slow.log')],
  );
  const sql = 'SELECT id FROM t_plain WHERE pad <> ?';
  const warmer = await warmerOf((client, count) =>
    count % 2 === 0 ? client.query(sql, [secret]) : client.execute(sql, [secret]),
  );

  await hurryUntil(warmer, ({ isWarm, percent }) => isWarm && percent !== null);

  await root.query('SET GLOBAL general_log = OFF, GLOBAL slow_query_log = OFF');
  const logs: Record<string, string> = {};
  for (const name of ['general.log', 'slow.log', 'log/mysqld.log'])
    logs[name] = readFileSync(file(name), 'latin1');
  for (const name of ['current', 'history', 'history_long', 'summary_by_digest'])
    logs[name] = JSON.stringify(
      await root.query(`TABLE performance_schema.events_statements_${name}`),
    );
  expect(Object.keys(logs).filter((name) => logs[name]?.includes(secret))).toEqual(named);
});

function pagesRead(): Promise<unknown> {
  const sql = 'SELECT SUM(NUMBER_PAGES_READ) FROM information_schema.INNODB_BUFFER_POOL_STATS';
  return scalarOf(root, sql);
}

let statements = 0;

/** One session pages through a table of three times the pool. */
async function paging(client: Connection): Promise<void> {
  statements += 1;
  const position = (300 * statements) % sizes.large;
  await client.query('SELECT SUM(LENGTH(pad)) FROM large WHERE id BETWEEN ? AND ?', [
    position,
    position + 299,
  ]);
}

test("warming pauses when it pushes out the pages of a replica's own readers", async () => {
  const ownShare = () => cachedShare('readers_own', sizes.readers_own);
  const readAll = async (): Promise<void> => {
    for (let page = 0; page < sizes.readers_own / 3; page += 1)
      await root.query(read('readers_own', 1 + ((21 * page) % sizes.readers_own)));
  };
  const warmer = await warmerOf(paging, { hasReaders: true });

  await eventually(async () => {
    if ((await ownShare()) < 0.5) await readAll();
    return warmer.status?.heldBackBy === 'its own readers need its memory' || null;
  }, 'the warming pauses');

  await readAll();
  const [pagesBefore, statementsBefore] = [await pagesRead(), statements];
  await until(() => statements > statementsBefore + 1000, 'the primary has answered more reads');
  expect(await pagesRead()).toBe(pagesBefore);
});

test('the wait for a scan of three times the pool ends, because it gains nothing', async () => {
  const warmth = await hurryUntil(await warmerOf(paging), endsWait);

  expect(warmth.percent ?? 0).toBeLessThan(50);
});
