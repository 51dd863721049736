import { distributionOf } from '../base/distribution.ts';
import { unlessAborted } from '../base/unless-aborted.ts';
import { reachedOf } from '../node/cluster/status/node-status.ts';
import type { BinraftCluster } from '../test/support/binraft-cluster.ts';
import { eventually } from '../test/support/eventually.ts';
import { allNodesBack, strikeLeader } from '../test/support/strike-leader.ts';
import { createWritesTable, Workload } from '../test/support/workload.ts';
import type { Turn } from './environment.ts';
import { BenchError } from './errors.ts';
import { IdleSessions } from './idle-sessions.ts';
import { startCluster } from './systems/binraft.ts';

export const switchoverMeasure = 'switchover';

export interface SwitchoverPlan {
  /** The numbers of idle sessions, which are measured in sequence on one cluster. */
  readonly idleSessions: readonly number[];
  readonly times: number;
}

const table = 'switchover.writes';
const writers = 4;
const writesAround = 50;

/** Records the longest pause of the writers, from each switchover until all sessions have moved. */
export async function switchoverTurn(turn: Turn, plan: SwitchoverPlan): Promise<void> {
  turn.doing('start');
  const settings = `proxy: { sessionsMax: ${Math.max(...plan.idleSessions) + writers} }`;
  await using cluster = await startCluster(turn, { nodes: 3, reads: 'read-index', settings });
  await unlessAborted(turn.signal, cluster.settled());
  await createWritesTable(cluster, table);
  const ports = cluster.nodes.map((node) => node.readWritePort);
  const login = { ports, user: 'app', password: cluster.appPassword };
  await using workload = new Workload({ ...login, writers, table });
  // The first switchovers are slow, and would flatter the ratio.
  for (const _ of cluster.nodes) await unlessAborted(turn.signal, pauseMs(cluster, workload));
  for (const count of plan.idleSessions) {
    await using idle = new IdleSessions({ ...login, count });
    await idle.allOpen(turn.signal);
    const gapsMs: number[] = [];
    for (let time = 1; time <= plan.times; time += 1) {
      turn.doing(`${count} idle sessions, switchover ${time} of ${plan.times}`);
      gapsMs.push(await unlessAborted(turn.signal, pauseMs(cluster, workload)));
    }
    if (idle.ended > 0)
      throw new BenchError('BENCH_LOAD_FAILED', `${idle.ended} idle sessions did not move`);
    turn.record({
      measure: switchoverMeasure,
      x: count,
      metrics: {},
      distribution: distributionOf(gapsMs),
    });
  }
}

async function pauseMs(cluster: BinraftCluster, workload: Workload): Promise<number> {
  await allNodesBack(cluster);
  const beganMs = performance.now();
  await workload.progress(writesAround);
  await strikeLeader(cluster, 'transfer');
  await eventually(
    async () =>
      reachedOf(await cluster.status()).every(({ proxy }) => proxy.moves?.moving === 0) || null,
    'all sessions have moved',
  );
  await workload.progress(writesAround);
  return workload.history.writeGapMs(beganMs, performance.now());
}
