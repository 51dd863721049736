import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { connectAdministrator, connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { connectRoot } from '../support/root-connection.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { queryEach, untilVerified } from '../support/verified-nodes.ts';

// Goal: no replica is replaced while it may hold the only good copy, one command resolves such a
// disagreement, and a busy table delays the verification of no other (G11).
// Method: one cluster, in which rows are changed on single servers without a trace.

let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('repair'), isPatient: true });
  await run(
    'CREATE DATABASE bank',
    'CREATE TABLE bank.acct (id INT PRIMARY KEY, bal INT)',
    'INSERT INTO bank.acct VALUES (1, 10), (2, 20), (3, 30), (4, 40)',
    'CREATE TABLE bank.rate (id INT PRIMARY KEY, percent INT)',
    'INSERT INTO bank.rate VALUES (1, 5)',
    // A table with such a trigger can only be repaired by a reseed.
    'CREATE TRIGGER bank.rated AFTER INSERT ON bank.rate FOR EACH ROW DO 1',
  );
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('a row that only the primary lacks survives ADD INDEX, is named, and is kept by choice', async () => {
  const { primary, replicas } = await roles();
  await change(
    [primary],
    'DELETE FROM bank.acct WHERE id = 2',
    'UPDATE bank.acct SET bal = 0 WHERE id = 4',
  );
  const flushes = await redoFlushes(primary);

  await run('ALTER TABLE bank.acct ADD INDEX (bal)');

  const named = `the row with id = 2 is missing on ${primary.node}; the row with id = 4 has other values`;
  await untilReported(primary, 'bank.acct differs between');
  expect(await redoFlushes(primary)).toBeGreaterThan(flushes);
  expect(oneLine(await binraft('status'))).toContain('bank.acct differs between the primary and');
  const unprotected = [
    await cluster.status(),
    cluster.logOf(primary.node),
    await binraft('history'),
  ];
  expect(JSON.stringify(unprotected)).not.toContain('id = 2');
  expect(oneLine(await binraft('repair'))).toContain(named);
  expect(oneLine(await binraft('repair', '--keep', 'n9'))).toContain('cannot keep the data of n9');
  await expectUntouched(replicas);

  const kept = await binraft('repair', '--keep', replicas[0]?.node ?? '');

  expect(kept.status, kept.output).toBe(0);
  await expectEverywhere('SELECT SUM(bal) AS total FROM bank.acct', { total: '100' });
  await expectUntouched(replicas);
  expect(oneLine(await binraft('repair'))).toContain('No disagreement is known');
});

test('no reseed for one table destroys a row of another, unless the primary is chosen', async () => {
  const { primary, replicas } = await roles();
  await change([primary], 'DELETE FROM bank.acct WHERE id = 3', 'UPDATE bank.rate SET percent = 6');

  await run('ALTER TABLE bank.rate MODIFY percent BIGINT');

  await untilReported(primary, 'bank.acct differs between');
  const named = `the row with id = 3 is missing on ${primary.node}`;
  expect(oneLine(await binraft('status', '--json'))).toContain(named);
  await expectUntouched(replicas);
  const kept = await binraft('repair', '--keep', primary.node);
  expect(kept.status, kept.output).toBe(0);
  await expectEverywhere('SELECT SUM(bal) AS total FROM bank.acct', { total: '70' });
  await expectUntouched([primary]);
});

test('replicas that stop at a row which the primary has lost keep it until an operator decides', async () => {
  const { primary, replicas } = await roles();
  await change([primary], 'DELETE FROM bank.acct WHERE id = 1');
  const flushes = await redoFlushes(primary);

  await run('INSERT INTO bank.acct VALUES (1, 11)');

  for (const replica of replicas)
    await untilReported(replica, `data that ${primary.node} has lost`);
  expect(await redoFlushes(primary)).toBeGreaterThan(flushes);
  await expectUntouched(replicas);
  const kept = await binraft('repair', '--keep', primary.node);
  expect(kept.status, kept.output).toBe(0);
  await expectEverywhere('SELECT bal FROM bank.acct WHERE id = 1', { bal: 11 });
});

