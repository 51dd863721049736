import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { authPlugins } from 'mysql2';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';
import { allNodesBack, failOver, strikeLeader } from '../support/strike-leader.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { unusualOptions } from '../support/unusual-options.ts';

// State that MySQL keeps per server and does not replicate: the status of events, histograms and
// counts of failed logins. The cluster has unusual options, which must disturb none of its work.

const basePort = basePortOf('server-features');
// A limit of a millisecond would end the queries of this test.
const options = { ...unusualOptions, max_execution_time: '60000' };
const scratch = temporaryDirectory();
let cluster: BinraftCluster;

beforeAll(async () => {
  const settings = JSON.stringify({ mysql: { options } });
  cluster = await BinraftCluster.start({ basePort, settings, isPatient: true });
  await run(
    'CREATE DATABASE shop CHARSET utf8mb4',
    'CREATE TABLE shop.runs (id SERIAL PRIMARY KEY, note VARCHAR(20), server CHAR(36), who TEXT)',
    'CREATE USER shop',
    'GRANT INSERT, EVENT ON shop.* TO shop',
  );
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  scratch[Symbol.dispose]();
});

async function logIn(
  user: string,
  password: string,
  charset = 'utf8mb4',
): Promise<Connection & Disposable> {
  const { ports } = await cluster.leader();
  const session = await createConnection({
    host: '127.0.0.1',
    port: ports.readWrite,
    user,
    password,
    charset,
  });
  session.on('error', () => undefined);
  return Object.assign(session, { [Symbol.dispose]: () => session.destroy() });
}

/** Runs statements as the administrator on the primary, and returns the rows of the last one. */
function run(...statements: readonly string[]): Promise<RowDataPacket[]> {
  return runIn('utf8mb4', ...statements);
}

async function runIn(charset: string, ...statements: readonly string[]): Promise<RowDataPacket[]> {
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  using session = await logIn('administrator', password, charset);
  await session.query('SET autocommit = 1, sql_big_selects = 1');
  let rows: RowDataPacket[] = [];
  for (const sql of statements) [rows] = await session.query<RowDataPacket[]>(sql);
  return rows;
}

/** An event that records each of its runs. */
function create(name: string, clauses: string): string {
  const insert = `INSERT INTO shop.runs VALUES (NULL, '${name}', @@server_uuid, CURRENT_USER())`;
  // The server's options switch autocommit off, also for events.
  const body = `BEGIN ${insert}; COMMIT NO RELEASE; END`;
  return `CREATE DEFINER = shop EVENT shop.${name} ON SCHEDULE ${clauses} DO ${body}`;
}

async function statuses(): Promise<Record<string, string>> {
  const rows = await run(
    'SELECT EVENT_NAME AS name, STATUS AS status FROM information_schema.EVENTS',
  );
  return Object.fromEntries(rows.map((row) => [row['name'], row['status']]));
}

function definitions(): Promise<unknown> {
  return run(`SELECT EVENT_NAME, DEFINER, EVENT_DEFINITION, SQL_MODE, TIME_ZONE, STARTS, EVENT_COMMENT,
    CHARACTER_SET_CLIENT, COLLATION_CONNECTION FROM information_schema.EVENTS ORDER BY EVENT_NAME`);
}

/** From now on these events, and no others, run on the primary as their definer. */
async function expectRunning(names: readonly string[]): Promise<void> {
  const [start] = await run(
    'SELECT COALESCE(MAX(id), 0) AS id, @@server_uuid AS server FROM shop.runs',
  );
  const runs = await eventually(
    async () => {
      const rows = await run(`SELECT note, server, who FROM shop.runs WHERE id > ${start?.['id']}
      GROUP BY note, server, who HAVING COUNT(*) >= 2 ORDER BY note`);
      return rows.length >= names.length ? rows : null;
    },
    `${names.join(', ')} ran twice`,
  );
  expect(runs).toEqual(names.map((note) => ({ note, server: start?.['server'], who: 'shop@%' })));
}

