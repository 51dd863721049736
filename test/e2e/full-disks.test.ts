import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { connectApp, runAsApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, until } from '../support/eventually.ts';
import { prepareServers } from '../support/prepare-servers.ts';
import { SmallDisk } from '../support/small-disk.ts';
import { greedyData, greedyStatements } from '../support/space-hogs.ts';

// Three nodes, each with a small disk under its log and its MySQL. The tests run in order.

const directory = mkdtempSync(join(tmpdir(), 'binraft-e2e-'));
const ids = ['n1', 'n2', 'n3'];
const disks: SmallDisk[] = [];
let cluster: BinraftCluster;

beforeAll(async () => {
  for (const id of ids) disks.push(await SmallDisk.mount(join(directory, id), 600, disks.at(-1)));
  const all = diskOf('n3');
  await prepareServers(all.reach(directory), ids);
  for (const id of ids)
    writeFileSync(all.reach(join(directory, id, 'node.yaml')), 'mysql: { timeZones: false }');
  const options = { directory, launcher: all.launcher, isPatient: true, isFirstStart: true };
  cluster = await BinraftCluster.start({ ...options, basePort: basePortOf('full-disks') });
  await runAsApp(cluster, greedyData);
  await cluster.settled();
  await until(() => ids.every((id) => reserveOf(id).includes('8.spare')), 'the reserves are full');
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  for (const disk of disks) disk[Symbol.dispose]();
  rmSync(directory, { recursive: true, force: true });
});

test.each([
  ['temporaryTable', 'readWritePort', 'SESSION'],
  ['temporaryTable', 'readOnlyPort', 'SESSION'],
  ['sort', 'readWritePort', 'STATEMENT'],
  ['sort', 'readOnlyPort', 'STATEMENT'],
  ['copyingAlter', 'readWritePort', 'STATEMENT'],
  ['transaction', 'readWritePort', 'SESSION'],
] as const)('a %s that would fill the disk fails alone, on each %s', async (name, port, what) => {
  const before = await processesAndTerms();
  await using other = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await other.query("BEGIN; INSERT INTO shop.notes (text) VALUES ('kept')");
  for (const disk of disks) disk.fill(120);
  const done = new AbortController();
  const writers = Array.from({ length: 16 }, () => keepWriting(done.signal).catch(String));

  for (const node of cluster.nodes) {
    await using session = await connectApp(cluster, node[port]);
    await expect(session.query(greedyStatements[name])).rejects.toMatchObject({
      errno: 1021,
      message: expect.stringContaining(`PROXY_${what}_FILLS_DISK`),
    });
    if (what === 'STATEMENT') await session.query('DO 1');
  }

  done.abort();
  expect((await Promise.all(writers)).filter(Boolean)).toEqual([]);
  await other.query('COMMIT');
  expect(await processesAndTerms()).toEqual(before);
});

test.each([
  ['a procedure', 'CALL shop.fills()'],
  ['several statements', null],
])(
  'a command with %s keeps what it has committed before it would fill the disk',
  async (text, call) => {
    const body = `INSERT INTO shop.notes (text) VALUES ('${text}'); ${greedyStatements.temporaryTable}`;
    const { readWrite } = (await cluster.leader()).ports;
    await using session = await connectApp(cluster, readWrite);
    if (call !== null) await session.query(`CREATE PROCEDURE shop.fills() BEGIN ${body}; END`);
    for (const disk of disks) disk.fill(120);

    await expect(session.query(call ?? body)).rejects.toMatchObject({
      sqlState: '08007',
      message: expect.stringContaining('PROXY_SESSION_FILLS_DISK'),
    });

    await using reader = await connectApp(cluster, readWrite);
    const [rows] = await reader.query('SELECT text FROM shop.notes WHERE text = ?', [text]);
    expect(rows).toEqual([{ text }]);
  },
);

