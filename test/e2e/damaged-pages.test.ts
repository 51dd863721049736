import { open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { findDamagedPages } from '../support/damaged-pages.ts';
import { eventually } from '../support/eventually.ts';
import { fillLogUntil } from '../support/fill-log.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { kill, pause } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { queryEach, untilVerified } from '../support/verified-nodes.ts';

// Goal: damage reaches no other node and no snapshot, and its node is repaired (G11).
// Method: the files of tables are changed or removed while their server runs.

/** The root pages in the table's file. */
const rootPages = { primaryKey: 4, secondaryIndex: 5 } as const;

let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('damaged-pages'),
    isPatient: true,
    settings: 'snapshots:\n  everyLogMiB: 1\n',
  });
  await run(
    'CREATE DATABASE bank',
    'CREATE TABLE bank.archive (id INT PRIMARY KEY, note VARCHAR(200), KEY (note)) STATS_AUTO_RECALC = 0',
    "INSERT INTO bank.archive VALUES (1, REPEAT('a', 200))",
    'CREATE TABLE bank.untouched LIKE bank.archive',
    "INSERT INTO bank.untouched VALUES (1, 'c')",
    'CREATE TABLE bank.rate (id INT PRIMARY KEY, percent INT)',
    'INSERT INTO bank.rate VALUES (1, 5)',
    // A trigger rules out a repair of single rows, so a difference in this table needs a reseed.
    'CREATE TRIGGER bank.rounded BEFORE INSERT ON bank.rate FOR EACH ROW SET NEW.percent = ROUND(NEW.percent)',
  );
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('a reseed takes no copy of a damaged primary, which hands over without a crash and is repaired', async () => {
  const replicas = (await untilVerified(cluster)).filter(({ mysql }) => mysql.role === 'replica');
  const { node } = await cluster.leader();
  await flipBit(node, rootPages.secondaryIndex);
  for (const status of replicas)
    await writeHidden(cluster.node(status.node), status, ['UPDATE bank.rate SET percent = 6']);

  await run('ALTER TABLE bank.rate MODIFY percent BIGINT');

  expect(await reportedDamage(node)).toContain('page 5 of bank/archive.ibd is damaged');
  await eventually(
    async () => ((await cluster.leader()).node === node ? null : true),
    'another node is the primary',
  );
  expect((await cluster.nodeStatus(node)).mysql.lastCrash).toBeUndefined();
  await expectIntactNodes();
});

test('a replica that crashes on a damaged page is repaired', async () => {
  const replica = (await untilVerified(cluster)).find(({ mysql }) => mysql.role === 'replica');
  if (!replica?.mysql.pid) throw new Error('a settled cluster has replicas');
  await flipBit(replica.node, rootPages.primaryKey);

  // The next server reads the page from the file.
  kill(replica.mysql.pid, 'SIGKILL');
  await run("UPDATE bank.archive SET note = 'b'");

  expect(await reportedDamage(replica.node)).toContain('MySQL crashed because page 4');
  await expectIntactNodes();
});

test('a replica whose applier crashes on a page of zeros is repaired', async () => {
  const id = await replicaId();
  await zeroPage(id, rootPages.secondaryIndex);
  await restartServer(id);

  await run("UPDATE bank.archive SET note = 'c'");

  expect(await reportedDamage(id)).toMatch(/keeps crashing|the table bank.archive/);
  await expectIntactNodes();
});

test('a primary that a query crashes on a page of zeros finds the table, and is repaired', async () => {
  // In a table that was ever updated, InnoDB's purge may meet the page before the query does.
  // In a new table, crash recovery would write the page again.
  await run('DROP TABLE bank.archive', 'RENAME TABLE bank.untouched TO bank.archive');
  const id = await replicaId();
  await zeroPage(id, rootPages.secondaryIndex);
  await restartServer(id);
  await cluster.transfer(id);
  await cluster.settled();

  await expect(run("SELECT id FROM bank.archive WHERE note = 'c'")).rejects.toThrow();

  expect(await reportedDamage(id)).toContain('the table bank.archive');
  await expectIntactNodes();
});

test('a replica that has lost the file of an idle table is cloned from another node', async () => {
  await compactLogs();
  const id = await replicaId();
  await zeroPage(id, rootPages.secondaryIndex);
  await rm(mysqlPath(id, 'data/bank/rate.ibd'));

  // After a clean shutdown, no redo record needs the file.
  kill(await serverPid(id), 'SIGTERM');

  expect(await reportedDamage(id)).toMatch(/the table bank.(rate|archive)/);
  await expectIntactNodes();
});

