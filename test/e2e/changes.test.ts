import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { status } from '@grpc/grpc-js';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { basicAuthorization } from '../../cli/client/administrator.ts';
import { localPorts } from '../../cli/setup/local-cluster.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { Topology } from '../../node/cluster/topology.ts';
import { type ChangeEvent, parseEvent } from '../node/changes/change-event.ts';
import { GrpcClient } from '../node/changes/grpc-client.ts';
import { RunningProgram } from '../node/changes/running-program.ts';
import { rowText, TableReplica } from '../node/changes/table-replica.ts';
import { connectApp, runAsApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { kill, whilePaused } from '../support/processes.ts';
import { mustSucceed } from '../support/run-command.ts';
import { queryEach, untilVerified } from '../support/verified-nodes.ts';
import { Workload } from '../support/workload.ts';

// The change stream and the watch of a real cluster, as the command, gRPC clients and the examples
// get them.

const basePort = basePortOf('changes');
const grpcPortOf = (id: string): number => localPorts(basePort, Number(id.slice(1))).grpc;
const example = (name: string): string =>
  fileURLToPath(new URL(`../../examples/${name}`, import.meta.url));
let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort, isPatient: true });
  await runAsApp(cluster, [
    'CREATE DATABASE IF NOT EXISTS shop',
    'CREATE TABLE IF NOT EXISTS shop.orders (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))',
    'CREATE TABLE IF NOT EXISTS shop.products (id INT PRIMARY KEY, price DECIMAL(8, 2))',
    'CREATE TABLE IF NOT EXISTS shop.notes (id INT PRIMARY KEY, body LONGTEXT)',
    'REPLACE INTO shop.products VALUES (1, 9.90), (2, 5.00)',
  ]);
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

test('copies under load, the cache and the watch go on through the death of the leader', async () => {
  const old = await cluster.leader();
  const other = cluster.nodes.find(({ id }) => id !== old.node) ?? cluster.node('n1');
  await using workload = new Workload({
    ports: cluster.nodes.map((node) => node.readWritePort),
    user: 'app',
    password: cluster.appPassword,
    writers: 4,
    table: 'shop.orders',
  });
  await workload.progress(50);
  const consumer = ['--name', 'search', '--cursor-file', path('cursor'), '--exec', 'cat'];
  const args = ['shop.orders', '--copy', ...consumer];
  using command = RunningProgram.changes([...args, '--admin', String(old.ports.admin)]);
  const addresses = [old.node, other.id].map((id) => `localhost:${grpcPortOf(id)}`);
  const cacheArgs = [example('cache.ts'), 'shop.products', cluster.directory, ...addresses];
  using cache = new RunningProgram([process.execPath, ...cacheArgs]);
  using client = new GrpcClient(cluster.directory, grpcPortOf(other.id));
  const watches = [client.watch(), serverSentEvents(other.adminPort)];
  for (const watch of watches)
    expect((await watch.next()).value).toMatchObject({ primary: old.node, term: old.raft.term });
  await command.until(() => existsSync(path('cursor')), 'the copy is printed');
  const copies: ChangeEvent[][] = [];
  while (copies.length < 5) {
    const request = { tables: ['shop.orders'], copy: true, endWhenCaughtUp: true };
    const batches = await Array.fromAsync(client.follow(request));
    copies.push(batches.flatMap((batch) => batch.events).filter(({ op }) => op === 'r'));
  }
  await cache.until(() => cache.lines.length > 0, 'the cache is filled');

  kill(old.pid, 'SIGKILL');
  for (const watch of watches) {
    const next = await firstOf(watch, (one) => one.areWritesPossible && one.term > old.raft.term);
    expect(next.members.find(({ id }) => id === next.primary)).toMatchObject({
      role: 'primary',
      ports: { grpc: grpcPortOf(next.primary ?? '') },
    });
  }
  await workload.progress(50);
  await runAsApp(cluster, ['UPDATE shop.products SET id = 3, price = 7.5 WHERE id = 2']);
  await command.until(() => command.errors.includes('trying again'), 'it left the dead node');
  expect(await command.stop()).toBe(0);
  await workload.progress(20);
  await workload.stop();
  await cluster.settled();
  using rest = RunningProgram.changes([...args, '--exit', '--admin', String(other.adminPort)]);
  expect([await rest.ended, rest.errors]).toEqual([0, expect.any(String)]);

  const replica = new TableReplica();
  const events = [...command.lines, ...rest.lines].map(parseEvent);
  for (const event of events) replica.apply(event);
  expect(new Set(events.map(({ op }) => op))).toEqual(new Set(['r', 'c']));
  expect(replica.rowsOf('shop.orders')).toEqual(await rowsOf('shop.orders'));
  // Each copy began among many commits, and holds exactly the transactions of its cursor.
  for (const copy of copies) {
    const point = GtidSet.parse(copy.at(-1)?.cursor ?? '');
    const earlier = events.filter(({ source }) =>
      GtidSet.parse(source.gtid ?? '').isSubsetOf(point),
    );
    expect(idsOf(copy)).toEqual(idsOf(earlier));
  }
  await cache.until(() => cache.lines.length > 1, 'the cache has the update');
  expect(cache.lines).toEqual([
    '[{"id":1,"price":"9.90"},{"id":2,"price":"5.00"}]',
    '[{"id":1,"price":"9.90"},{"id":3,"price":"7.50"}]',
  ]);
});