test('when tables fill all disks, reads go on, also after a crash, and a DROP TABLE lets writes resume', async () => {
  const { readOnlyPort, readWritePort } = cluster.node('n1');
  const insert = "INSERT INTO shop.large (text) VALUES (REPEAT('x', 400000))";
  await runAsApp(cluster, ['CREATE TABLE IF NOT EXISTS shop.large LIKE shop.notes']);
  for (const [at, disk] of disks.entries()) disk.fill(150 + 5 * at);

  await eventually(async () => {
    await using writer = await connectApp(cluster, readWritePort);
    let error = '';
    while (error === '') error = await writer.query(insert).then(() => '', String);
    return error.includes('PROXY_DISK_FULL') || null;
  }, 'writes are refused');
  // A compaction of the log may still free some space.
  await eventually(async () => {
    for (const disk of disks) disk.fill(35);
    const statuses = await Promise.all(ids.map((id) => cluster.nodeStatus(id)));
    return statuses.every(({ space }) => space?.level === 'full') || null;
  }, 'all disks are full');
  expect(summarize(await cluster.status(), Date.now())).toMatchObject({
    areWritesPossible: false,
    reason: expect.stringContaining('full'),
  });
  await cluster.killEverything();
  await cluster.up();

  for (const port of [readOnlyPort, readWritePort]) {
    await using reader = await connectApp(cluster, port);
    expect((await reader.query('SELECT COUNT(*) AS n FROM shop.items'))[0]).toEqual([{ n: 1000 }]);
  }
  await runAsApp(cluster, ['DROP TABLE IF EXISTS shop.large']);
  await runAsApp(cluster, ["INSERT INTO shop.notes (text) VALUES ('resumed')"]);
  await cluster.settled();
});

test('a node starts although the temporary tables of its killed MySQL fill the disk', async () => {
  for (const disk of disks) disk.fill(120);
  const [{ id, directory: own } = cluster.node('n1')] = await followers();
  const disk = diskOf(id);

  await cluster.whileDown(id, () => {
    const tablespace = disk.reach(join(own, 'mysql/data/#innodb_temp/temp_99.ibt'));
    expect(() => writeFileSync(tablespace, Buffer.alloc(200 * 1024 * 1024))).toThrow('ENOSPC');
    return Promise.resolve();
  });

  await cluster.settled();
  expect((await cluster.nodeStatus(id)).mysql.role).toBe('replica');
});

test('followers without any free space keep storing the log', async () => {
  const before = await processesAndTerms();
  const full = await followers();
  await using writer = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  for (const { id } of full) diskOf(id).fill(0);

  for (let row = 0; row < 20; row += 1)
    await writer.query("INSERT INTO shop.notes (text) VALUES (REPEAT('x', 100000))");

  expect(Math.min(...full.map(({ id }) => reserveOf(id).length))).toBeLessThan(8);
  expect(await processesAndTerms()).toEqual(before);
});

async function keepWriting(signal: AbortSignal): Promise<void> {
  await using writer = await connectApp(cluster, cluster.node('n1').readWritePort);
  while (!signal.aborted)
    await writer.query("INSERT INTO shop.notes (text) VALUES ('more'); DO SLEEP(0.2)");
}

function diskOf(id: string): SmallDisk {
  const disk = disks[ids.indexOf(id)];
  if (disk === undefined) throw new Error(`${id} has no disk`);
  return disk;
}

function reserveOf(id: string): readonly string[] {
  return readdirSync(diskOf(id).reach(join(directory, id, 'log/reserve')));
}

async function followers(): Promise<readonly TestNode[]> {
  const { node } = await cluster.leader();
  return cluster.nodes.filter(({ id }) => id !== node);
}

async function processesAndTerms(): Promise<unknown> {
  const statuses = await Promise.all(ids.map((id) => cluster.nodeStatus(id)));
  return statuses.map(({ mysql, pid, raft }) => [pid, mysql.pid, raft.term]);
}
