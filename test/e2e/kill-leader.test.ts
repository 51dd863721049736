import { afterAll, beforeAll, expect, test } from 'vitest';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { OutcomeLoad } from '../support/outcome-load.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';
import { verify } from '../support/verify.ts';
import { createWritesTable, Workload } from '../support/workload.ts';

// Injects faults into the leader while eight writers run (N3, N5). No acknowledged write may be
// lost, no unsent or refused write may appear, and all nodes must end up equal.

let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('kill-leader') });
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test.for([
  ['sidecar', 2],
  ['mysqld', 2],
  ['both', 2],
  ['pause', 1],
] as const)(
  'no acknowledged write is lost when the leader suffers: %s (G2, G3, G4, G8)',
  async ([fault, rounds]) => {
    const table = `kills.${fault}`;
    await createWritesTable(cluster, table);
    await using workload = new Workload({
      ports: cluster.nodes.map((node) => node.readWritePort),
      user: 'app',
      password: cluster.appPassword,
      writers: 8,
      table,
    });

    for (let round = 0; round < rounds; round += 1) {
      // The test proves nothing without writes before and after each fault (C11).
      await workload.progress(200);
      await strikeLeader(cluster, fault);
      await workload.progress(200);
      await allNodesBack(cluster);
    }
    const verdict = await verify(cluster, table, [await workload.stop()]);

    expect(verdict.violations).toEqual([]);
    expect(verdict.acked).toBeGreaterThanOrEqual(400 * rounds);
  },
);

test('sessions get the correct outcome of their last command when the primary dies', async () => {
  await using load = await OutcomeLoad.start(cluster, 'outcomes');
  for (const fault of ['mysqld', 'both'] as const) {
    await load.progress(100);
    await strikeLeader(cluster, fault);
    await load.progress(20);
    await allNodesBack(cluster);
  }
  const report = await load.finish();

  expect(report.wrong).toEqual([]);
  expect(report.count('not kept') + report.count('committed')).toBeGreaterThan(0);
});
