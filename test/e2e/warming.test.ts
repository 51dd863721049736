import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseDocument } from 'yaml';
import { answerOf, askNode } from '../../cli/client/admin-client.ts';
import { connectApp, runAsApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';

/** Three rows fill a page, so each half of the table has 1,000 pages. */
const rows = 6000;
const hotPages = 1000;
const secret = 'a value of a user';

let cluster: BinraftCluster;
let isLoadOn = true;
let load: Promise<unknown> | undefined;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('transfer') + 20, isPatient: true });
  await runAsApp(cluster, [
    'CREATE DATABASE IF NOT EXISTS warm',
    'CREATE TABLE IF NOT EXISTS warm.t (id INT PRIMARY KEY, pad VARCHAR(5000) CHARSET latin1)',
    `SET cte_max_recursion_depth = ${rows}`,
    `INSERT IGNORE INTO warm.t WITH RECURSIVE n (i) AS
       (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows}) SELECT i, REPEAT('x', 5000) FROM n`,
  ]);
  await cluster.settled();
  load = Promise.all(cluster.nodes.map(({ readWritePort }) => readHotRows(readWritePort)));
});

afterAll(async () => {
  isLoadOn = false;
  await cluster?.[Symbol.asyncDispose]();
  await load;
});

/** Reads the first half of the table with a prepared statement, and connects again after errors. */
async function readHotRows(port: number): Promise<void> {
  const sql = 'SELECT SUM(LENGTH(pad)) FROM warm.t WHERE id BETWEEN ? AND ? AND pad <> ?';
  const read = async () => {
    if (!isLoadOn) return true;
    await using session = await connectApp(cluster, port);
    while (isLoadOn) {
      const id = Math.floor((Math.random() * rows) / 2);
      await session.execute(sql, [id, id + 10, secret]);
    }
    return true;
  };
  await eventually(read, 'the load has ended', Number.POSITIVE_INFINITY);
}

async function pagesInMemory(id: string): Promise<number> {
  await using root = await connectRoot(cluster.node(id));
  const [[row]] = await root.query<RowDataPacket[]>(
    `SELECT COUNT(*) AS pages FROM information_schema.INNODB_BUFFER_PAGE WHERE SPACE =
       (SELECT SPACE FROM information_schema.INNODB_TABLESPACES WHERE NAME = 'warm/t')`,
  );
  return row?.['pages'];
}

/** Restarts a replica with an empty buffer pool and these settings, and returns its id. */
async function coldReplica({ priority = 1, warmReplicas = true } = {}): Promise<string> {
  const leader = await cluster.leader();
  const node = cluster.node(leader.node === 'n3' ? 'n2' : 'n3');
  const file = join(node.directory, 'node.yaml');
  const settings = parseDocument(readFileSync(file, 'utf8'));
  settings.set('priority', priority);
  settings.setIn(['mysql', 'warmReplicas'], warmReplicas);
  writeFileSync(file, String(settings));
  await using root = await connectRoot(node);
  await root.query('SET GLOBAL innodb_buffer_pool_dump_at_shutdown = OFF');
  rmSync(join(node.directory, 'mysql', 'data', 'ib_buffer_pool'), { force: true });
  const before = await cluster.nodeStatus(node.id);
  const address = { host: '127.0.0.1', port: node.adminPort };
  await answerOf(
    await askNode(address, '/restart', { body: { node: node.id }, timeoutMs: 60_000 }),
  );
  await eventually(async () => {
    const { mysql } = await cluster.nodeStatus(node.id);
    return (mysql.pid !== before.mysql.pid && mysql.health === 'ok') || null;
  }, `${node.id} is a replica again`);
  return node.id;
}

function binraft(...args: string[]): Promise<string> {
  return mustSucceed([...args, '--admin', `127.0.0.1:${cluster.nodes[0]?.adminPort}`]);
}

test("a cold replica loads the primary's hot pages by itself, and only those", async () => {
  const id = await coldReplica();
  await eventually(async () => {
    const { warmth } = await cluster.nodeStatus(id);
    return (warmth?.percent ?? 0) >= 90 || null;
  }, `${id} is warm`);

  expect(await pagesInMemory(id)).toBeGreaterThan(0.9 * hotPages);
  expect(await pagesInMemory(id)).toBeLessThan(1.2 * hotPages);
  expect(await binraft('status')).toMatch(new RegExp(`warm\\n[^]*^${id} .* \\d+%$`, 'm'));
  expect(await binraft('transfer', id, '--dry-run')).toMatch(
    new RegExp(`^${id} is .*: \\d+% of the primary's reads`),
  );
  const reports = [await cluster.status(), ...cluster.nodes.map((node) => cluster.logOf(node.id))];
  expect(JSON.stringify(reports)).not.toContain(secret);
});

test('a replica whose warming is off has no session for it, and stays cold', async () => {
  const id = await coldReplica({ warmReplicas: false });
  await using root = await connectRoot(cluster.node(id));
  const [sessions] = await root.query(
    "SELECT 1 FROM performance_schema.threads WHERE PROCESSLIST_HOST = '127.0.0.2'",
  );

  expect(sessions).toEqual([]);
  expect((await cluster.nodeStatus(id)).warmth).toBeUndefined();
  expect(await pagesInMemory(id)).toBeLessThan(0.1 * hotPages);
});

test('a switchover first warms a cold target, from the samples that the primary has kept', async () => {
  // Without a load, only the warming can read pages.
  isLoadOn = false;
  await load;
  const id = await coldReplica({ priority: 0 });
  expect((await cluster.nodeStatus(id)).warmth?.heldBackBy).toBe('it would not take over');
  expect(await pagesInMemory(id)).toBeLessThan(0.1 * hotPages);

  const earlierLog = cluster.logOf(id);

  // A node of priority 0 passes the role on at once, so the report may name a third node.
  expect(await binraft('transfer', id)).toContain('handed over to');

  const elected = expect.objectContaining({ event: 'role-changed', role: 'leader' });
  expect(cluster.logOf(id).slice(earlierLog.length)).toContainEqual(elected);
  expect(await pagesInMemory(id)).toBeGreaterThan(0.9 * hotPages);
});