test('every node keeps the log for a named consumer that has left, and for no other', async () => {
  const { snapshots } = await eventually(async () => {
    const all = await Promise.all(cluster.nodes.map(({ id }) => cluster.nodeStatus(id)));
    return all.every((one) => one.snapshots?.readers.length) ? (all[0] ?? null) : null;
  }, 'all nodes know a reader');
  expect(snapshots?.readers.map(({ name }) => name)).toEqual(['consumer search']);
});

test('the command reads over verified TLS as the account binlog, and says what is wrong', async () => {
  const { binlogPort } = cluster.node('n2');
  const login = ['--user', 'binlog', '--password-file', path('binlog.password')];
  const args = ['--nodes', `localhost:${binlogPort}`, '--ca-file', path('ca.pem'), ...login];
  const after = readFileSync(path('cursor'), 'utf8').trim();
  await runAsApp(cluster, ["REPLACE INTO shop.notes VALUES (1, 'one')"]);
  using reader = RunningProgram.changes([...args, '--after', after, '--exit']);
  using copier = RunningProgram.changes([...args, '--copy']);
  expect(await Promise.all([reader.ended, copier.ended])).toEqual([0, 1]);
  expect(reader.lines.map(parseEvent).at(-1)).toMatchObject({ after: { id: 1, body: 'one' } });
  expect(copier.errors).toMatch(/CHANGES_ACCESS_DENIED: .* needs the account administrator/);

  const password = readFileSync(path('binlog.password'), 'utf8').trim();
  const port = await createConnection({
    host: '127.0.0.1',
    port: binlogPort,
    user: 'binlog',
    password,
  });
  const [rows] = await port
    .query('SELECT @@binlog_row_metadata AS value')
    .finally(() => port.end());
  expect(rows).toEqual([{ value: 'FULL' }]);
});

test("the command and gRPC give the same records in Debezium's format, and the same warning", async () => {
  await runAsApp(cluster, [
    'CREATE TABLE IF NOT EXISTS shop.flags (a INT, b INT, flag BIT(1), PRIMARY KEY (b, a))',
    'REPLACE INTO shop.flags VALUES (1, 2, 1)',
  ]);
  const args = [
    '--format',
    'debezium',
    '--with-keys',
    '--exit',
    '--admin',
    `${cluster.node('n1').adminPort}`,
  ];
  using copier = RunningProgram.changes(['shop.flags', '--copy', ...args]);
  expect(await copier.ended).toBe(0);
  const [key, copied = ''] = copier.lines.join().split('\t');
  const { after: row, cursor: after = '' } = parseEvent(copied);
  expect([key, row]).toEqual(['{"b":2,"a":1}', { a: 1, b: 2, flag: true }]);

  await runAsApp(cluster, ['DELETE FROM shop.flags', 'TRUNCATE shop.flags']);
  const request = { tables: ['shop.flags', 'shop.nothing'], after, endWhenCaughtUp: true };
  using command = RunningProgram.changes([...request.tables, '--after', after, ...args]);
  expect(await command.ended).toBe(1);
  expect(command.errors).toMatch(
    /Warning: there is no table or schema shop.nothing .*CHANGES_ROWS_REMOVED/s,
  );
  using client = new GrpcClient(cluster.directory, grpcPortOf('n1'));
  const batches = await Array.fromAsync(client.followDebezium({ ...request, keepGoing: true }));
  const records = batches.flatMap((batch) => batch.records);
  expect(records).toMatchObject([
    { table: 'shop.flags', key },
    { key, value: '' },
  ]);
  expect(records.map((record) => `${record.key}\t${record.value}`)).toEqual(command.lines);
  const refusal = await refusalOf(Array.fromAsync(client.followDebezium(request)));
  expect(refusal).toEqual([status.FAILED_PRECONDITION, 'CHANGES_ROWS_REMOVED']);
  for (const [first] of [batches, await Array.fromAsync(client.follow(request))])
    expect(first?.warnings).toEqual(['there is no table or schema shop.nothing at present']);
});

