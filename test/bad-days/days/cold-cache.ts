import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../../base/assert.ts';
import { fetchCluster } from '../../../cli/client/admin-client.ts';
import { summarize } from '../../../node/cluster/status/cluster-summary.ts';
import { eventually, until } from '../../support/eventually.ts';
import { cachedMebibytes, HotTable } from '../../support/hot-table.ts';
import { kill, killAndAwait } from '../../support/processes.ts';
import { QueuedDisk } from '../../support/queued-disk.ts';
import type { Day } from '../day.ts';
import { recoveryMsMax, Scene } from '../scene.ts';
import { failureOf, numberOf, runAll } from '../sql.ts';
import type { Cluster } from '../systems/cluster.ts';
import type { Host } from '../systems/system.ts';
import { seconds } from '../verdict.ts';
import { inParallel, pidOf, processesOf, successorOf } from './common.ts';

// A server that must fill its cache under load, from a disk whose queue the reads fill.

const hotMebibytes = 240;
const poolMebibytes = 384;
const iops = 500;
const readers = 100;
const restMs = 1000;
const table = new HotTable('day.items', hotMebibytes);

export const coldCacheDay: Day = {
  name: 'cold-cache',
  story: `The primary crashes as ${readers} sessions begin to read ${hotMebibytes} MiB that only it has cached, on disks of ${iops} IOPS. Its successor must stay, and its busy disk must not count as slow`,
  setup: {
    hasQueuedDisks: true,
    settings: {
      mysql: { bufferPoolMiB: poolMebibytes, options: { innodb_flush_method: 'O_DIRECT' } },
    },
    plainOptions: [`--innodb-buffer-pool-size=${poolMebibytes}M`, '--innodb-flush-method=O_DIRECT'],
  },
  isHeavy: true,
  async prepare(scene) {
    await table.create(await scene.connect('app'));
    // The crash recovery would otherwise bring the new pages back into the cache.
    await runAll(await scene.root(), ['FLUSH TABLES day.items FOR EXPORT', 'UNLOCK TABLES']);
    for (const host of scene.hosts.slice(1)) await restartWithEmptyCache(scene, host);
  },
  async trouble(scene) {
    const { cluster, primary } = scene;
    for (const { volume } of scene.hosts) {
      assert(volume instanceof QueuedDisk, 'the disk has a queue');
      await volume.limit(iops);
      scene.defer(() => volume.limit(null));
    }
    const crashedMs = performance.now();
    await Promise.all(processesOf(primary).map(killAndAwait));
    const successor = cluster && (await successorOf(primary, cluster, recoveryMsMax));
    const host = scene.hosts.find(({ id }) => id === successor?.id) ?? primary;
    void inParallel(readers, (index) => keepReading(scene, host, index));
    const root = await eventually(() => scene.root(host), `${host.id} runs`, recoveryMsMax);
    const coldMebibytes = await cachedMebibytes(root);
    assert(coldMebibytes < hotMebibytes / 2, `${host.id} begins with a cold cache`);
    while ((await cachedMebibytes(root)) < hotMebibytes) {
      if (cluster !== null) await requireUnblamed(cluster, host);
      await delay(1000);
    }
    const filledMs = performance.now() - crashedMs;
    return `${host.id} began with ${Math.round(coldMebibytes)} MiB, and was warm ${seconds(filledMs)} after the crash`;
  },
};

async function restartWithEmptyCache(scene: Scene, host: Host): Promise<void> {
  const root = await scene.root(host);
  const isLoaded = async (): Promise<true | null> =>
    (await numberOf(root, 'SELECT COUNT(*) FROM day.items')) === table.rows || null;
  await eventually(isLoaded, `${host.id} has the table`, recoveryMsMax);
  await root.query('SET GLOBAL innodb_buffer_pool_dump_at_shutdown = OFF');
  const pid = pidOf(host);
  kill(pid, 'SIGTERM');
  await until(() => host.servicePid() !== pid, `${host.id} has stopped`);
  await (await Scene.open(scene.system)).disposeAsync();
}

async function keepReading(scene: Scene, host: Host, index: number): Promise<void> {
  const read = async (): Promise<void> => {
    const session = await scene.connect('app', { host });
    while (!scene.disposed) await Promise.all([table.read(session, 'text'), delay(restMs)]);
  };
  await delay((index * restMs) / readers);
  while (!scene.disposed) await Promise.all([failureOf(read()), delay(restMs)]);
}

async function requireUnblamed(cluster: Cluster, { id }: Host): Promise<void> {
  const { host, adminPort: port } = cluster.node(id);
  const { primary, problems } = summarize(await fetchCluster({ host, port }), Date.now());
  const blame = problems.find(({ code }) => code === 'slow-disk');
  assert(blame === undefined, `no disk is blamed, but ${blame?.nodes}: ${blame?.text}`);
  assert(primary === id, `${id} stays the primary`);
}
