import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { fillLog } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import type { Ended } from '../support/run-command.ts';
import { runCommand } from '../support/run-command.ts';
import { verify } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';

// One cluster under continuous load: its log is compacted, machines are replaced, and finally a
// majority is lost.

const basePort = basePortOf('snapshots');
const table = 'years.writes';
const snapshots = { everyLogMiB: 1, kept: 1, heldLogMiB: 24, mebibytesPerSecond: 200 };
let nodes: LoneNodes;
let writers: Workload;
/** The running nodes that have a MySQL server. */
let servers = ['n1', 'n2', 'n3'];
/** A member that is off when the cluster is recovered. */
let lost = '';
let recovered: BinraftCluster | undefined;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePort);
  for (const id of servers) {
    nodes.configure(id, { snapshots });
    nodes.start(id);
  }
  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE years');
  await app.query(`CREATE TABLE ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`);
  const ports = [...servers, 'n4', 'n5'].map((id) => nodes.ports(id).readWrite);
  writers = new Workload({
    ports,
    user: 'app',
    password: 'secret',
    writers: 2,
    table,
    restMs: 100,
  });
});

afterAll(async () => {
  await writers?.stop();
  await recovered?.[Symbol.asyncDispose]();
  await nodes?.[Symbol.asyncDispose]();
});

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

/** Returns an index that the newest snapshot of each replica has. */
async function growAndSnapshot(mebibytes: number): Promise<number> {
  const [primary = '', ...replicas] = await healthy();
  await using app = await nodes.connect(primary);
  await fillLog(app, mebibytes);
  const { commitIndex } = (await nodes.status(primary)).raft;
  for (const ended of await Promise.all(
    replicas.map((id) => runAdminCommand(primary, 'snapshot', id)),
  ))
    expect(ended.status, ended.output).toBe(0);
  return commitIndex;
}

test("every node compacts its log up to a snapshot, and the primary uses a replica's snapshot", async () => {
  const index = await growAndSnapshot(8);

  for (const id of servers) await seen(id, 'compacts', ({ raft }) => raft.firstIndex > index);

  const [primary = ''] = await healthy();
  const { output } = await runAdminCommand(primary, 'status');
  expect(output).toMatch(/The log of .* is (retained for|not due for compaction)/);
  const password = readFileSync(join(nodes.directory, 'binlog.password'), 'utf8').trim();
  const source = await createConnection({
    host: '127.0.0.1',
    port: nodes.ports(primary).binlog,
    user: 'binlog',
    password,
  });
  const [purged] = await source
    .query('SELECT @@GLOBAL.gtid_purged AS purged')
    .finally(() => source.destroy());
  expect(purged).toEqual([{ purged: expect.stringMatching(/:1-\d+/) }]);
});

test('a member that is away holds the log up to the limit, and is seeded when it returns later', async () => {
  const [primary = '', away = ''] = await healthy();
  await nodes.stop(away, 'SIGKILL');
  servers = servers.filter((id) => id !== away);
  const index = await growAndSnapshot(6);
  const held = await seen(
    primary,
    'waits',
    (status) => status.snapshots?.logHold?.by === `${away}, which is away`,
  );
  expect(held.raft.firstIndex).toBeLessThan(index);

  await using app = await nodes.connect(primary);
  await fillLog(app, 30);
  for (const id of servers)
    await seen(id, 'gives up waiting', ({ raft }) => raft.firstIndex > index);
  nodes.start(away);
  servers.push(away);

  await healthy();
  expect(nodes.outputOf(away)).toContain('server-from-snapshot');
});

test('a wrong address changes nothing', async () => {
  const [primary = ''] = await healthy();
  const { membershipIndex } = (await nodes.status(primary)).raft;

  const nobody = await runAdminCommand(
    primary,
    'add',
    'n4',
    '--host',
    `127.0.0.1:${nodes.ports('n4').raft}`,
  );
  const another = await runAdminCommand(
    primary,
    'add',
    'n4',
    '--host',
    `127.0.0.1:${nodes.ports('n2').raft}`,
  );

  for (const ended of [nobody, another])
    expect(ended).toEqual({ status: 1, output: expect.stringContaining('nothing was changed') });
  expect((await nodes.status(primary)).raft).toMatchObject({ membershipIndex });
});

