import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isSettled, statusDifferences } from '../../cli/fault-test/checks/convergence.ts';
import { statuses } from '../../cli/scratch/serving-leader.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { isServing } from '../../node/cluster/status/readiness.ts';
import { emptyDataDirectory } from '../faults/site/cluster-files.ts';
import { isolate, primaryOf, startPlainSite } from '../faults/site/plain-site.ts';
import type { RunningSite } from '../faults/site/start-site.ts';
import { parseEvent } from '../node/changes/change-event.ts';
import { RunningProgram } from '../node/changes/running-program.ts';
import { connectApp } from '../support/app-connection.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { combined, noProductionOptions, productionOptions } from '../support/cluster-settings.ts';
import { eventually, until } from '../support/eventually.ts';
import { fillLog, fillLogUntil } from '../support/fill-log.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { OddBytesSession } from '../support/odd-bytes.ts';
import { killAndAwait } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, whileRunning } from '../support/run-command.ts';
import { verifyRows } from '../support/verify.ts';
import { Workload, type WriteHistory } from '../support/workload.ts';

// One cluster goes through everything that binraft is for, from its first start. Clients write
// during each step, and after each step every server must have every acknowledged write. All the
// time, each port has a session whose statements have an emoji, binary values and invalid UTF-8.

const basePort = basePortOf('main-job');
const hasProductionOptions = process.env['BINRAFT_TEST_OPTIONS'] !== 'none';
const table = 'shop.writes';
const stack = new AsyncDisposableStack();
const histories: WriteHistory[] = [];
let site: RunningSite;
let directory: string;
let stream: RunningProgram;
let oddSessions: readonly OddBytesSession[];

beforeAll(async () => {
  const snapshots = { everyLogMiB: 1, mebibytesPerSecond: 200 };
  const options = hasProductionOptions ? await productionOptions() : noProductionOptions;
  const settings = combined(options, { snapshots, mysql: { timeZones: true } });
  ({ site, directory } = await startPlainSite(stack, basePort, settings));
  await using app = await eventually(() => connectTo('n1'), 'the account app exists');
  await app.query(`CREATE DATABASE shop;
    CREATE TABLE ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80));
    CREATE TABLE shop.register (id INT PRIMARY KEY, value INT NOT NULL);
    INSERT INTO shop.register VALUES (1, 0)`);
  await settled();
  oddSessions = site.nodes
    .flatMap(({ readWritePort, readOnlyPort }) => [readWritePort, readOnlyPort])
    .map((port) => stack.use(new OddBytesSession(() => connectAt(port))));

  const nodes = site.nodes.map(({ ports }) => `localhost:${ports.binlog}`).join(',');
  const login = ['--user', 'administrator', '--password-file', path('administrator.password')];
  const source = ['--nodes', nodes, '--ca-file', path('ca.pem'), ...login];
  const consumer = ['--name', 'main-job', '--cursor-file', path('cursor'), '--exec', 'cat'];
  stream = stack.use(RunningProgram.changes([table, ...source, ...consumer]));
  await stream.until(() => existsSync(path('cursor')), 'the change stream has begun');
});

afterAll(() => stack.disposeAsync());

test('every node runs the MySQL version under test', async () => {
  const { version } = await testInstallation();
  for (const node of site.nodes) {
    await using root = await connectRoot(node);
    expect(await column(root, "SELECT SUBSTRING_INDEX(VERSION(), '-', 1)")).toEqual([version]);
  }
});

test('a write through any read-write port is visible at once through all others', async () => {
  for (const [value, writer] of site.nodes.entries()) {
    await setRegister(writer.id, value + 1);
    for (const reader of site.nodes) {
      await using app = await connectTo(reader.id);
      expect(await readRegister(app)).toBe(value + 1);
    }
  }
});

test('every read-only port reads from a replica, and refuses writes', async () => {
  await setRegister('n1', 10);
  await settled();
  for (const { readOnlyPort } of site.nodes) {
    await using app = await connectAt(readOnlyPort);
    expect(await readRegister(app)).toBe(10);
    expect(await column(app, 'SELECT @@super_read_only')).toEqual(['1']);
    await expect(app.query('DELETE FROM shop.register')).rejects.toThrow(/read.only/i);
  }
});

