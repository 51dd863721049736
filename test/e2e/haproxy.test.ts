import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { scalarOf } from '../integration/proxy-support.ts';
import { connectApp } from '../support/app-connection.ts';
import { startBalancer } from '../support/balancer.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { killAndAwait } from '../support/processes.ts';

const basePort = basePortOf('failover-ends') + 30;
const ports = { readWrite: basePort + 20, readOnly: basePort + 21 };
const stack = new AsyncDisposableStack();
let cluster: BinraftCluster;

/** A forwarded session would count at two nodes. `kept` is what the open sessions count. */
async function untilDirect(port: keyof typeof ports, kept = 0): Promise<void> {
  await eventually(async () => {
    await using sessions = new AsyncDisposableStack();
    for (let count = 0; count < 6; count += 1) sessions.use(await connectApp(cluster, ports[port]));
    const counts = (await cluster.settled()).map(({ proxy }) => proxy[`${port}Sessions`]);
    return counts.reduce((sum, count) => sum + count) === 6 + kept || null;
  }, `no new ${port} session is forwarded`);
}

async function serverOfNewSession(): Promise<unknown> {
  await using session = await connectApp(cluster, ports.readWrite);
  return await scalarOf(session, 'SELECT @@port');
}

describe.skipIf(spawnSync('haproxy', ['-v']).status !== 0)("the manual's HAProxy", () => {
  beforeAll(async () => {
    cluster = stack.use(await BinraftCluster.start({ basePort, isPatient: true }));
    const place = { directory: cluster.directory, port: ports.readWrite, isPatient: true };
    stack.use(startBalancer(place, cluster.nodes));
  });
  afterAll(() => stack.disposeAsync());

  test('sends new sessions straight to their server, and keeps open ones in a switchover', async () => {
    await untilDirect('readOnly');
    await untilDirect('readWrite');
    await using open = await connectApp(cluster, ports.readWrite);
    await open.query('SET @kept = 7');

    await cluster.transfer(null);

    await untilDirect('readWrite', 2);
    expect(await scalarOf(open, 'SELECT @kept')).toBe(7);
  });

  test.each(['MySQL', 'node'])(
    "lets a new session wait when the primary's %s dies",
    async (what) => {
      await untilDirect('readWrite');
      const { pid, mysql } = await cluster.leader();

      await killAndAwait(what === 'node' ? pid : mysql.pid);

      expect(await serverOfNewSession()).toBe((await cluster.leader()).ports.mysql);
    },
  );
});
