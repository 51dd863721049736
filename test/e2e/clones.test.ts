import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { overwrite } from '../log-store/segment-site.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, until } from '../support/eventually.ts';
import { fillLog, fillLogUntil } from '../support/fill-log.ts';
import { foreignGtidSql } from '../support/hidden-write.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { kill, pause, whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { verify, verifyRows } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';

// A cluster under load that keeps no snapshots. Its nodes compact their logs, and a node that needs
// the data clones a running server.

const basePort = basePortOf('clones');
const table = 'shop.writes';
const snapshots = { everyLogMiB: 1, heldLogMiB: 2, mebibytesPerSecond: 200 };
let nodes: LoneNodes;
let writers: Workload;
let servers = ['n1', 'n2', 'n3'];

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePort);
  for (const id of servers) {
    nodes.configure(id, { snapshots: { ...snapshots, directory: staging() } });
    nodes.start(id);
  }
  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE shop');
  await app.query(`CREATE TABLE ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`);
  writers = writersAt([...servers, 'n4']);
});

afterAll(async () => {
  await writers?.stop();
  await nodes?.[Symbol.asyncDispose]();
});

test.for(['SIGTERM', 'SIGKILL'] as const)(
  'two nodes with a flipped bit in an old log entry repair it when they start after %s',
  async (signal) => {
    const damaged = (await healthy()).slice(0, 2);
    const note = await writeNote(`stopped by ${signal}`);
    await Promise.all(damaged.map((id) => nodes.stop(id, signal)));
    for (const id of damaged) await flipBitInLog(id, note);

    for (const id of damaged) nodes.start(id);

    await Promise.all(damaged.map((id) => logged(id, 'log-entries-repaired')));
    await healthy();
    await writers.progress(10);
    for (const id of servers) expect(nodes.outputOf(id)).not.toContain('clone-begun');
  },
);

test('running nodes compact their logs past an applied entry that is damaged on all of them', async () => {
  const note = await writeNote('damaged everywhere');
  const pids = await Promise.all(servers.map(async (id) => (await nodes.status(id)).pid));

  // Otherwise one node could repair its entry from another that is not damaged yet.
  for (const pid of pids) await pause(pid);
  for (const id of servers) await flipBitInLog(id, note);
  for (const pid of pids) kill(pid, 'SIGCONT');

  await Promise.all(servers.map((id) => logged(id, 'log-entries-compacted')));
  await writers.progress(10);
  for (const id of servers) expect(nodes.outputOf(id)).not.toContain('clone-begun');
});

test('every node compacts its log without making a copy', async () => {
  await compactPast(servers);

  expect(stagedCopies()).toEqual([]);
  for (const id of servers) expect(nodes.outputOf(id)).not.toMatch(/snapshot-taken|clone-begun/);
});

test('all nodes start again on their compacted logs after they are killed together', async () => {
  await Promise.all(servers.map((id) => nodes.stop(id, 'SIGKILL')));
  for (const id of servers) nodes.start(id);

  await healthy();
  await writers.progress(10);
  for (const id of servers) expect(nodes.outputOf(id)).not.toContain('clone-begun');
});

test('a member that returns after the log has moved on clones the other replica', async () => {
  const [primary = '', away = '', donor = ''] = await healthy();
  await nodes.stop(away, 'SIGKILL');
  await compactPast([primary, donor]);

  nodes.start(away);

  await healthy();
  expect(nodes.outputOf(away)).toMatch(new RegExp(`"donor":"${donor}".*clone-received`));
  expect(stagedCopies()).toEqual([]);
  expect(existsSync(join(nodes.directoryOf(away), 'mysql', 'data.previous'))).toBe(false);
});

test('a dead machine is replaced by one command, though both ends of the clone are killed', async () => {
  const [primary = '', dead = '', donor = ''] = await healthy();
  await nodes.stop(dead, 'SIGKILL');
  nodes.editMembers('n4', ['n1', 'n2', 'n3', 'n4']);
  const settings = { ...snapshots, directory: staging() };
  nodes.configure('n4', { newcomer: true, snapshots: { ...settings, mebibytesPerSecond: 2 } });
  nodes.start('n4');
  await seen('n4', 'answers', () => true);

  const host = `127.0.0.1:${nodes.ports('n4').raft}`;
  const replacing = runAdminCommand(primary, 'replace', dead, 'n4', '--host', host);
  await seen('n4', 'clones', (now) => (now.snapshots?.fetching?.bytes ?? 0) > 2e6);
  expect((await runAdminCommand(primary, 'status')).output).toContain(
    `n4 is cloning the data of ${donor}`,
  );
  nodes.configure('n4', { snapshots: settings });
  for (const id of [donor, 'n4']) {
    await nodes.stop(id, 'SIGKILL');
    nodes.start(id);
  }

  const { status, output } = await replacing;
  expect(status, output).toBe(0);
  expect(output).toMatch(/n4 clones the data .* from n\d/);
  expect(nodes.outputOf('n4')).toContain('clone-received');
  servers = [primary, donor, 'n4'];
  await healthy();
});