test('gRPC refuses with a status and a code, and shows details only to the administrator', async () => {
  const port = grpcPortOf((await cluster.leader()).node);
  using client = new GrpcClient(cluster.directory, port);
  using stranger = new GrpcClient(cluster.directory, port, { password: 'wrong' });
  using app = new GrpcClient(cluster.directory, port, { user: 'app' });
  using administrator = new GrpcClient(cluster.directory, port, { user: 'administrator' });
  const denied = [status.UNAUTHENTICATED, 'CHANGES_ACCESS_DENIED'];
  expect(await refusalOf(stranger.follow({}).next())).toEqual(denied);
  expect(await refusalOf(app.watch().next())).toEqual(denied);
  expect(await refusalOf(app.status())).toEqual(denied);
  const requests = [
    { after: 'yesterday' },
    { tables: ['mysql.user'] },
    { tables: ['shop.missing'], copy: true },
    { name: "it's" },
    { maxMessageBytes: 5 },
    { withSchema: true },
  ];
  for (const request of requests) {
    const refusal = await refusalOf(client.follow(request).next());
    expect(refusal).toEqual([status.INVALID_ARGUMENT, 'CHANGES_BAD_REQUEST']);
  }
  const foreign = client.follow({ after: '11111111-1111-1111-1111-111111111111:1' });
  expect(await refusalOf(foreign.next())).toEqual([status.OUT_OF_RANGE, 'CHANGES_CURSOR_UNKNOWN']);
  expect((await client.status()).json).toBe('');
  expect(JSON.parse((await administrator.status()).json).summary.areWritesPossible).toBe(true);

  const first = client.follow({ name: 'twin' });
  const { cursor: after } = (await first.next()).value;
  await client.follow({ name: 'twin', tables: ['shop.notes'] }).next();
  const taken = await refusalOf(Array.fromAsync(first));
  expect(taken).toEqual([status.ALREADY_EXISTS, 'CHANGES_NAME_TAKEN']);
  await runAsApp(cluster, ["REPLACE INTO shop.notes VALUES (2, REPEAT('x', 1100000))"]);
  const tooLarge = await refusalOf(
    Array.fromAsync(client.follow({ after, maxMessageBytes: 2 ** 20 })),
  );
  expect(tooLarge).toEqual([status.FAILED_PRECONDITION, 'CHANGES_TOO_LARGE']);
  for (let count = 1; count < 32; count += 1) await client.follow({}).next();
  const tooMany = await refusalOf(client.follow({}).next());
  expect(tooMany).toEqual([status.RESOURCE_EXHAUSTED, 'CHANGES_TOO_MANY']);
});

test('when a node falls silent in a transaction, its service and the command go on at another', async () => {
  const leader = await cluster.leader();
  const { id, adminPort } =
    cluster.nodes.find((one) => one.id !== leader.node) ?? cluster.node('n1');
  using client = new GrpcClient(cluster.directory, grpcPortOf(id));
  const stream = client.follow({ tables: ['shop.notes'] });
  const { cursor: after } = (await stream.next()).value;
  const ids = Array.from({ length: 300 }, (_, at) => 10 + at);
  const rows = ids.map((one) => `(${one}, REPEAT('x', 100000))`);
  await runAsApp(cluster, [`REPLACE INTO shop.notes VALUES ${rows}`]);
  using command = RunningProgram.changes([
    'shop.notes',
    '--after',
    after,
    '--admin',
    `${adminPort}`,
  ]);
  await once(command.output, 'line');
  command.output.pause();
  const events: ChangeEvent[] = [];
  while (events.length === 0) events.push(...(await stream.next()).value.events);

  // Neither consumer has read more than its buffers hold. The last row never reaches their node.
  const { pid } = await cluster.nodeStatus(id);
  await whilePaused(pid, async () => {
    await using session = await connectApp(cluster, leader.ports.readWrite);
    await session.query("INSERT INTO shop.notes VALUES (9, 'last')");
    command.output.resume();
    while (events.at(-1)?.after?.['id'] !== 9) events.push(...(await stream.next()).value.events);
    await command.until(() => command.lines.at(-1)?.includes('"last"') === true, 'it has all rows');
  });
  for (const received of [events, command.lines.map(parseEvent)])
    expect(received.map((event) => event.after?.['id'])).toEqual([...ids, 9]);
  expect(command.errors).toContain('the node has fallen silent; trying again');
  await cluster.settled();
});

