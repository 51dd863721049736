import { assert } from '../../../base/assert.ts';
import { killAndAwait } from '../../support/processes.ts';
import { updateSharedRow } from '../clients.ts';
import type { Day } from '../day.ts';
import type { Scene } from '../scene.ts';
import { failureOf, runAll } from '../sql.ts';
import type { Cluster } from '../systems/cluster.ts';
import type { Host } from '../systems/system.ts';
import { type Allowance, seconds } from '../verdict.ts';
import { onCluster, pidOf } from './common.ts';

// Hosts that vanish for good, without closing their connections.

const ownClients: Allowance = {
  errors: 3,
  pauseMs: 5000,
  reason: 'the clients of that host wait for their timeout',
};

export const lostHostDays: readonly Day[] = [
  {
    name: 'replica-vanishes',
    story: "A replica's host vanishes for good, while one of its clients has locked the shared row",
    setup: {},
    allowances: [
      ownClients,
      {
        clients: ['rivals'],
        pauseMs: 6000,
        reason: 'the primary keeps their locks for 3 s, in case it returns',
      },
    ],
    trouble: onCluster((scene, cluster) => vanishWithLock(scene, cluster, scene.farReplica)),
  },
  {
    name: 'primary-vanishes',
    story:
      "The same with the primary's host. The plain server would never return, so it is only killed and started again",
    setup: {},
    allowances: [ownClients],
    async trouble(scene) {
      if (scene.cluster !== null) return await vanishWithLock(scene, scene.cluster, scene.primary);
      await killAndAwait(pidOf(scene.primary));
      return 'the server was killed';
    },
  },
];

async function vanishWithLock(scene: Scene, cluster: Cluster, host: Host): Promise<string> {
  const holder = await scene.connect('app', { host });
  await runAll(holder, ['BEGIN', updateSharedRow]);
  // An answer that is under way turns TCP's keepalive off.
  let hasHeard = false;
  void failureOf(holder.query('DO SLEEP(2)')).then(() => {
    hasHeard = true;
  });
  const startMs = performance.now();
  await cluster.vanish(host.id);
  await (await scene.connect('app', { host: scene.nearReplica })).query(updateSharedRow);
  assert(!hasHeard, `${host.id} has closed no connection`);
  return `${host.id} vanished, and the row was free after ${seconds(performance.now() - startMs)}`;
}