test('a replica with a write of its own is rebuilt, and status lists the data that it set aside', async () => {
  const [primary = '', replica = ''] = await healthy();
  await compactPast(servers);

  await writeUnlogged(replica);

  const { snapshots: reported } = await seen(
    replica,
    'sets aside',
    (now) => now.snapshots?.setAside,
  );
  await healthy();
  expect(existsSync(join(reported?.setAside?.path ?? '', 'shop', 'errant.ibd'))).toBe(true);
  expect(existsSync(join(nodes.directoryOf(replica), 'mysql', 'data', 'shop', 'errant.ibd'))).toBe(
    false,
  );
  expect((await runAdminCommand(primary, 'status')).output).toMatch(`${replica} set aside`);
});

test('the clone of a replica with a page of zeros is refused, and both nodes get intact data', async () => {
  const [primary = '', away = '', donor = ''] = await healthy();
  await using app = await nodes.connect(primary);
  await app.query('CREATE TABLE shop.cold (id INT PRIMARY KEY, k INT, KEY (k))');
  await app.query('INSERT INTO shop.cold VALUES (1, 1)');
  const { commitIndex } = (await nodes.status(primary)).raft;
  await seen(donor, 'has the table', ({ mysql }) => mysql.appliedIndex >= commitIndex);
  // The primary holds its log for a fresh clone, until it has seen that clone catch up.
  await compactPast([primary]);
  // A restart makes a checkpoint. Before one, the clone's redo log would create the page again.
  await nodes.stop(donor);
  nodes.start(donor);
  await healthy();
  await nodes.stop(away, 'SIGKILL');
  // The donor has only just started, and may hold its log for a member that seemed to catch up.
  await compactPast([primary]);
  const pathAt = (id: string): string => join(nodes.directoryOf(id), 'mysql/data/shop/cold.ibd');
  const hasPage = (id: string): boolean =>
    existsSync(pathAt(id)) && readFileSync(pathAt(id)).readUInt32BE(5 * 16_384 + 4) === 5;
  await using root = await connectRoot({ directory: nodes.directoryOf(donor) });
  // With the page in its cache, the server itself notices nothing.
  await root.query('SELECT k FROM shop.cold FORCE INDEX (k)');
  await overwrite(pathAt(donor), 5 * 16_384, new Uint8Array(16_384));

  nodes.start(away);

  await logged(away, 'page 5 of shop/cold.ibd is damaged');
  await until(() => servers.every(hasPage), 'all nodes have the page');
  await healthy();
  expect(nodes.outputOf(away)).toMatch(new RegExp(`"donor":"${primary}".*clone-received`));
});

test('a backup has a snapshot taken in the staging directory, which is freed afterwards', async () => {
  const [primary = ''] = await healthy();
  const target = join(nodes.directory, 'backup');

  const { status, output } = await runAdminCommand(primary, 'backup', target);

  expect(status, output).toBe(0);
  expect(output).toMatch(/n\d has a snapshot of log index/);
  expect(output).not.toContain(`${primary} has a snapshot`);
  await eventually(async () => (stagedCopies().length === 0 ? true : null), 'the staging is free');
  const again = await runAdminCommand(primary, 'backup', target);
  expect(again.status, again.output).toBe(0);
  expect(again.output).not.toContain('snapshot');
  const restored = await runCommand(['backup', 'verify', target]);
  expect(restored.status, restored.output).toBe(0);
});

test('a snapshot that an operator asks for stays', async () => {
  const [primary = '', replica = ''] = await healthy();

  const { status, output } = await runAdminCommand(primary, 'snapshot', replica);

  expect(status, output).toBe(0);
  expect(stagedCopies()).toEqual([expect.stringMatching(`-${replica}/\\d+/`)]);
});

test('the rebuilt nodes are equal, and a clone that leads has every acknowledged write', async () => {
  const history = await writers.stop();
  const [primary = ''] = await healthy();
  if (primary !== 'n4')
    await eventually(
      async () => ((await runAdminCommand(primary, 'transfer', 'n4')).status === 0 ? true : null),
      'n4 leads',
    );

  await using app = await nodes.connect('n4');
  const [rows] = await app.query<RowDataPacket[]>(`SELECT id FROM ${table}`);
  const { acked, violations } = verifyRows(new Set(rows.map(({ id }) => id)), [history]);
  expect(violations).toEqual([]);
  expect(acked).toBeGreaterThan(100);
  expect(await runAdminCommand('n4', 'check')).toMatchObject({ status: 0 });
});