test('a table that has been copied can be altered, and the others keep their snapshot', async () => {
  await runAsApp(cluster, [
    'CREATE TABLE IF NOT EXISTS shop.brands (id INT PRIMARY KEY)',
    'CREATE TABLE IF NOT EXISTS shop.vendors (id INT PRIMARY KEY)',
    'REPLACE INTO shop.brands VALUES (1)',
    'REPLACE INTO shop.vendors VALUES (1)',
  ]);
  using client = new GrpcClient(cluster.directory, grpcPortOf('n1'));
  const tables = ['shop.brands', 'shop.notes', 'shop.vendors'];
  const copy = client.follow({ tables, copy: true, endWhenCaughtUp: true });
  const events: ChangeEvent[] = [];
  while (events.at(-1)?.source.table !== 'notes') events.push(...(await copy.next()).value.events);

  await runAsApp(cluster, [
    'ALTER TABLE shop.brands ADD label INT',
    'INSERT INTO shop.brands VALUES (2, 7)',
    'INSERT INTO shop.vendors VALUES (2)',
  ]);
  for await (const batch of copy) events.push(...batch.events);

  const rows = events.filter(({ after, source }) => after && source.table !== 'notes');
  expect(rows.map(({ op, source, after }) => [op, source.table, after])).toEqual([
    ['r', 'brands', { id: 1 }],
    ['r', 'vendors', { id: 1 }],
    ['c', 'brands', { id: 2, label: 7 }],
    ['c', 'vendors', { id: 2 }],
  ]);
});

test('a copy reads a replica, and the primary only while no replica is in service', async () => {
  const { node: primary, ports } = await cluster.leader();
  const admin = ['--admin', `${ports.admin}`];
  const replicas = cluster.nodes.map(({ id }) => id).filter((id) => id !== primary);
  const readersOfCopies = async (): Promise<readonly string[]> => {
    await eventually(async () => (await copyReaders()).length === 0 || null, 'no copy is open');
    using client = new GrpcClient(cluster.directory, grpcPortOf(primary));
    await client.follow({ tables: ['shop.notes'], copy: true }).next();
    using command = RunningProgram.changes(['shop.notes', '--copy', ...admin]);
    await once(command.output, 'line');
    command.output.pause();
    return await copyReaders();
  };
  await untilVerified(cluster);
  expect(await readersOfCopies()).toEqual([expect.toBeOneOf(replicas), expect.toBeOneOf(replicas)]);

  for (const id of replicas) await mustSucceed(['drain', id, ...admin]);
  const readers = await readersOfCopies();
  for (const id of replicas) await mustSucceed(['undrain', id, ...admin]);
  expect(readers).toEqual([primary, primary]);
});

test('a copy that nobody reads gives way to a schema change', async () => {
  using client = new GrpcClient(cluster.directory, grpcPortOf('n1'));
  const copy = client.follow({ tables: ['shop.notes'], copy: true, endWhenCaughtUp: true });
  await copy.next();
  await runAsApp(cluster, ['TRUNCATE shop.notes']);
  await untilVerified(cluster);
  await expect(Array.fromAsync(copy)).rejects.toThrow(/COPY_FAILED.* needs the table shop.notes/);
});