test('SQL that the log cannot protect is refused, and the session goes on', async () => {
  await using app = await connectTo('n1');
  for (const sql of ["XA START 'x'", 'SET sql_log_bin = 0'])
    await expect(app.query(sql), sql).rejects.toThrow('PROXY_');
  expect(await readRegister(app)).toBe(10);
});

test('a switchover moves the primary, and an open session follows with its state', async () => {
  await underLoad(async (primary, replica) => {
    await using app = await connectTo(primary.node);
    await app.query("SET time_zone = '+03:00'");

    const output = await mustSucceed(['transfer', replica, ...site.asking(replica)]);

    expect(output).toContain(`handed over to ${replica}`);
    await app.query('UPDATE shop.register SET value = 20');
    expect(await column(app, 'SELECT @@time_zone')).toEqual(['+03:00']);
  });
});

test('a backup is taken while clients write', async () => {
  await underLoad(async (primary) => {
    await mustSucceed(['backup', path('backup'), ...site.asking(primary.node)]);
  });
});

test("no acknowledged write is lost when the leader's MySQL is killed", async () => {
  await underLoad(async (primary) => {
    await killAndAwait(primary.mysql.pid ?? expect.unreachable('a primary has a process'));
    await successorOf(primary);
  });
});

test('no acknowledged write is lost when the leader is killed', async () => {
  await underLoad(async (primary) => {
    await killAndAwait(primary.pid);
    await successorOf(primary);
  });
});

test('while all links are down the leader is unready, and open transactions go on afterwards', async () => {
  await settled();
  const primary = await primaryOf(site);
  await using sessions = new AsyncDisposableStack();
  const ids = site.nodes.map(({ id }) => id);
  const apps = await Promise.all(ids.map(async (id) => sessions.use(await connectTo(id))));
  await apps[0]?.query('CREATE TABLE shop.paused (id INT AUTO_INCREMENT PRIMARY KEY)');
  for (const app of apps) await app.query('BEGIN; INSERT INTO shop.paused VALUES ()');

  await isolate(site, ...ids);
  const commits = Promise.allSettled(apps.map((app) => app.query('COMMIT')));
  await eventually(async () => !(await statuses(site)).some(isServing) || null, 'no node is ready');
  await site.network.apply([]);

  expect(await commits).toMatchObject(ids.map(() => ({ status: 'fulfilled' })));
  expect((await primaryOf(site)).mysql.pid).toBe(primary.mysql.pid);
});

test('a leader that is cut off neither commits nor reads, while the majority goes on', async () => {
  await underLoad(async (primary) => {
    await using writer = await connectTo(primary.node);
    await using reader = await connectTo(primary.node);

    await isolate(site, primary.node);
    const minority = Promise.allSettled([
      writer.query('INSERT INTO shop.register VALUES (2, 0)'),
      readRegister(reader),
    ]);
    await setRegister((await successorOf(primary)).node, 30);
    // The old leader's sessions wait until it learns of its successor.
    await site.network.apply([]);

    expect(await minority).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
  });
  for (const node of site.nodes) {
    await using root = await connectRoot(node);
    expect(await column(root, 'SELECT value FROM shop.register'), node.id).toEqual(['30']);
  }
});

test('the change stream has had every committed row exactly once', async () => {
  const ids = await idsOn(site.node('n1'));

  await stream.until(() => stream.lines.length >= ids.length, `${ids.length} events have arrived`);

  expect(stream.lines.map((line) => parseEvent(line).after?.['id']).sort()).toEqual(ids);
});

test('a node that has lost its data is rebuilt from a clone, and can lead', async () => {
  await compactLogs();
  let rebuilt = '';
  await underLoad(async (_primary, replica) => {
    rebuilt = replica;
    await site.stop(rebuilt);
    emptyDataDirectory(site.node(rebuilt));
    const logged = site.logOf(rebuilt).length;
    await site.revive(rebuilt);
    await until(
      () => site.logOf(rebuilt).includes('clone-received', logged),
      `${rebuilt} has cloned another node`,
    );
  });
  await underLoad(async () => {
    await mustSucceed(['transfer', rebuilt, ...site.asking(rebuilt)]);
  });
});