test('a replica that cannot start without the file of a busy table is cloned, and keeps its old files', async () => {
  const id = await replicaId();
  const pid = await serverPid(id);
  await using root = await connectRoot(cluster.node(id));
  // No checkpoint may pass the update.
  await root.query('SET GLOBAL innodb_idle_flush_pct = 0');
  await run('UPDATE bank.rate SET percent = 7');
  await cluster.settled();
  await root.query('FLUSH LOCAL ENGINE LOGS');

  await pause(pid);
  await rm(mysqlPath(id, 'data/bank/rate.ibd'));
  kill(pid, 'SIGKILL');

  expect(await reportedDamage(id)).toMatch(/cannot start with its files: .*[Tt]ablespace.*rebuilt/);
  await expectIntactNodes();
  expect(await readdir(mysqlPath(id, 'data.previous/bank'))).toEqual(['archive.ibd']);
});

async function replicaId(): Promise<string> {
  const replica = (await untilVerified(cluster)).find(({ mysql }) => mysql.role === 'replica');
  if (replica === undefined) throw new Error('a settled cluster has replicas');
  return replica.node;
}

function serverPid(id: string): Promise<number> {
  return eventually(async () => (await cluster.nodeStatus(id)).mysql.pid, `${id} runs a server`);
}

function mysqlPath(id: string, path: string): string {
  return join(cluster.node(id).directory, 'mysql', path);
}

/** The next server reads every page from its file. */
async function restartServer(id: string): Promise<void> {
  const pid = await serverPid(id);
  kill(pid, 'SIGTERM');
  await eventually(async () => ((await serverPid(id)) === pid ? null : true), 'a new server runs');
  await cluster.settled();
}

async function compactLogs(): Promise<void> {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await fillLogUntil(app, async () =>
    (await cluster.settled()).every(({ raft }) => raft.firstIndex > 1),
  );
}

function zeroPage(id: string, page: number): Promise<void> {
  return changePage(id, page, (bytes) => bytes.fill(0));
}

function flipBit(id: string, page: number): Promise<void> {
  return changePage(id, page, (bytes) => bytes.writeUInt8(bytes.readUInt8(200) ^ 1, 200));
}

async function changePage(id: string, page: number, edit: (bytes: Buffer) => void): Promise<void> {
  const bytes = Buffer.alloc(16_384);
  const position = page * bytes.length;
  await using root = await connectRoot(cluster.node(id));
  await root.query('FLUSH LOCAL TABLES bank.archive FOR EXPORT');
  await using file = await open(mysqlPath(id, 'data/bank/archive.ibd'), 'r+');
  await file.read(bytes, { position });
  edit(bytes);
  await file.write(bytes, { position });
  await file.sync();
}

async function reportedDamage(id: string): Promise<string> {
  return await eventually(async () => {
    const { problems = [], mysql } = await cluster.nodeStatus(id);
    const problem = problems.find(({ code }) => code === 'pages-damaged');
    if (problem !== undefined) expect(mysql.health).not.toBe('ok');
    return problem?.text ?? null;
  }, `${id} reports its damage`);
}

async function expectIntactNodes(): Promise<void> {
  await untilVerified(cluster);
  const { signal } = new AbortController();
  for (const node of cluster.nodes) {
    await using root = await connectRoot(node);
    await root.query('FLUSH LOCAL TABLES bank.archive, bank.rate FOR EXPORT');
    const held = (await cluster.nodeStatus(node.id)).snapshots?.held ?? [];
    for (const directory of [
      'mysql/data/bank',
      ...held.map(({ index }) => `snapshots/${index}/data`),
    ])
      expect(await findDamagedPages(join(node.directory, directory), { signal })).toEqual([]);
  }
  expect(await queryEach(cluster, 'SELECT id FROM bank.archive')).toEqual(
    cluster.nodes.map(() => [{ id: 1 }]),
  );
  expect(await binraft('check')).toMatchObject({ status: 0 });
}

async function run(...statements: readonly string[]): Promise<void> {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  for (const sql of statements) await app.query(sql);
}

function binraft(...args: readonly string[]): Promise<Ended> {
  return runCommand([...args, '--admin', String(cluster.nodes[0]?.adminPort)]);
}
