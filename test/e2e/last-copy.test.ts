import { rmSync, writeFileSync } from 'node:fs';
import { glob } from 'node:fs/promises';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { encodeChecked } from '../../base/checked-json.ts';
import { fetchCluster } from '../../cli/client/admin-client.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { fillLogUntil } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, runCommand, whileRunning } from '../support/run-command.ts';

// All servers of a cluster with a compacted log are marked for rebuild.

const basePort = basePortOf('last-copy');
let servers = ['n1', 'n2', 'n3'];
const foreignGtid = 'eeeeeeee-eeee-eeee-eeee-eeeeeeeeeeee:1';
let nodes: LoneNodes;
let acknowledged = 0;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePort);
  for (const id of servers) {
    nodes.configure(id, { snapshots: { everyLogMiB: 1, heldLogMiB: 2, mebibytesPerSecond: 200 } });
    nodes.start(id);
  }
  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE shop');
  await app.query('CREATE TABLE shop.writes (id INT PRIMARY KEY)');
  await fillLogUntil(app, async () => {
    const statuses = await Promise.all(servers.map((id) => nodes.status(id)));
    return statuses.every(({ raft }) => raft.firstIndex > 10);
  });
  await write();
});

afterAll(() => nodes?.[Symbol.asyncDispose]());

test('after a reset of the GTIDs on every host, no acknowledged write is lost', async () => {
  await healthy();
  await onEveryHost('RESET BINARY LOGS AND GTIDS');

  await followStatus();

  expect(await countRows()).toBe(acknowledged);
});

test('marked data that lags and has an errant transaction can be rescued and recovered', async () => {
  const [primary = '', , replica = ''] = await healthy();
  await using lagging = await connectRoot({ directory: nodes.directoryOf(replica) });
  await lagging.query('STOP REPLICA');
  await onEveryHost(`SET GLOBAL gtid_purged = '+${foreignGtid}'`);
  await namedCommand();
  await Promise.all(servers.map((id) => nodes.stop(id, 'SIGKILL')));
  servers = servers.filter((id) => id !== replica);
  const port = ['--port', String(basePort + 50)];
  const config = join(nodes.directoryOf(primary), 'node.yaml');
  const recover = ['recover', nodes.directoryOf(replica)];
  const rescue = ['rescue', '--config', config, ...port];
  const accept = ['--accept', 'suspect-data'];
  const refusal = { status: 1, output: expect.stringContaining(accept.join(' ')) };

  expect(await runCommand(rescue)).toEqual(refusal);
  const rescued = await whileRunning([...rescue, ...accept], /Ctrl-C/, () => Promise.resolve());
  const planned = await mustSucceed([...recover, '--plan']);
  const [, plan = ''] = /--apply (\w+)/.exec(planned) ?? [];
  const into = join(nodes.directory, 'new');
  const apply = [...recover, '--apply', plan, '--into', into, ...port];
  expect(await runCommand(apply)).toEqual(refusal);
  const applied = await runCommand([...apply, ...accept]);

  expect(rescued).toEqual({ status: 0, output: expect.stringContaining('marked for rebuild') });
  expect(planned).toMatch(/errant\s+transactions/);
  expect(applied).toEqual({
    status: 0,
    output: expect.stringContaining(`The log lacks ${foreignGtid}`),
  });
});

test('data that version 0.3.0 has marked is kept, with one host dead and no binlog files', async () => {
  for (const id of servers) {
    const data = join(nodes.directoryOf(id), 'mysql', 'data');
    const reason = 'a session turned its binlog off';
    const mark = { version: 1, reason, gtids: '', isFresh: true, at: new Date().toISOString() };
    writeFileSync(join(data, 'binraft-condemned.json'), encodeChecked(mark));
    for await (const file of glob(join(data, 'binlog.[0-9]*'))) rmSync(file);
    nodes.start(id);
  }

  expect(await followStatus()).toContain('is back in service');

  expect(await countRows()).toBe(acknowledged);
});

/** Runs a statement as root on all servers at once, right after some writes. */
async function onEveryHost(sql: string): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const roots: Connection[] = [];
  for (const id of servers)
    roots.push(stack.use(await connectRoot({ directory: nodes.directoryOf(id) })));
  await write();
  await Promise.allSettled(roots.map((root) => root.query(sql)));
}

async function write(): Promise<void> {
  await using app = await nodes.connect('n1');
  for (let count = 0; count < 20; count += 1) {
    await app.query('INSERT INTO shop.writes VALUES (?)', [acknowledged]);
    acknowledged += 1;
  }
}

async function countRows(): Promise<number> {
  await using app = await nodes.connect('n1');
  const [rows] = await app.query<RowDataPacket[]>('SELECT id FROM shop.writes');
  return rows.length;
}

function namedCommand(): Promise<string> {
  return eventually(async () => {
    const cluster = await fetchCluster({ host: '127.0.0.1', port: nodes.ports('n1').admin });
    const { problems } = summarize(cluster, Date.now());
    return problems.find(({ code }) => code === 'last-copy')?.command ?? null;
  }, 'the status names a way back');
}

async function followStatus(): Promise<string> {
  return await mustSucceed((await namedCommand()).split(' ').slice(1));
}

/** Waits until all servers have applied everything, and returns the primary first. */
function healthy(): Promise<string[]> {
  return eventually(async () => {
    const statuses = await Promise.all(servers.map((id) => nodes.status(id)));
    const primary = statuses.find(({ proxy }) => proxy.isGateOpen);
    const isWell = statuses.every(
      ({ mysql }) => mysql.health === 'ok' && mysql.appliedIndex === primary?.raft.commitIndex,
    );
    return primary && isWell ? [...new Set([primary.node, ...servers])] : null;
  }, 'all servers are healthy');
}