test('the continued backup restores exactly the rows of the cluster', async () => {
  await mustSucceed(['backup', path('backup'), ...site.asking('n1')]);
  expect(await mustSucceed(['backup', 'verify', path('backup')])).toContain('The backup is whole');

  const into = ['--into', path('restored/mysql'), '--port', String(basePort + 450)];
  const ended = await whileRunning(['restore', path('backup'), ...into], /Ctrl-C/, async (said) => {
    expect(said).toContain('Ctrl-C');
    expect(await idsOn({ directory: path('restored') })).toEqual(await idsOn(site.node('n1')));
  });

  expect(ended.status, ended.output).toBe(0);
});

test('in the end every acknowledged write is on every node, and `binraft check` agrees', async () => {
  await expectAllWritesEverywhere();
  await mustSucceed(['check', ...site.asking('n1')]);
});

test("the bytes of clients have made none of the nodes' own queries fail", () => {
  expect(oddSessions.filter(({ statements }) => statements === 0)).toEqual([]);
  for (const { id } of site.nodes)
    expect(site.logOf(id), id).not.toMatch(/Cannot convert string|Illegal mix of collations/);
});

/** Runs a step while clients write through all nodes, and then compares the servers. */
async function underLoad(step: (primary: NodeStatus, replica: string) => Promise<void>) {
  await using workload = new Workload({
    ports: site.nodes.map((node) => node.readWritePort),
    user: site.appUser,
    password: site.appPassword,
    requiresTls: hasProductionOptions,
    writers: 4,
    table,
    idPrefix: `${histories.length}-`,
  });
  await workload.progress(100);
  const primary = await primaryOf(site);
  // The network heals after a failed step too, so that the writers can stop.
  await step(primary, primary.node === 'n1' ? 'n2' : 'n1').finally(() => site.network.apply([]));
  await workload.progress(100);
  histories.push(await workload.stop());
  await expectAllWritesEverywhere();
}

/** Reads each server on its own socket, because a proxy could answer from another node. */
async function expectAllWritesEverywhere(): Promise<void> {
  const all = await settled();
  const first = await idsOn(site.node('n1'));
  expect(verifyRows(new Set(first), histories).violations).toEqual([]);
  for (const node of site.nodes.slice(1)) expect(await idsOn(node), node.id).toEqual(first);
  expect(all.flatMap((status) => statusDifferences(all[0] ?? status, status))).toEqual([]);
}

/** Afterwards no node has the start of the log, so an empty node needs a clone. */
async function compactLogs(): Promise<void> {
  const primary = await primaryOf(site);
  await using app = await connectTo(primary.node);
  await fillLog(app, 8);
  // Nodes keep the part of the log that the backup lacks.
  await mustSucceed(['backup', path('backup'), ...site.asking(primary.node)]);
  await fillLogUntil(app, async () =>
    (await statuses(site)).every(({ raft }) => raft.firstIndex > 1),
  );
}

function settled(): Promise<readonly NodeStatus[]> {
  return eventually(async () => {
    const all = await statuses(site);
    const voters = all.filter(
      ({ raft, mysql }) => raft.memberKind === 'voter' && mysql.health === 'ok',
    );
    return voters.length === site.nodes.length && isSettled(all) ? all : null;
  }, 'three healthy voters have applied the whole log');
}

function successorOf({ raft: { term } }: NodeStatus): Promise<NodeStatus> {
  return eventually(async () => {
    const all = await statuses(site);
    return all.find(({ proxy, raft }) => proxy.isGateOpen && raft.term > term) ?? null;
  }, `a primary serves after term ${term}`);
}

function connectTo(id: string): ReturnType<typeof connectApp> {
  return connectAt(site.node(id).readWritePort);
}

function connectAt(port: number): ReturnType<typeof connectApp> {
  return connectApp({ appPassword: site.appPassword, requiresTls: hasProductionOptions }, port);
}

async function setRegister(through: string, value: number): Promise<void> {
  await using app = await connectTo(through);
  await app.query('UPDATE shop.register SET value = ? WHERE id = 1', [value]);
}

async function readRegister(connection: Connection): Promise<number> {
  return Number((await column(connection, 'SELECT value FROM shop.register WHERE id = 1'))[0]);
}

async function idsOn(server: { readonly directory: string }): Promise<string[]> {
  await using root = await connectRoot(server);
  return (await column(root, `SELECT id FROM ${table}`)).sort();
}

async function column(connection: Connection, sql: string): Promise<string[]> {
  const [rows] = await connection.query<RowDataPacket[][]>({ sql, rowsAsArray: true });
  return rows.map(([value]) => String(value));
}

function path(name: string): string {
  return join(directory, name);
}