test('the table of a retried transaction is compared, and the server that ran the original is right', async () => {
  await run(
    // Without the unique index, replicas on MySQL 8 get inserts and deletes, which need no retry.
    'CREATE TABLE bank.gauge (n INT, code INT UNIQUE)',
    'INSERT INTO bank.gauge (n) VALUES (-1), (0)',
    `CREATE FUNCTION bank.put(v INT) RETURNS INT DETERMINISTIC
       BEGIN UPDATE bank.gauge SET n = v WHERE n >= 0; RETURN 1; END`,
  );
  const { primary, replicas } = await roles();
  await change(replicas, 'UPDATE bank.gauge SET n = -2 WHERE n = -1');

  // An applier refuses one large event that changes the same row of a keyless table many times.
  await run(`WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 301)
    SELECT bank.put(i * (i % 2)) FROM s`);

  await expectEverywhere('SELECT MIN(n) AS low, MAX(n) AS high FROM bank.gauge', {
    low: -1,
    high: 301,
  });
  await expectUntouched([primary]);
});

test('a wrong guess of the replicas is found by its key, and repaired', async () => {
  await run(
    'CREATE TABLE bank.outbox (id SERIAL)',
    'CREATE TABLE bank.mail (id INT PRIMARY KEY, body LONGTEXT, sent DATETIME AS (LEFT(body, 25)) STORED)',
    'CREATE TABLE bank.visit (id INT PRIMARY KEY, seen TIMESTAMP NULL, KEY k ((DATE(seen))))',
  );
  await untilVerified(cluster);
  const { primary } = await roles();
  const inTokyo = "INSERT /*+ SET_VAR(time_zone = '+09:00') */ INTO";
  const time = "'2026-01-01 20:00:00+00:00'";
  const afterOtherWrite = (sql: string) =>
    run('BEGIN', 'INSERT INTO bank.outbox VALUES ()', sql, 'COMMIT');

  // The primary's index tells the zone of these rows, so they need no repair.
  await afterOtherWrite(`${inTokyo} bank.visit VALUES (1, ${time})`);
  await afterOtherWrite(`INSERT INTO bank.visit VALUES (2, ${time})`);
  await expectEverywhere(
    "SELECT id FROM bank.visit FORCE INDEX (k) WHERE DATE(seen) = '2026-01-01'",
    { id: 2 },
  );
  const logs = cluster.nodes.flatMap(({ id }) => cluster.logOf(id));
  expect(logs).not.toContainEqual(expect.objectContaining({ table: 'bank.visit' }));

  // This row is too large for the search of its time zone.
  await afterOtherWrite(`${inTokyo} bank.mail (id, body) VALUES (1, RPAD(${time}, 300000, 'x'))`);
  await expectEverywhere('SELECT HOUR(sent) AS hour FROM bank.mail', { hour: 5 });
  await expectUntouched([primary]);
  await run('DROP TABLE bank.mail, bank.visit');
});

test.for([
  ['other users come and go', ['CREATE USER lease', 'DROP USER lease']],
  ['privileges are flushed', ['CREATE USER lease', 'FLUSH PRIVILEGES', 'DROP USER lease']],
] as const)(
  'an account is repaired while %s, and dropped roles raise no alarm',
  async ([, cycle]) => {
    const roleNames = Array.from({ length: 200 }, (_, at) => `role${at}`);
    await using administrator = await connectAdministrator(cluster);
    await using leases = await connectAdministrator(cluster);
    await administrator.query('CREATE USER dev, holder');
    await administrator.query(`CREATE ROLE ${roleNames}`);
    await administrator.query(`GRANT ${roleNames} TO holder`);
    const { primary, replicas } = await roles();
    const stop = new AbortController();
    const churn = (async () => {
      while (!stop.signal.aborted) for (const sql of cycle) await leases.query(sql);
    })();
    const accountOfAll = () =>
      queryEach(cluster, "SELECT account_locked AS locked FROM mysql.user WHERE User = 'dev'");

    try {
      for (const role of roleNames) await administrator.query(`DROP ROLE ${role}`);
      await change(replicas.slice(0, 1), 'ALTER USER dev ACCOUNT LOCK');
      await administrator.query('GRANT SELECT ON bank.* TO dev');
      await eventually(async () => {
        const accounts = await accountOfAll().catch(() => null);
        return accounts?.every((rows) => JSON.stringify(rows) === '[{"locked":"N"}]') || null;
      }, 'the repair of the account');
    } finally {
      stop.abort();
      await churn;
    }

    await untilVerified(cluster);
    await expectUntouched([primary, ...replicas.slice(1)]);
    await administrator.query('DROP USER dev, holder');
  },
);

