import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { killAndAwait } from '../support/processes.ts';
import { typedColumns } from '../support/rich-schema.ts';
import { connectRoot } from '../support/root-connection.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { queryEach, untilVerified } from '../support/verified-nodes.ts';

// Goal: a difference in rows is repaired without a copy of all data, completely or not at all.
// Method: one cluster, in which rows are changed on single servers without a trace.

let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('row-repair'), isPatient: true });
  await run('CREATE DATABASE shop CHARSET utf8mb4');
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('changed, missing and surplus rows are replaced while clients write to the same table', async () => {
  await run(
    'CREATE TABLE shop.users (id INT PRIMARY KEY, name VARCHAR(20) UNIQUE, visits INT DEFAULT 0)',
    `INSERT INTO shop.users (id, name) ${numbers(5000)} SELECT i, CONCAT('user ', i) FROM n`,
    `CREATE TABLE shop.posts (id INT PRIMARY KEY, author INT,
      FOREIGN KEY (author) REFERENCES shop.users (id) ON DELETE CASCADE)`,
    'INSERT INTO shop.posts VALUES (1, 7), (2, 4001)',
  );
  const replica = await aReplica();
  await change(
    replica,
    "UPDATE shop.users SET name = 'other' WHERE id = 7",
    "UPDATE shop.users SET name = 'user 7' WHERE id = 4001",
    'DELETE FROM shop.users WHERE id = 2501',
    "INSERT INTO shop.users VALUES (9999, 'surplus', 0)",
  );
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  const stop = new AbortController();
  const writing = (async (): Promise<void> => {
    // The neighbours of the differing rows.
    const sql = 'UPDATE shop.users SET visits = visits + 1 WHERE id IN (6, 8, 2500, 2502, 5000)';
    while (!stop.signal.aborted) await app.query(sql);
  })();

  const found = await check('--json').finally(() => stop.abort());

  await writing;
  expect(JSON.parse(found.output)).toMatchObject({
    outcome: 'differ',
    repairs: [{ node: replica.node, tables: ['shop.users'] }],
    rebuilds: [],
  });
  expect(JSON.parse(found.output).repairs[0].rows).toBeLessThan(10);
  const saved = join(cluster.node(replica.node).directory, 'replaced-rows.sql');
  expect(readFileSync(saved, 'utf8')).toContain(Buffer.from('surplus').toString('hex'));
  await expectEqualWithoutRestart([replica]);
});

test('values of every type are copied exactly, also where a table has no key', async () => {
  const columns = typedColumns.map(([name, definition]) => `\`${name}\` ${definition}`).join();
  const names = typedColumns.map(([name]) => `\`${name}\``).join();
  const row = `(${typedColumns.map(([, , value]) => value).join()})`;
  await run(
    `CREATE TABLE shop.typed (${columns})`,
    `INSERT INTO shop.typed (${names}) VALUES ${row}, ${row}`,
    `CREATE TABLE shop.\`odd.names\` (\`a?\` VARCHAR(9), b INT, doc JSON, large LONGBLOB,
      twice INT AS (2 * b) STORED, hidden INT INVISIBLE DEFAULT 3, PRIMARY KEY (\`a?\` DESC, b DESC))`,
    `INSERT INTO shop.\`odd.names\` (\`a?\`, b, doc, large) ${numbers(4)}
      SELECT 'it''s', i, JSON_ARRAY(1.50, DATE '2026-01-02'), REPEAT('x', 1000000) FROM n`,
  );
  const replica = await aReplica();
  await change(replica, 'DELETE FROM shop.typed', 'DELETE FROM shop.`odd.names` WHERE b > 1');

  expect(oneLine(await check())).toContain(`${replica.node} is repaired and equal`);

  await expectEqualWithoutRestart([replica]);
  expect(
    await queryEach(cluster, "SELECT DISTINCT JSON_TYPE(doc->'$[1]') AS t FROM shop.`odd.names`"),
  ).toEqual(cluster.nodes.map(() => [{ t: 'DATE' }]));
});

test('replicas that a statement left different get the rows of the primary, although they agree', async () => {
  await run(
    'CREATE TABLE shop.prices (id INT PRIMARY KEY, net INT)',
    `INSERT INTO shop.prices ${numbers(20_000)} SELECT i, i FROM n`,
  );
  const replicas = (await untilVerified(cluster)).filter(({ mysql }) => mysql.role === 'replica');
  // To the nodes, this looks as if the replicas had converted the column differently.
  for (const replica of replicas) await change(replica, 'UPDATE shop.prices SET net = 0');

  await run('ALTER TABLE shop.prices MODIFY net BIGINT');

  await expectEqualWithoutRestart(replicas);
  expect(await totals('prices')).toEqual(['200010000', '200010000', '200010000']);
});

test('no row is replaced if the primary is outvoted in another part of the table', async () => {
  const replica = await withFlawedTable('votes');
  const primary = await cluster.leader();
  await change(primary, 'UPDATE shop.votes SET net = 7 WHERE id = 50');
  const before = await totals('votes');

  expect(oneLine(await check())).toContain("most servers do not confirm the primary's rows");

  expect(await totals('votes')).toEqual(before);
  const kept = await binraft('repair', '--keep', primary.node);
  expect(kept.status, kept.output).toBe(0);
  await expectEqualWithoutRestart([replica]);
  expect(await totals('votes')).toEqual(['106', '106', '106']);
});