async function untilRecorded(): Promise<void> {
  await eventually(async () => {
    const rows = await run(`SELECT 1 FROM information_schema.EVENTS e WHERE NOT EXISTS (
      SELECT 1 FROM mysql.binraft_events r WHERE r.event_name = CONVERT(e.EVENT_NAME USING utf8mb4) COLLATE utf8mb4_bin
        AND BINARY r.status = BINARY e.STATUS AND r.last_altered = CONVERT_TZ(e.LAST_ALTERED, @@time_zone, '+00:00'))`);
    return rows.length === 0 || null;
  }, 'the status of all events is recorded');
}

async function untilAnotherLeads(former: string): Promise<void> {
  await eventually(async () => (await cluster.leader()).node !== former || null, 'a failover');
}

test('after a switchover events have their status, definer and character set', async () => {
  await run(
    create('tick', 'EVERY 1 SECOND'),
    create('paused', 'EVERY 1 SECOND DISABLE'),
    create('parked', 'EVERY 1 SECOND DISABLE ON REPLICA'),
    create('once', 'AT NOW() + INTERVAL 1 SECOND ON COMPLETION PRESERVE'),
    create('later', 'AT NOW() + INTERVAL 1 DAY'),
  );
  await runIn('latin1', create('käse', 'EVERY 1 SECOND'));
  await eventually(
    async () => (await run("SELECT 1 FROM shop.runs WHERE note = 'once'")).length > 0 || null,
    'the one-time event ran',
  );
  const before = await definitions();

  await strikeLeader(cluster, 'transfer');

  expect(await statuses()).toEqual({
    tick: 'ENABLED',
    käse: 'ENABLED',
    later: 'ENABLED',
    paused: 'DISABLED',
    once: 'DISABLED',
    parked: 'REPLICA_SIDE_DISABLED',
  });
  expect(await definitions()).toEqual(before);
  await expectRunning(['käse', 'tick']);
});

test('statements that the primary had no time to record hold after its crash', async () => {
  await untilRecorded();
  const { node } = await cluster.leader();
  await using root = await connectRoot(cluster.node(node));
  await root.query('LOCK TABLES mysql.binraft_events READ');
  await run(
    'ALTER DEFINER = shop EVENT shop.tick DISABLE',
    'ALTER DEFINER = shop EVENT shop.paused ENABLE',
    'ALTER DEFINER = shop EVENT shop.later RENAME TO shop.tomorrow',
    create('fresh', 'EVERY 1 SECOND'),
    'CREATE EVENT IF NOT EXISTS shop.tick ON SCHEDULE EVERY 1 SECOND ENABLE DO DO 1',
  );
  await runIn('latin1', 'ALTER DEFINER = shop EVENT shop.käse DISABLE');

  await strikeLeader(cluster, 'both');
  await untilAnotherLeads(node);

  expect(await statuses()).toMatchObject({
    tick: 'DISABLED',
    käse: 'DISABLED',
    paused: 'ENABLED',
    tomorrow: 'ENABLED',
    fresh: 'ENABLED',
  });
  await expectRunning(['fresh', 'paused']);
  await allNodesBack(cluster);
});

test('a rebuilt server runs the events, with the changes made while another node led', async () => {
  const { node } = await cluster.leader();
  await using root = await connectRoot(cluster.node(node));
  await root.query('RESET BINARY LOGS AND GTIDS').catch(() => undefined);
  await untilAnotherLeads(node);
  await run(
    'ALTER DEFINER = shop EVENT shop.fresh DISABLE',
    'ALTER DEFINER = shop EVENT shop.tick ENABLE',
  );
  await allNodesBack(cluster);

  await eventually(async () => {
    await cluster.transfer(node);
    return (await cluster.leader()).node === node || null;
  }, 'the rebuilt node leads');

  expect(await statuses()).toMatchObject({ fresh: 'DISABLED', once: 'DISABLED' });
  await expectRunning(['paused', 'tick']);
  expect(await run("SELECT who FROM shop.runs WHERE note = 'once'")).toHaveLength(1);
});

