import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { kill, pause } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { SmallDisk } from '../support/small-disk.ts';

// Transactions that the primary accepted but a follower cannot apply. An applier error must not
// cause a rebuild if a retry, a plugin or free disk space would resolve it, and never the same
// rebuild twice (G3, G5). Root creates the differences directly on a node's server. The tests run
// in order on one cluster, whose third node has a small disk for MySQL.

const directory = mkdtempSync(join(tmpdir(), 'binraft-e2e-'));
const small = 'n3';
/** Space for the data, the copy that a rebuild sets aside, and a clone beside both. */
const diskMiB = 1400;
const all = ['n1', 'n2', 'n3'];

let disk: SmallDisk;
let cluster: BinraftCluster;

beforeAll(async () => {
  disk = await SmallDisk.mount(join(directory, small, 'mysql'), diskMiB);
  const { launcher } = disk;
  cluster = await BinraftCluster.start({
    basePort: basePortOf('applier-stops'),
    directory,
    launcher,
    isPatient: true,
  });
  await cluster.settled();
  if ((await cluster.leader()).node === small) await cluster.transfer('n1');
  await using app = await writer();
  await app.query('CREATE DATABASE shop');
  await app.query('CREATE TABLE shop.stock (id INT PRIMARY KEY, pieces INT)');
  await app.query('INSERT INTO shop.stock VALUES (1, 10), (2, 20), (3, 30), (4, 40)');
  await cluster.settled();
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  disk?.[Symbol.dispose]();
  rmSync(directory, { recursive: true, force: true });
});

test('an account whose plugin only the primary has reaches all nodes without a rebuild', async () => {
  await using root = await rootOf(await primary());
  await root.query("INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'");

  await root.query("CREATE USER owner@'%' IDENTIFIED WITH auth_socket");

  await expectEqualNodes();
  const plugins = await onEach("SELECT plugin FROM mysql.user WHERE user = 'owner'");
  expect(plugins).toEqual(all.map(() => [{ plugin: 'auth_socket' }]));
  expect(nodesSetAside()).toEqual([]);
});

test('a follower with a full disk reports it, serves reads, and resumes with its data once space is free (N7)', async () => {
  const node = cluster.node(small);
  await using app = await writer();
  await app.query('CREATE TABLE shop.large (id INT AUTO_INCREMENT PRIMARY KEY, text LONGTEXT)');
  for (let row = 0; row < 60; row += 1)
    await app.query("INSERT INTO shop.large (text) VALUES (REPEAT('x', 1000000))");
  await cluster.settled();
  const { pid } = (await cluster.nodeStatus(small)).mysql;
  const filler = disk.fill(30);

  await app.query('ALTER TABLE shop.large ADD COLUMN added INT, ALGORITHM=COPY');
  const { mysql } = await untilStopped(node);
  await using reader = await connectApp(cluster, node.readOnlyPort);
  const [stale] = await reader.query('SELECT COUNT(*) AS n FROM shop.large');
  rmSync(filler);

  expect(mysql.complaints.join()).toContain('The disk is full: free some space');
  expect(mysql.standstill).toMatchObject({ kind: 'passing', isReplayed: false });
  expect(stale).toEqual([{ n: 60 }]);
  await expectEqualNodes();
  expect((await cluster.nodeStatus(small)).mysql.pid).toBe(pid);
  expect(nodesSetAside()).toEqual([]);
  await app.query('DROP TABLE shop.large');
});

test('followers whose data differs from the log are rebuilt once, one at a time', async () => {
  // After a statement that is not verified, they would be reseeded from the primary.
  await expectEqualNodes();
  const leader = await primary();
  const others = all.filter((id) => id !== leader.id);
  for (const id of others)
    await withoutTrace(cluster.node(id), 'DELETE FROM shop.stock WHERE id = 1');
  await using app = await writer();

  await app.query('UPDATE shop.stock SET pieces = 11 WHERE id = 1');

  const rebuilt = new Set<string>();
  let mostDown = 0;
  await eventually(async () => {
    const statuses = await Promise.all(others.map((id) => cluster.nodeStatus(id)));
    const down = statuses.filter(({ mysql }) => mysql.pid === null).map(({ node }) => node);
    for (const id of down) rebuilt.add(id);
    mostDown = Math.max(mostDown, down.length);
    return rebuilt.size === others.length && down.length === 0 ? true : null;
  }, 'both were rebuilt');
  expect(mostDown).toBe(1);
  await expectEqualNodes();
  expect(nodesSetAside()).toEqual(others);
  expect(await onEach('SELECT pieces FROM shop.stock ORDER BY id')).toEqual(
    all.map(() => [11, 20, 30, 40].map((pieces) => ({ pieces }))),
  );
});