test('a new cluster is recovered from the data of a killed primary, with every acknowledged write', async () => {
  const [primary = ''] = await healthy();
  await compactPast(servers);
  await eventually(async () => (stagedCopies().length === 0 ? true : null), 'no snapshot is left');
  await using app = await nodes.connect(primary);
  // After a crash, only the binlog has the GTID of the first statement.
  await app.query('DROP TABLE IF EXISTS shop.late');
  await app.query('CREATE TABLE shop.late (id INT PRIMARY KEY)');
  await app.query('INSERT INTO shop.late VALUES (1)');
  await using more = writersAt([primary], 'more-');
  await more.progress(20);
  await Promise.all(servers.map((id) => nodes.stop(id, 'SIGKILL')));
  const histories = [writers.history, await more.stop()];
  // A leader may commit before its own disk has the entry, so all logs are needed.
  const recover = ['recover', ...servers.map((id) => nodes.directoryOf(id))];
  const directory = join(nodes.directory, 'new');

  const { output } = await runCommand([...recover, '--plan']);
  const [, plan = output] = /--apply (\w+)/.exec(output) ?? [];
  const apply = ['--apply', plan, '--into', directory, '--port', String(basePort + 50)];
  const applied = await runCommand([...recover, ...apply]);

  expect(output).toContain('begins from a copy of the MySQL data of');
  expect(applied.status, applied.output).toBe(0);
  await using recovered = await BinraftCluster.start({
    basePort: basePort + 10,
    directory,
    isFirstStart: true,
  });
  expect((await verify(recovered, table, histories)).violations).toEqual([]);
  await using after = await connectApp(recovered, recovered.nodes[0]?.readWritePort ?? 0);
  expect((await after.query('SELECT id FROM shop.late'))[0]).toEqual([{ id: 1 }]);
});

function writersAt(ids: readonly string[], idPrefix = ''): Workload {
  const ports = ids.map((id) => nodes.ports(id).readWrite);
  return new Workload({
    ports,
    user: 'app',
    password: 'secret',
    writers: 2,
    table,
    restMs: 100,
    idPrefix,
  });
}

async function writeUnlogged(id: string): Promise<void> {
  await using root = await connectRoot({ directory: nodes.directoryOf(id) });
  // Otherwise the node may undo the first statement.
  await whilePaused((await nodes.status(id)).pid, async () => {
    await root.query('SET GLOBAL read_only = 0');
    await root.query('SET SESSION sql_log_bin = 0');
    await root.query('CREATE TABLE shop.errant (id INT PRIMARY KEY)');
    await root.query(foreignGtidSql);
  });
}

/** Returns the text, when it is in an old entry that all nodes have applied. */
async function writeNote(text: string): Promise<string> {
  for (const id of servers)
    await until(() => existsSync(segmentsOf(id)), `${id} writes its log to segments`);
  await using app = await nodes.connect('n1');
  await app.query('CREATE TABLE IF NOT EXISTS shop.notes (note VARCHAR(40) PRIMARY KEY)');
  await app.query('INSERT INTO shop.notes VALUES (?)', [text]);
  await writers.progress(30);
  await healthy();
  return text;
}

function segmentsOf(id: string): string {
  return join(dataPath(nodes.directoryOf(id), 'log'), 'segments');
}

async function flipBitInLog(id: string, text: string): Promise<void> {
  const path = join(segmentsOf(id), readdirSync(segmentsOf(id))[0] ?? '');
  const offset = readFileSync(path).indexOf(text);
  expect(offset).toBeGreaterThan(0);
  await overwrite(path, offset, Uint8Array.of(text.charCodeAt(0) ^ 1));
}

function logged(id: string, text: string): Promise<void> {
  return until(() => nodes.outputOf(id).includes(text), `${id} logs ${text}`);
}

function staging(): string {
  return join(nodes.directory, 'staging');
}

function stagedCopies(): string[] {
  if (!existsSync(staging())) return [];
  const names = readdirSync(staging(), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith('/mysql.ibd'));
}

/** Lets the log grow until these nodes have compacted all that it holds now. */
async function compactPast(ids: readonly string[]): Promise<void> {
  const [first = ''] = ids;
  await using app = await nodes.connect(first);
  await fillLog(app, 1);
  const { commitIndex } = (await nodes.status(first)).raft;
  await fillLogUntil(app, async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    return statuses.every(({ raft }) => raft.firstIndex > commitIndex);
  });
}

/** Waits until all servers are healthy, and returns their ids with the primary first. */
function healthy(): Promise<string[]> {
  return eventually(async () => {
    const statuses = await Promise.all(servers.map((id) => nodes.status(id)));
    const primary = statuses.find(({ proxy }) => proxy.isGateOpen);
    const isWell = statuses.every(
      ({ mysql }) =>
        mysql.health === 'ok' && mysql.appliedIndex + 20 > (primary?.raft.commitIndex ?? 0),
    );
    return primary && isWell ? [...new Set([primary.node, ...servers])] : null;
  }, `${servers} are healthy`);
}

function seen(
  id: string,
  what: string,
  isSo: (status: NodeStatus) => unknown,
): Promise<NodeStatus> {
  return eventually(async () => {
    const status = await nodes.status(id);
    return isSo(status) ? status : null;
  }, `${id} ${what}`);
}

function runAdminCommand(at: string, ...args: readonly string[]): Promise<Ended> {
  return runCommand([...args, '--admin', nodes.adminAddress(at)]);
}
