import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { countedBetween } from '../../base/histogram-snapshot.ts';
import {
  type ClusterLatency,
  commitStages,
  type LatencyReport,
} from '../../node/cluster/status/latency-report.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { youngGenerationFlags } from '../../node/heap-growth.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { kill, processesNaming } from '../support/processes.ts';
import { runCommand, whileRunning } from '../support/run-command.ts';
import { verify } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';

// One node of a real deployment: how it is stopped, and what it refuses.

const timedInserts = 200;
const timedSessions = 20;
let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('node'), isPatient: true });
  await using session = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await session.query('CREATE DATABASE stops');
  await session.query(
    'CREATE TABLE stops.writes (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))',
  );
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('latency shows where the time of commits went: a sample per commit and stage', async () => {
  const leader = await cluster.leader();
  const begunMs = performance.now();
  const before = await latencyOf(leader.ports.admin);
  await using session = await connectApp(cluster, leader.ports.readWrite);
  await session.query('CREATE TABLE stops.timed (id INT PRIMARY KEY)');
  for (let id = 1; id <= timedInserts; id += 1)
    await session.query(`INSERT INTO stops.timed VALUES (${id})`);
  const after = await latencyOf(leader.ports.admin, before, timedInserts + 1);
  const elapsedUs = (performance.now() - begunMs) * 1000;

  for (const stage of commitStages) {
    const { count, sumUs } = countedBetween(before.stages[stage], after.stages[stage]);
    // CREATE TABLE adds one commit, and the server's own work may add a few.
    expect(count, stage).toBeGreaterThanOrEqual(timedInserts + 1);
    expect(count, stage).toBeLessThanOrEqual(timedInserts + 10);
    expect(sumUs, stage).toBeGreaterThan(0);
    // The commits ran one at a time. Only the leader's own write may outlast its commit.
    if (stage !== 'propose-to-durable') expect(sumUs, stage).toBeLessThan(elapsedUs);
  }

  // Concurrent commits share groups and acks, but each still gets its own samples.
  await Promise.all(Array.from({ length: timedSessions }, (_, at) => insertBatch(leader, at)));
  const shared = await latencyOf(leader.ports.admin, after);
  for (const stage of commitStages) {
    const { count } = countedBetween(after.stages[stage], shared.stages[stage]);
    expect(count, stage).toBeGreaterThanOrEqual(timedInserts);
    expect(count, stage).toBeLessThanOrEqual(timedInserts + 10);
  }

  const admin = `127.0.0.1:${leader.ports.admin}`;
  const json = await runCommand(['latency', '--seconds', '0', '--json', '--admin', admin]);
  const { nodes } = JSON.parse(json.output) as ClusterLatency;
  const followerWrites: number[] = [];
  for (const member of nodes) {
    expect(member).toMatchObject({
      kind: 'reached',
      report: { logWrite: { sumUs: expect.any(Number) } },
    });
    const count = member.kind === 'reached' ? member.report.logWrite.count : 0;
    if (member.id === leader.node) expect(count).toBeGreaterThan(timedInserts / 4);
    else followerWrites.push(count);
  }
  // Each lone commit waited for a write of one follower. The other gets its entries once per tick.
  expect(Math.min(...followerWrites)).toBeGreaterThan(0);
  expect(followerWrites.reduce((sum, count) => sum + count)).toBeGreaterThan(timedInserts);
  const table = await runCommand(['latency', '--seconds', '0', '--admin', admin]);
  expect(table.output).toMatch(
    new RegExp(`commits on ${leader.node} .*ack → client +\\d{3}.*█`, 's'),
  );
  expect(table.output).toMatch(/n1 .*n2 .*n3 /s);
  expect(table.output).not.toContain('\u001b');
  const idle = await runCommand(['latency', '--seconds', '1', '--admin', admin]);
  expect(idle).toMatchObject({
    status: 0,
    output: expect.stringContaining('no commit got through in 1 s'),
  });

  const metrics = await (await fetch(`http://${admin}/metrics`)).text();
  expect(metrics).toMatch(/binraft_commit_stage_seconds_count\{stage="ack-to-client"\} \d{3}/);
  expect(metrics).toMatch(/binraft_log_write_seconds_count \d{2}/);
});

