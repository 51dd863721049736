import { appendFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeStatus } from '../../cluster/status/node-status.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { kill } from '../support/processes.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { Workload } from '../support/workload.ts';

// Goal: `binraft check` says "equal" when all nodes hold the same, whatever is written meanwhile,
// and finds what nothing else can. Method: one cluster; rows and definitions are changed on one
// server alone, without a trace.

let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('check'), isPatient: true });
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await app.query('CREATE DATABASE shop');
  await app.query('CREATE TABLE shop.orders (id INT PRIMARY KEY, note VARCHAR(40))');
  await app.query(
    `INSERT INTO shop.orders WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900)
       SELECT i, CONCAT('note ', i) FROM n`,
  );
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('nodes are equal under load', async () => {
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await app.query('CREATE TABLE shop.writes (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))');
  await using workload = new Workload({
    ports: cluster.nodes.map((node) => node.readWritePort),
    user: 'app',
    password: cluster.appPassword,
    writers: 6,
    table: 'shop.writes',
    restMs: 0,
  });
  await workload.progress(200);

  const { status, output } = await check();

  await workload.progress(200);
  await workload.stop();
  expect({ status, output }).toMatchObject({ status: 0, output: expect.stringContaining('EQUAL') });
});

test('a follower that holds a row otherwise is named, with the key, and built anew', async () => {
  const statuses = await cluster.settled();
  const follower = statuses.find(({ mysql }) => mysql.role === 'replica');
  if (follower === undefined) throw new Error('a settled cluster has followers');
  const node = cluster.node(follower.node);
  await writeHidden(node, follower, ["UPDATE shop.orders SET note = 'other' WHERE id = 444"]);

  const { status, output } = await check('shop.orders', '--json');

  expect(status, output).toBe(1);
  expect(JSON.parse(output)).toMatchObject({
    differences: [
      {
        name: 'shop.orders',
        keys: 'id: behind 443, up to 444',
        verdict: 'followers-odd',
        odd: [node.id],
      },
    ],
    rebuilds: [{ node: node.id, refusal: null }],
  });
  await replaced(follower);
  expect(existsSync(join(node.directory, 'mysql', 'data.previous'))).toBe(true);
  expect(await check()).toMatchObject({ status: 0 });
});

test('nothing is built anew when the primary is the odd one; a transfer makes it a follower, and then it is', async () => {
  const primary = await cluster.leader();
  await writeHidden(cluster.node(primary.node), primary, [
    'DELETE FROM shop.orders WHERE id = 5',
    'CREATE VIEW shop.seen AS SELECT 1',
  ]);

  const found = await check();

  expect(found.status, found.output).toBe(1);
  const { check: seen, mysql } = await cluster.nodeStatus(cluster.nodes[1]?.id ?? '');
  expect(mysql.role).not.toBe('rebuilding');
  expect(seen?.last).toMatchObject({
    outcome: 'differ',
    differences: [
      { kind: 'view', name: 'shop.seen', verdict: 'primary-odd', odd: [primary.node] },
      { name: 'shop.orders', keys: 'id: behind 4, up to 6', verdict: 'primary-odd' },
    ],
    rebuilds: [],
  });

  expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });
  await cluster.settled();
  expect(await check()).toMatchObject({ status: 1 });
  await replaced(primary);
  expect(await check()).toMatchObject({ status: 0 });
});

test('a table that cannot be compared is named, and is not called equal', async () => {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('LOCK TABLES shop.orders WRITE');

  const { status, output } = await check('shop');

  expect(output).toContain('not compared: shop.orders');
  expect(status).toBe(2);
  expect(await check('shop.odrers')).toMatchObject({
    status: 2,
    output: expect.stringContaining('there is no such schema or table'),
  });
});

test('the primary compares by itself, and a follower that differs is built anew', async () => {
  const before = await cluster.settled();
  for (const { node, pid } of before) {
    const settings = join(cluster.node(node).directory, 'node.yaml');
    appendFileSync(settings, 'check:\n  percent: 50\n  pauseMinutes: 0.1\n');
    // Started again with them.
    kill(pid, 'SIGKILL');
  }
  await eventually(async () => {
    const pids = (await cluster.settled()).map(({ pid }) => pid);
    return before.some(({ pid }) => pids.includes(pid)) ? null : true;
  }, 'all nodes have their new settings');
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('CREATE TABLE shop.items (id INT PRIMARY KEY, note VARCHAR(40))');
  await app.query("INSERT INTO shop.items VALUES (1, 'a')");
  const follower = (await cluster.settled()).find(({ mysql }) => mysql.role === 'replica');
  if (follower === undefined) throw new Error('a settled cluster has followers');

  await writeHidden(cluster.node(follower.node), follower, ['DELETE FROM shop.items']);

  await replaced(follower);
  await eventually(async () => {
    const { check: seen } = await cluster.nodeStatus((await cluster.leader()).node);
    return seen?.last?.outcome === 'equal' ? true : null;
  }, 'the next comparison finds all nodes equal');
});

/** Waits until another mysqld serves there, with everything applied. */
async function replaced({ node, mysql: { pid } }: NodeStatus): Promise<void> {
  await eventually(async () => {
    const { mysql } = await cluster.nodeStatus(node);
    return mysql.role === 'replica' && mysql.pid !== pid ? true : null;
  }, `${node} runs another mysqld`);
  await cluster.settled();
}

function check(...args: readonly string[]): Promise<Ended> {
  return runCommand(['check', '--admin', String(cluster.nodes[1]?.adminPort), ...args]);
}