test('a dead machine is replaced under a new name, in one attempt, though both ends of the transfer are killed', async () => {
  const [primary = '', dead = '', donor = ''] = await healthy();
  await nodes.stop(dead, 'SIGKILL');
  nodes.editMembers('n4', ['n1', 'n2', 'n3', 'n4']);
  nodes.configure('n4', { newcomer: true, snapshots: { ...snapshots, mebibytesPerSecond: 2 } });
  nodes.start('n4');
  await seen('n4', 'answers', () => true);

  const replacing = runAdminCommand(
    primary,
    'replace',
    dead,
    'n4',
    '--host',
    `127.0.0.1:${nodes.ports('n4').raft}`,
  );
  const begun = await seen('n4', 'fetches', (now) => (now.snapshots?.fetching?.bytes ?? 0) > 4e6);
  expect(begun.snapshots?.fetching?.donor).toBe(donor);
  nodes.configure('n4', { snapshots });
  for (const id of [donor, 'n4']) {
    await nodes.stop(id, 'SIGKILL');
    nodes.start(id);
  }

  const { status, output } = await replacing;
  expect(status, output).toBe(0);
  expect(output).toMatch(/n4 fetches a snapshot .* MiB from n\d/);
  expect(output).toContain(`${dead} was removed from the cluster. 1 more node may fail.`);
  const [, newBytes] = /"newBytes":(\d+)/.exec(nodes.outputOf('n4')) ?? [];
  expect(Number(newBytes)).toBeLessThan((begun.snapshots?.fetching?.totalBytes ?? 0) - 4e6);
  servers = [primary, donor, 'n4'];
  await healthy();
  expect((await runAdminCommand(donor, 'status')).output).not.toContain(dead);
  await eventually(
    async () => ((await runAdminCommand(donor, 'transfer', 'n4')).status === 0 ? true : null),
    'n4 leads',
  );
  await using app = await nodes.connect(donor);
  await fillLog(app, 1);
  expect(await runAdminCommand(donor, 'check')).toMatchObject({ status: 0 });
});

test('a witness takes the place of a server, and one server with it takes writes', async () => {
  const [primary = '', leaving = '', last = ''] = await healthy();
  nodes.editMembers('n5', [...servers, 'n5']);
  nodes.configure('n5', { newcomer: true, witnesses: ['n5'] });
  nodes.empty('n5');
  nodes.start('n5');
  await seen('n5', 'answers', () => true);

  const ended = await runAdminCommand(
    primary,
    'replace',
    leaving,
    'n5',
    '--host',
    `127.0.0.1:${nodes.ports('n5').raft}`,
  );
  expect(ended.status, ended.output).toBe(0);
  for (const id of [leaving, primary]) await nodes.stop(id, 'SIGKILL');
  servers = [last];
  lost = primary;

  await healthy();
  await writers.progress(20);
  await using app = await nodes.connect('n5');
  await fillLog(app, 1);
  expect(existsSync(join(nodes.directoryOf('n5'), 'mysql'))).toBe(false);
  expect((await runAdminCommand('n5', 'status')).output).toMatch(/n5 +follower .* witness +ok/);
});

test('the surviving nodes are recovered into a new cluster with every acknowledged write, and are retired', async () => {
  const [last = ''] = servers;
  expect(await runCommand(['recover', nodes.directoryOf(last), '--plan'])).toEqual({
    status: 1,
    output: expect.stringContaining('stop every node'),
  });
  const stopped = writers.stop();
  for (const id of [last, 'n5']) await nodes.stop(id, 'SIGKILL');
  const copy = join(nodes.directory, 'copy-of-n5');
  cpSync(nodes.directoryOf('n5'), copy, { recursive: true });
  const recover = ['recover', nodes.directoryOf(last), copy, '--port', String(basePort + 50)];
  const files = (): string =>
    execFileSync('find', [nodes.directoryOf(last), '-printf', '%p %s %T@\n'], { encoding: 'utf8' });
  const before = files();
  const ofWitness = await runCommand(['recover', copy, '--plan']);
  expect(ofWitness.output).toMatch(/give\s+both\s+directories/);

  const { output } = await runCommand([...recover, '--plan']);
  expect(files()).toBe(before);
  expect(output).toContain(nodes.adminAddress(lost));
  const [, plan = output] = /--apply (\w+)/.exec(output) ?? [];
  const directory = join(nodes.directory, 'new');
  expect(await runCommand([...recover, '--apply', 'another', '--into', directory])).toMatchObject({
    status: 1,
  });
  // The old majority of the next test may elect a leader before the new cluster finds it.
  const apply = ['--apply', plan, '--into', directory, '--retire-serving'];
  const applied = await runCommand([...recover, ...apply]);

  expect(applied.status, applied.output).toBe(0);
  nodes.start(last);
  expect((await nodes.ended(last)).output).toContain('was recovered into a new cluster');
  const history = await stopped;
  // Between the ports of the old nodes.
  recovered = await BinraftCluster.start({
    basePort: basePort + 10,
    directory,
    isFirstStart: true,
  });
  const { violations, acked } = await verify(recovered, table, [history]);
  expect(violations).toEqual([]);
  expect(acked).toBeGreaterThan(100);
});

test('an old majority that returns is retired by the new cluster, for good', async () => {
  const majority = [lost, 'n5'];

  for (const id of majority) nodes.start(id);

  for (const id of majority) {
    const { status, output } = await nodes.ended(id);
    expect(status, output).toBe(12);
    expect(output).toContain('node-retired');
  }
  await recovered?.[Symbol.asyncDispose]();
  recovered = undefined;
  for (const id of majority) {
    nodes.start(id);
    const output = expect.stringContaining('was recovered into a new cluster');
    expect(await nodes.ended(id)).toEqual({ status: 12, output });
  }
});