test('a leader that is asked to stop under load hands over first, and nothing is lost (N4)', async () => {
  await using workload = new Workload({
    ports: cluster.nodes.map((node) => node.readWritePort),
    user: 'app',
    password: cluster.appPassword,
    writers: 8,
    table: 'stops.writes',
  });
  await workload.progress(200);
  const before = await cluster.leader();

  kill(before.pid, 'SIGTERM');
  const after = await eventually(async () => {
    const leader = await cluster.leader();
    return leader.node === before.node ? null : leader;
  }, 'another node leads');
  await workload.progress(200);
  await eventually(
    async () => ((await cluster.nodeStatus(before.node)).pid === before.pid ? null : true),
    'the node is started again as a new process',
  );
  await workload.progress(200);
  const history = await workload.stop();

  expect(after.raft.term).toBeGreaterThan(before.raft.term);
  expect(cluster.logOf(before.node)).toContainEqual(
    expect.objectContaining({ event: 'transfer-before-stop', outcome: 'handed-over' }),
  );
  const verdict = await verify(cluster, 'stops.writes', [history]);
  expect(verdict.violations).toEqual([]);
});

test("up limits the young generation on each node's command line, the only place where V8 reads it", async () => {
  for (const { id } of cluster.nodes) {
    const { pid } = await cluster.nodeStatus(id);
    for (const flag of youngGenerationFlags) expect(processesNaming(flag)).toContain(pid);
  }
});

test('a second process of the same node is refused, and the first goes on', async () => {
  const config = join(cluster.directory, 'n1', 'node.yaml');
  const ended = await runCommand(['node', '--config', config]);

  expect(ended.status).toBeOneOf([11, 13]);
  expect(ended.output).toMatch(/PORT_TAKEN|DATA_IN_USE/);
  expect(ended.output).not.toMatch(/\n {4}at /);
  await cluster.settled();
});

test('a data directory that cannot be created gives a specific error', async () => {
  const ended = await runCommand([
    'up',
    '--data-dir',
    '/proc/binraft',
    '--base-port',
    String(basePortOf('node') + 20),
  ]);

  expect(ended).toMatchObject({ status: 14 });
  expect(ended.output).toContain('DATA_NOT_WRITABLE');
  expect(ended.output).toContain('/proc/binraft');
  expect(ended.output).not.toMatch(/\n {4}at /);
});

test('a file in place of the data directory gives a specific error', async () => {
  const ended = await runCommand([
    'up',
    '--data-dir',
    join(cluster.directory, 'app.password'),
    '--base-port',
    String(basePortOf('node') + 20),
  ]);

  expect(ended).toMatchObject({ status: 12 });
  expect(ended.output).toContain('app.password');
});

test('the data of one node can be read when the others are lost for good', async () => {
  await cluster.settled();
  const config = join(cluster.directory, 'n2', 'node.yaml');
  const port = basePortOf('node') + 10;
  const rescue = ['rescue', '--config', config, '--port', String(port)];
  await using before = await connectApp(cluster, cluster.node('n2').readOnlyPort);
  const [rows] = await before.query('SELECT COUNT(*) AS count FROM stops.writes');
  expect(await runCommand(rescue)).toMatchObject({
    status: 11,
    output: expect.stringContaining('PORT_TAKEN'),
  });

  await cluster.stop();
  const ended = await whileRunning(rescue, /Ctrl-C/, async (output) => {
    expect(output).toMatch(/MySQL of n2 has \d+ transactions/);
    await using alone = await connectApp(cluster, port);
    expect((await alone.query('SELECT COUNT(*) AS count FROM stops.writes'))[0]).toEqual(rows);
    await expect(alone.query('DELETE FROM stops.writes')).rejects.toThrow('read-only option');
  });

  expect(ended.status).toBe(0);
});

async function insertBatch({ ports }: NodeStatus, at: number): Promise<void> {
  await using session = await connectApp(cluster, ports.readWrite);
  for (let count = 1; count <= timedInserts / timedSessions; count += 1) {
    await session.query(`INSERT INTO stops.timed VALUES (${(at + 1) * 1000 + count})`);
  }
}

/**
 * Returns the latency report once the leader's own disk has all committed entries. With `since`, it
 * also waits until every later insert is counted, which happens just after its response.
 */
async function latencyOf(
  adminPort: number,
  since?: LatencyReport,
  commits = timedInserts,
): Promise<LatencyReport> {
  return await eventually(async () => {
    const response = await fetch(`http://127.0.0.1:${adminPort}/latency`);
    const report = (await response.json()) as LatencyReport;
    const { stages } = report;
    const received = stages['binlog-to-bridge'].count;
    const isSettled =
      stages['propose-to-durable'].count === received && stages['quorum-to-ack'].count === received;
    const answered = stages['ack-to-client'].count - (since?.stages['ack-to-client'].count ?? 0);
    return isSettled && (since === undefined || answered >= commits) ? report : null;
  }, 'every commit received is on disk and acked');
}