test('tables that never stop changing hold up the verification of no other table', async () => {
  const { primary, replicas } = await roles();
  await run('CREATE TABLE bank.busy (id INT PRIMARY KEY)');
  await untilVerified(cluster);
  // So the table looks different in every round, however the statements are timed.
  await change(replicas, 'ALTER TABLE bank.busy ADD INDEX extra (id)');
  const stop = new AbortController();
  const migrations = Promise.all([
    repeat(stop.signal, "ALTER TABLE bank.busy COMMENT 'busy'"),
    repeat(
      stop.signal,
      'CREATE TABLE bank.brief (id INT PRIMARY KEY)',
      'ALTER TABLE bank.brief ADD n INT',
      'DROP TABLE bank.brief',
    ),
    repeat(
      stop.signal,
      'CREATE DATABASE trial',
      'CREATE TABLE trial.t (id INT PRIMARY KEY)',
      'CREATE VIEW trial.v AS TABLE trial.t',
      'ALTER TABLE trial.t ADD n INT',
      'DROP DATABASE trial',
    ),
  ]);

  try {
    await run('ALTER TABLE bank.rate ADD since DATE');
    const { commitIndex } = (await cluster.leader()).raft;
    for (const { node } of [primary, ...replicas]) {
      await eventually(async () => {
        const { verification } = await cluster.nodeStatus(node);
        return (verification?.verifiedIndex ?? 0) >= commitIndex ? true : null;
      }, `${node} has verified the quiet table`);
    }
  } finally {
    stop.abort();
    await migrations;
  }

  await untilReported(replicas[0] ?? primary, 'different from the primary in bank.busy');
  await expectUntouched([primary]);
});

async function roles(): Promise<{ primary: NodeStatus; replicas: readonly NodeStatus[] }> {
  const replicas = (await untilVerified(cluster)).filter(({ mysql }) => mysql.role === 'replica');
  return { primary: await cluster.leader(), replicas };
}

async function change(
  nodes: readonly NodeStatus[],
  ...statements: readonly string[]
): Promise<void> {
  for (const status of nodes) await writeHidden(cluster.node(status.node), status, statements);
}

async function untilReported({ node }: NodeStatus, words: string): Promise<void> {
  await eventually(async () => {
    const { problems = [] } = await cluster.nodeStatus(node);
    return problems.find(({ text }) => text.includes(words)) ?? null;
  }, `${node} reports "${words}"`);
}

async function expectUntouched(nodes: readonly NodeStatus[]): Promise<void> {
  for (const { node, mysql } of nodes) {
    expect(await cluster.nodeStatus(node)).toMatchObject({
      mysql: { pid: mysql.pid, rebuild: 'none' },
      verification: { reseed: null },
    });
  }
}

async function expectEverywhere(sql: string, row: object): Promise<void> {
  await untilVerified(cluster);
  expect(await queryEach(cluster, sql)).toEqual(cluster.nodes.map(() => [row]));
}

async function redoFlushes({ node }: NodeStatus): Promise<number> {
  await using root = await connectRoot(cluster.node(node));
  const [[row]] = await root.query<RowDataPacket[]>("SHOW GLOBAL STATUS LIKE 'Com_flush'");
  return Number(row?.['Value']);
}

async function repeat(signal: AbortSignal, ...statements: readonly string[]): Promise<void> {
  while (!signal.aborted) await run(...statements);
}

function oneLine({ output }: Ended): string {
  return output.replaceAll(/\s+/g, ' ');
}

async function run(...statements: readonly string[]): Promise<void> {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  for (const sql of statements) await app.query(sql);
}

function binraft(...args: readonly string[]): Promise<Ended> {
  return runCommand([...args, '--admin', String(cluster.nodes[0]?.adminPort)]);
}