test('a client that has stored the public key of another server logs in at the rebuilt one', async () => {
  await run("CREATE USER storing IDENTIFIED BY 'right'");
  const { node } = await cluster.leader();
  const [other = cluster.node(node)] = cluster.nodes.filter(({ id }) => id !== node);
  const serverPublicKey = readFileSync(join(other.directory, 'mysql', 'data', 'public_key.pem'));

  await using session = await createConnection({
    host: '127.0.0.1',
    port: other.readWritePort,
    user: 'storing',
    password: 'right',
    authPlugins: { caching_sha2_password: authPlugins.caching_sha2_password({ serverPublicKey }) },
  });

  expect((await session.query('SELECT CURRENT_USER() AS who'))[0]).toEqual([{ who: 'storing@%' }]);
});

test('a lock after failed logins stays on the server that made it', async () => {
  await run(
    "CREATE USER guessed IDENTIFIED BY 'right' FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1",
    "CREATE USER barred IDENTIFIED BY 'right' ACCOUNT LOCK",
  );
  await expect(logIn('guessed', 'wrong')).rejects.toMatchObject({ errno: 3955 });
  await expect(logIn('guessed', 'right')).rejects.toMatchObject({ errno: 3955 });

  await strikeLeader(cluster, 'transfer');

  using session = await logIn('guessed', 'right');
  expect((await session.query('SELECT CURRENT_USER() AS who'))[0]).toEqual([{ who: 'guessed@%' }]);
  await expect(logIn('barred', 'right')).rejects.toMatchObject({ errno: 3118 });
});

/** Only a histogram tells MySQL that few orders are open, and that the join should begin there. */
async function firstTableOfJoin(): Promise<unknown> {
  const [first] = await run(`EXPLAIN FORMAT=TRADITIONAL SELECT COUNT(*)
    FROM shop.orders JOIN shop.parcels USING (id) WHERE state <> 0 AND weight < 9`);
  return first?.['table'];
}

async function untilJoinBeginsWith(table: string): Promise<void> {
  const begins = async () => (await firstTableOfJoin()) === table || null;
  await eventually(begins, `the join begins with ${table}`);
}

test('a join that needs a histogram keeps its plan in a switchover and in a crash', async () => {
  const build = 'ANALYZE TABLE shop.orders UPDATE HISTOGRAM ON state';
  await run(
    'CREATE TABLE shop.orders (id INT PRIMARY KEY, state INT)',
    'CREATE TABLE shop.parcels (id INT PRIMARY KEY, weight INT)',
    `INSERT INTO shop.orders WITH RECURSIVE n (id) AS
       (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 900) SELECT id, id % 300 = 0 FROM n`,
    'INSERT INTO shop.parcels SELECT id, 0 FROM shop.orders WHERE id <= 600',
    'ANALYZE TABLE shop.orders, shop.parcels',
  );
  const { node: first } = await cluster.leader();
  expect(await firstTableOfJoin()).toBe('parcels');

  await run(build);
  expect(await firstTableOfJoin()).toBe('orders');
  await strikeLeader(cluster, 'transfer');
  await untilJoinBeginsWith('orders');

  // The first primary still has the histogram that the second one drops.
  await run('ANALYZE TABLE shop.orders DROP HISTOGRAM ON state');
  expect(await cluster.transfer(first)).toMatchObject({ outcome: 'handed-over' });
  await untilJoinBeginsWith('parcels');

  await run(build);
  await failOver(cluster);
  await untilJoinBeginsWith('orders');
});

test('a cluster that is restored from a backup runs the events, and has the histograms', async () => {
  await untilRecorded();
  const before = await statuses();
  const [backupDirectory, directory] = [
    join(scratch.path, 'archive'),
    join(scratch.path, 'restored'),
  ];
  await mustSucceed([
    'backup',
    backupDirectory,
    '--admin',
    `127.0.0.1:${cluster.nodes[0]?.adminPort}`,
  ]);
  await cluster[Symbol.asyncDispose]();

  const port = String(basePort + 400);
  await mustSucceed(['restore', backupDirectory, '--cluster', '--into', directory, '--port', port]);
  cluster = await BinraftCluster.start({
    basePort,
    directory,
    isFirstStart: true,
    isPatient: true,
  });

  expect(await statuses()).toEqual(before);
  await expectRunning(['paused', 'tick']);
  await untilJoinBeginsWith('orders');
});