test('a replica that was rebuilt from the log and stops again is reseeded from the primary, and the other recovers too', async () => {
  const leader = await primary();
  const others = all.filter((id) => id !== leader.id);
  await withoutTrace(leader, 'CREATE TABLE shop.hidden (id INT PRIMARY KEY)');
  await using app = await writer();

  await app.query('INSERT INTO shop.hidden VALUES (1)');

  const { mysql } = await eventually(async () => {
    const statuses = await Promise.all(others.map((id) => cluster.nodeStatus(id)));
    return statuses.find(({ verification }) => verification?.reseed) ?? null;
  }, 'a replica waits for a copy of the primary');
  expect(mysql.standstill).toMatchObject({ number: 1146, kind: 'data', isReplayed: true });
  expect(mysql.complaints.join()).toContain('reseeded from a copy of the primary');
  await expectEqualNodes();
  expect(await onEach('SELECT id FROM shop.hidden')).toEqual(all.map(() => [{ id: 1 }]));
  expect((await primary()).id).toBe(leader.id);
});

test('a server that lacks a feature of the primary stops replicating and keeps its data', async () => {
  const leader = await primary();
  const before = nodesSetAside();
  await using root = await rootOf(leader);
  await root.query("INSTALL PLUGIN simple_parser SONAME 'mypluglib.so'");

  await root.query(
    'CREATE TABLE shop.words (id INT PRIMARY KEY, t TEXT, FULLTEXT KEY (t) WITH PARSER simple_parser)',
  );

  for (const id of all.filter((each) => each !== leader.id)) {
    const { mysql } = await untilStopped(cluster.node(id));
    expect(mysql.standstill).toMatchObject({ number: 1128, kind: 'server' });
    expect(mysql.complaints.join()).toContain('CREATE TABLE shop.words');
  }
  expect(nodesSetAside()).toEqual(before);
});

// Replication is still stopped from the previous test.
test('while no replica can apply the log, only the old leader takes writes again', async () => {
  const leader = await cluster.leader();
  const others = all.filter((id) => id !== leader.node);

  await pause(leader.pid);
  const successor = await eventually(async () => {
    const statuses = await Promise.all(others.map((id) => cluster.nodeStatus(id)));
    const found = statuses.find(({ raft }) => raft.role === 'leader');
    return found === undefined || found.mysql.standstill === null ? null : found;
  }, 'another node leads, and says what it cannot apply');
  kill(leader.pid, 'SIGCONT');
  const again = await eventually(async () => {
    const now = await cluster.leader();
    return now.raft.term > successor.raft.term ? now : null;
  }, 'somebody serves again');

  expect(successor.mysql.complaints.join()).toContain('cannot apply');
  expect(again.node).toBe(leader.node);
});

async function primary(): Promise<TestNode> {
  return cluster.node((await cluster.leader()).node);
}

async function writer(): Promise<Connection & AsyncDisposable> {
  return await connectApp(cluster, (await cluster.leader()).ports.readWrite);
}

function directoryOf(node: TestNode): string {
  return join(disk.reach(node.directory), 'mysql');
}

function rootOf(node: TestNode): ReturnType<typeof connectRoot> {
  return connectRoot({ directory: disk.reach(node.directory) });
}

function nodesSetAside(): readonly string[] {
  return all.filter((id) => existsSync(join(directoryOf(cluster.node(id)), 'data.previous')));
}

async function onEach(sql: string): Promise<readonly unknown[]> {
  const answers = cluster.nodes.map(async (node) => {
    await using session = await rootOf(node);
    return (await session.query<RowDataPacket[]>(sql))[0];
  });
  return await Promise.all(answers);
}

/** Waits until the node reports a transaction that it cannot apply. */
async function untilStopped(node: TestNode): Promise<NodeStatus> {
  return await eventually(async () => {
    const status = await cluster.nodeStatus(node.id);
    return status.mysql.standstill === null ? null : status;
  }, `${node.id} cannot apply something`);
}

/** Changes the data of one server without leaving a trace that its node could detect. */
async function withoutTrace(node: TestNode, sql: string): Promise<void> {
  await writeHidden({ directory: disk.reach(node.directory) }, await cluster.nodeStatus(node.id), [
    sql,
  ]);
}

async function expectEqualNodes(): Promise<void> {
  const statuses = await eventually(async () => {
    const settled = await cluster.settled();
    const executed = new Set(settled.map((status) => status.mysql.gtidExecuted));
    const isVerified = settled.every(
      ({ raft, verification }) => (verification?.verifiedIndex ?? 0) >= raft.commitIndex,
    );
    return executed.size === 1 && !executed.has('') && isVerified ? settled : null;
  }, 'all nodes have executed and verified the same');
  expect(statuses.map(({ mysql }) => mysql.standstill)).toEqual(all.map(() => null));
}
