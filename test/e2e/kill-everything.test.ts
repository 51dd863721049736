import { expect, test } from 'vitest';
import { runAsApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { verify } from '../support/verify.ts';
import { Workload, type WriteHistory } from '../support/workload.ts';

// All processes of all nodes get SIGKILL under load, and the same command restarts the cluster.
// This happens twice, the second time during recovery (N3). No acknowledged write may be lost.

test('after kill -9 of every process at once the next start has everything acknowledged (G3)', async () => {
  await using cluster = await BinraftCluster.start({ basePort: basePortOf('kill-everything') });
  await runAsApp(cluster, [
    'CREATE DATABASE IF NOT EXISTS power',
    'CREATE TABLE IF NOT EXISTS power.cuts (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))',
  ]);
  const histories: WriteHistory[] = [];
  for (let cut = 0; cut < 2; cut += 1) {
    await using workload = new Workload({
      ports: cluster.nodes.map((node) => node.readWritePort),
      user: 'app',
      password: cluster.appPassword,
      writers: 8,
      table: 'power.cuts',
      idPrefix: `${cut}-`,
    });
    await workload.progress(300);

    await cluster.killEverything();

    histories.push(await workload.stop());
    await cluster.up();
  }

  const verdict = await verify(cluster, 'power.cuts', histories);

  expect(verdict.violations).toEqual([]);
  expect(verdict.acked).toBeGreaterThanOrEqual(600);
});