test('grpcurl finds the services by reflection, and a node is healthy unless it is drained', async ({
  skip,
}) => {
  skip(spawnSync('grpcurl', ['-version']).error !== undefined, 'grpcurl is not installed');
  const password = readFileSync(path('binlog.password'), 'utf8').trim();
  const header = `authorization: ${basicAuthorization('binlog', password)}`;
  const grpcurl = async (name: string, body = {}): Promise<string> => {
    const options = ['-cacert', path('ca.pem'), '-H', header, '-d', JSON.stringify(body)];
    const address = `localhost:${grpcPortOf('n1')}`;
    return (await promisify(execFile)('grpcurl', [...options, address, name])).stdout;
  };
  expect(await grpcurl('list')).toMatch(/binraft.v1.Changes\nbinraft.v1.Cluster\ngrpc.health/);
  expect(await grpcurl('grpc.health.v1.Health/Check')).toContain('"SERVING"');
  const { state } = JSON.parse(await grpcurl('binraft.v1.Cluster/GetStatus'));
  expect(state.primary).toBe((await cluster.leader()).node);
  const request = { tables: ['shop.products'], copy: true, end_when_caught_up: true };
  expect(await grpcurl('binraft.v1.Changes/Follow', request)).toContain('9.90');
  for (const [command, health] of Object.entries({ drain: 'NOT_SERVING', undrain: 'SERVING' })) {
    await mustSucceed([command, 'n1', '--admin', String(cluster.node('n1').adminPort)]);
    expect(await grpcurl('grpc.health.v1.Health/Check')).toContain(`"${health}"`);
  }
});

test('the Python example misses no order while it is stopped', async ({ skip }) => {
  const python = process.env['BINRAFT_TEST_PYTHON'] ?? 'python3';
  const hasGrpc = spawnSync(python, ['-c', 'import grpc, grpc_tools']).status === 0;
  skip(!hasGrpc, 'Python with grpcio and grpcio-tools is not installed');
  const start = (id: string): RunningProgram =>
    new RunningProgram(
      [python, example('receipts.py'), cluster.directory, `localhost:${grpcPortOf(id)}`],
      cluster.directory,
    );
  using first = start('n1');
  await first.until(() => existsSync(path('receipts.cursor')), 'it has a cursor');
  await first.stop();
  await runAsApp(cluster, ["INSERT IGNORE INTO shop.orders VALUES ('late', '')"]);
  using second = start('n2');
  await second.until(() => second.lines.length > 0, 'it sends a receipt');
  expect(second.lines).toEqual([expect.stringMatching(/^receipt for order late \(.*:\d+\/0\)$/)]);
});

function path(name: string): string {
  return join(cluster.directory, name);
}

/** The node of each session that has a copy of shop.notes open. */
async function copyReaders(): Promise<readonly string[]> {
  const sql = `SELECT DISTINCT THREAD_ID FROM performance_schema.metadata_locks
    JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
    WHERE OBJECT_NAME = 'notes' AND PROCESSLIST_USER = 'administrator'`;
  const answers = (await queryEach(cluster, sql)) as readonly unknown[][];
  return cluster.nodes.flatMap(({ id }, at) => (answers[at] ?? []).map(() => id));
}

function idsOf(events: readonly ChangeEvent[]): readonly unknown[] {
  return events.map(({ after }) => after?.['id']).sort();
}

async function rowsOf(table: string): Promise<readonly string[]> {
  await using session = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  const [rows] = await session.query<RowDataPacket[]>(`SELECT * FROM ${table}`);
  return rows.map(rowText).sort();
}

/** The gRPC status and binraft's code with which a call fails. */
function refusalOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch(({ code, details }) => [code, String(details).split(':')[0]]);
}

async function firstOf(
  watch: AsyncIterable<Topology>,
  isWanted: (topology: Topology) => boolean,
): Promise<Topology> {
  for await (const topology of watch) if (isWanted(topology)) return topology;
  throw new Error('the watch ended');
}

async function* serverSentEvents(adminPort: number): AsyncGenerator<Topology> {
  const response = await fetch(`http://127.0.0.1:${adminPort}/watch`);
  expect(response.headers.get('content-type')).toBe('text/event-stream');
  expect(response.headers.get('x-accel-buffering')).toBe('no');
  let unread = '';
  for await (const chunk of response.body ?? []) {
    const events = (unread + Buffer.from(chunk)).split('\n\n');
    unread = events.pop() ?? '';
    for (const event of events) if (event.startsWith('data: ')) yield JSON.parse(event.slice(6));
  }
}