test('a replica that crashes in the middle of a repair has all its old rows or all new ones', async () => {
  const replica = await withFlawedTable('crashed');
  const { checking } = await stalledRepair(replica, 'crashed');

  await killAndAwait(replica.mysql.pid ?? 0);

  await checking;
  await cluster.settled();
  for (const total of await totals('crashed')) expect(['98', '100']).toContain(total);
  await check();
  expect(await check()).toMatchObject({ status: 0 });
  expect(JSON.stringify(cluster.logOf(replica.node))).not.toContain('server-condemned');
});

test('a replica in the middle of a repair does not become the primary, and the next primary repairs it', async () => {
  const replica = await withFlawedTable('promoted');
  const { mysql, raft } = await cluster.leader();
  const { checking, reader } = await stalledRepair(replica, 'promoted');

  const during = await cluster.nodeStatus(replica.node);
  await killAndAwait(mysql.pid);
  const next = await eventually(async () => {
    const leader = await cluster.leader();
    return leader.raft.term > raft.term ? leader : null;
  }, 'another server is the primary');
  reader.destroy();
  await checking;

  expect(during.mysql).toMatchObject({ dataState: 'differs', repair: { mayLead: false } });
  expect(next.node).not.toBe(replica.node);
  await run('INSERT INTO shop.promoted VALUES (101, 0)');
  await untilVerified(cluster);
  expect(await totals('promoted')).toEqual(['100', '100', '100']);
});

test('a table whose trigger would fire is repaired by a copy of all data', async () => {
  const replica = await withFlawedTable('audited');
  await run(
    'CREATE TRIGGER shop.audit AFTER INSERT ON shop.audited FOR EACH ROW DELETE FROM shop.posts',
  );
  await untilVerified(cluster);

  const found = await check();

  expect(oneLine(found)).toContain('needs a copy of all data: shop.audited has a trigger');
  await eventually(async () => {
    const { mysql } = await cluster.nodeStatus(replica.node);
    return (mysql.role === 'replica' && mysql.pid !== replica.mysql.pid) || null;
  }, `${replica.node} is rebuilt`);
  await untilVerified(cluster);
  expect(await check()).toMatchObject({ status: 0 });
});

/** The column `net` sums up to 100, but to 98 on the replica that this returns. */
async function withFlawedTable(name: string): Promise<NodeStatus> {
  await run(
    `CREATE TABLE shop.${name} (id INT PRIMARY KEY, net INT)`,
    `INSERT INTO shop.${name} ${numbers(100)} SELECT i, 1 FROM n`,
  );
  const replica = await aReplica();
  await change(replica, `UPDATE shop.${name} SET net = 0 WHERE id IN (10, 90)`);
  return replica;
}

/** Starts a check whose repair has deleted the first row, and waits for a lock on the second. */
async function stalledRepair(
  { node }: NodeStatus,
  table: string,
): Promise<{ readonly checking: Promise<Ended>; readonly reader: Connection }> {
  const reader = await connectRoot(cluster.node(node));
  reader.on('error', () => undefined);
  await reader.query('START TRANSACTION');
  await reader.query(`SELECT 1 FROM shop.${table} WHERE id = 90 FOR SHARE`);
  const checking = check('--json');
  await eventually(async () => {
    const [waiting] = await reader.query<RowDataPacket[]>(`SELECT 1
      FROM information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT' AND trx_rows_modified > 0`);
    return waiting[0] ?? null;
  }, 'the repair is half done');
  return { checking, reader };
}

async function expectEqualWithoutRestart(replicas: readonly NodeStatus[]): Promise<void> {
  await untilVerified(cluster);
  const { status, output } = await check();
  expect(status, output).toBe(0);
  for (const { node, mysql } of replicas) {
    expect(await cluster.nodeStatus(node)).toMatchObject({ mysql: { pid: mysql.pid } });
    await using root = await connectRoot(cluster.node(node));
    expect((await root.query('SELECT @@super_read_only AS is_on'))[0]).toMatchObject([
      { is_on: expect.toBeOneOf([1, '1']) },
    ]);
  }
}

async function totals(table: string): Promise<readonly string[]> {
  const answers = await queryEach(cluster, `SELECT SUM(net) AS total FROM shop.${table}`);
  return (answers as readonly { total: string }[][]).map(([row]) => row?.total ?? '');
}

async function aReplica(): Promise<NodeStatus> {
  const replica = (await untilVerified(cluster)).find(({ mysql }) => mysql.role === 'replica');
  if (replica === undefined) throw new Error('a settled cluster has replicas');
  return replica;
}

function change(status: NodeStatus, ...statements: readonly string[]): Promise<void> {
  return writeHidden(cluster.node(status.node), status, statements);
}

function numbers(count: number): string {
  return `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`;
}

async function run(...statements: readonly string[]): Promise<void> {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('SET cte_max_recursion_depth = 100000');
  for (const sql of statements) await app.query(sql);
}

function oneLine({ output }: Ended): string {
  return output.replaceAll(/\s+/g, ' ');
}

function check(...args: readonly string[]): Promise<Ended> {
  return binraft('check', ...args);
}

function binraft(...args: readonly string[]): Promise<Ended> {
  return runCommand([...args, '--admin', String(cluster.nodes[0]?.adminPort)]);
}
