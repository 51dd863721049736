import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { RowDataPacket } from 'mysql2/promise';
import { distributionOf } from '../../base/distribution.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { connectApp } from '../../test/support/app-connection.ts';
import type { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { fillTable } from '../../test/support/blob-table.ts';
import { eventually } from '../../test/support/eventually.ts';
import { writeHidden } from '../../test/support/hidden-write.ts';
import { killAndAwait, whilePaused } from '../../test/support/processes.ts';
import { connectRoot } from '../../test/support/root-connection.ts';
import { strikeLeader } from '../../test/support/strike-leader.ts';
import { untilVerified } from '../../test/support/verified-nodes.ts';
import { createWritesTable, Workload } from '../../test/support/workload.ts';
import { type DataSize, dataActions } from '../core/data-growth-plan.ts';
import type { Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import { startCluster } from '../systems/binraft.ts';
import { measureCosts } from './cost-meter.ts';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const table = 'growth.writes';
const smallTable = 'growth.t1';
/** The log is compacted at every size, so a new node and a backup need a copy of the data. */
const settings = 'snapshots: { everyLogMiB: 16, mebibytesPerSecond: 200 }';
const quietMs = 20_000;
const waitMsMax = 15 * 60_000;
const writesAround = 20;

/** Loads one cluster, and measures each routine action on it beside one light writer. */
export async function dataGrowthTurn(turn: Turn, size: DataSize): Promise<void> {
  turn.doing('start');
  await using cluster = await startCluster(turn, { nodes: 3, reads: 'read-index', settings });
  await unlessAborted(turn.signal, load(turn, cluster, size));
  const ports = cluster.nodes.map((node) => node.readWritePort);
  const login = { ports, user: 'app', password: cluster.appPassword };
  await using workload = new Workload({ ...login, writers: 1, table, restMs: 50 });
  const metered = {
    root: turn.directory,
    directories: cluster.nodes.map(({ directory }) => directory),
  };
  const measure = async (name: string, action: () => Promise<unknown>): Promise<void> => {
    turn.doing(name);
    await workload.progress(writesAround);
    const begunMs = performance.now();
    const metrics = await measureCosts(metered, async () => {
      await unlessAborted(turn.signal, action());
      await unlessAborted(turn.signal, untilHealthy(cluster));
      await workload.progress(writesAround);
    });
    const distribution = distributionOf([workload.history.writeGapMs(begunMs, performance.now())]);
    turn.record({ measure: name, x: 0, metrics, distribution });
  };
  await measure(dataActions.quiet, () => turn.clock.delay(quietMs, { signal: turn.signal }));
  await measure(dataActions.failover, () => failOver(cluster));
  await measure(dataActions.repair, () => repairSmallTable(cluster));
  const emptied = await someReplica(cluster);
  await whileEmptied(cluster, emptied, (start) => measure(dataActions.newNode, start));
  await measure(dataActions.backup, () =>
    command(cluster, 'backup', join(turn.directory, 'backup')),
  );
}

async function load(turn: Turn, cluster: BinraftCluster, size: DataSize): Promise<void> {
  await createWritesTable(cluster, table);
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  turn.doing(`creating ${size.tables} tables`);
  for (let number = 1; number <= size.tables; number += 1)
    await app.query(`CREATE TABLE growth.t${number} (id INT PRIMARY KEY, n INT)`);
  await app.query(`INSERT INTO ${smallTable} VALUES (1, 1), (2, 2)`);
  turn.doing(`loading ${size.mebibytes} MiB`);
  await fillTable(app, 'growth.big', size.mebibytes);
  await untilHealthy(cluster);
  await untilVerified(cluster);
  // What the load has left in memory would otherwise be written during the first action.
  for (const node of cluster.nodes) {
    await using root = await connectRoot(node);
    await root.query('FLUSH LOCAL TABLES growth.big FOR EXPORT');
  }
}

async function failOver(cluster: BinraftCluster): Promise<void> {
  const { raft } = await cluster.leader();
  await strikeLeader(cluster, 'both');
  await eventually(
    async () => (await cluster.leader()).raft.term > raft.term || null,
    'another primary serves',
  );
}

async function repairSmallTable(cluster: BinraftCluster): Promise<void> {
  const replica = await someReplica(cluster);
  const node = cluster.node(replica.node);
  await writeHidden(node, replica, [`UPDATE ${smallTable} SET n = 0 WHERE id = 1`]);
  // A check that finds a difference has the replica repaired, and ends with status 1.
  await command(cluster, 'check', smallTable).catch(() => undefined);
  const isRepaired = async (): Promise<true | null> => {
    await using root = await connectRoot(node);
    const [rows] = await root.query<RowDataPacket[]>(`SELECT 1 FROM ${smallTable} WHERE n = 1`);
    return rows.length === 1 || null;
  };
  await eventually(isRepaired, `${smallTable} is repaired`, waitMsMax);
}

/** Empties a node's directory while `binraft up` is paused. `start` lets the node start. */
async function whileEmptied(
  cluster: BinraftCluster,
  { node, pid, mysql }: NodeStatus,
  use: (start: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const up = Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  const { directory } = cluster.node(node);
  await whilePaused(up, async () => {
    for (const each of [pid, mysql.pid ?? pid]) await killAndAwait(each);
    for (const name of readdirSync(directory))
      if (!['node.yaml', 'node.log'].includes(name))
        rmSync(join(directory, name), { recursive: true, force: true });
    await use(async () => void process.kill(up, 'SIGCONT'));
  });
}

async function someReplica(cluster: BinraftCluster): Promise<NodeStatus> {
  const replica = (await untilHealthy(cluster)).find(({ mysql }) => mysql.role === 'replica');
  if (replica === undefined) throw new BenchError('BENCH_MISCONFIGURED', 'there is no replica');
  return replica;
}

/** Waits until every node votes, and its MySQL serves and has nearly all commits. */
function untilHealthy(cluster: BinraftCluster): Promise<readonly NodeStatus[]> {
  const ask = async (): Promise<readonly NodeStatus[] | null> => {
    const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.nodeStatus(id)));
    const primary = statuses.find(({ proxy }) => proxy.isGateOpen);
    const isWell = ({ mysql }: NodeStatus): boolean =>
      mysql.health === 'ok' &&
      mysql.rebuild === 'none' &&
      mysql.appliedIndex + writesAround > (primary?.raft.commitIndex ?? 0);
    const doAllVote = primary?.raft.membership.incoming.every(({ kind }) => kind === 'voter');
    return doAllVote === true && statuses.every(isWell) ? statuses : null;
  };
  return eventually(ask, 'all nodes are healthy', waitMsMax);
}

async function command(cluster: BinraftCluster, ...args: readonly string[]): Promise<void> {
  const admin = `127.0.0.1:${(await cluster.leader()).ports.admin}`;
  await promisify(execFile)(process.execPath, [main, ...args, '--admin', admin], {
    timeout: waitMsMax,
  });
}
