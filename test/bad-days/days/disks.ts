import { appendFile, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../../base/assert.ts';
import { unlessAborted } from '../../../base/unless-aborted.ts';
import { runTool } from '../../faults/site/run-tool.ts';
import { Volume } from '../../support/volume.ts';
import type { Day } from '../day.ts';
import type { Route, Scene } from '../scene.ts';
import { failureOf } from '../sql.ts';
import type { Host } from '../systems/system.ts';
import { type Allowance, seconds } from '../verdict.ts';
import { failover, startBusyWriters } from './common.ts';

// Disks that freeze or fill up.

const mebibyte = 1024 ** 2;
/** A million rows of 2 KB. */
const crossJoin =
  "SELECT CONCAT(a.n, REPEAT('0123456789', 200), b.n) AS text FROM shop.numbers a, shop.numbers b";
const hugeTemporaryTable = `SELECT /*+ NO_MERGE(t) */ MAX(text) FROM (${crossJoin}) t`;
const hugeSort = `${crossJoin} ORDER BY text LIMIT 999999, 1`;
const outOfSpace = /full|space|temporary file/i;
/** A plain server whose binlog meets a full disk sleeps for a minute, which is not an excuse. */
const pauseMsMax = 15_000;
const refusedWrites: Allowance = {
  clients: ['writers', 'transactions', 'rivals'],
  errors: 300,
  reason: 'writes are refused on a full disk, where a plain server lets them wait',
};

export const diskDays: readonly Day[] = [
  {
    name: 'one-disk-freezes',
    story: "The primary's disk freezes for 4 s",
    trouble: ({ primary }) => freeze(primary, 4),
  },
  {
    name: 'all-disks-freeze',
    story: 'All disks freeze for 8 s',
    trouble: async ({ hosts }) =>
      (await Promise.all(hosts.map((host) => freeze(host, 8)))).join('; '),
  },
  {
    name: 'huge-join',
    story:
      'With 120 MiB free and 16 more writers, the temporary table of a join outgrows the disk three times',
    pauseMsMax,
    trouble: (scene) => outgrowDisk(scene, hugeTemporaryTable, [{}]),
  },
  {
    name: 'huge-join-on-replicas',
    story: 'The same on the read-only ports of both replicas',
    pauseMsMax,
    trouble: (scene) =>
      outgrowDisk(
        scene,
        hugeTemporaryTable,
        scene.replicas.map((host) => ({ host, port: 'readOnly' })),
      ),
  },
  {
    name: 'huge-sort',
    story: 'The same with the files of a sort, on the read-write port',
    pauseMsMax,
    trouble: (scene) => outgrowDisk(scene, hugeSort, [{}]),
  },
  {
    name: 'disk-briefly-full',
    story: "Another program fills the primary's disk for 2 s, beside 16 more writers",
    pauseMsMax,
    allowances: [refusedWrites, failover].map((bounds) => ({
      ...bounds,
      reason: 'the primary refuses writes or is replaced, where a plain server lets them wait',
    })),
    async trouble(scene) {
      await startBusyWriters(scene, 100);
      await leaveFree(scene, scene.primary, 0);
      const file = join(scene.primary.mountPoint, 'other-program');
      scene.defer(() => rm(file, { force: true }));
      for (const end = AbortSignal.timeout(2000); !end.aborted; await delay(20))
        await growUntilFull(file);
      return 'the disk refused a write of one block';
    },
  },
  {
    name: 'all-disks-full',
    story:
      'A table grows until all disks are full. After 5 s the administrator drops it, and then adds space',
    allowances: [refusedWrites],
    pauseMsMax,
    async trouble(scene) {
      const app = await scene.connect('app');
      await app.query('CREATE TABLE day.files (id SERIAL PRIMARY KEY, body LONGBLOB)');
      await Promise.all(scene.hosts.map((host) => leaveFree(scene, host, 120)));
      const insert = 'INSERT INTO day.files (body) VALUES (REPEAT(RANDOM_BYTES(1024), 512))';
      let refusal: string | null = null;
      let rows = 0;
      for (; refusal === null; rows += 1) {
        assert(rows < 2000, 'the disks fill up');
        refusal = await failureWithin(3000, app.query(insert));
        await delay(20);
      }
      assert(outOfSpace.test(refusal) || refusal.includes('timeout'), refusal);
      for (const end = AbortSignal.timeout(5000); !end.aborted; await delay(20))
        await failureOf(unlessAborted(end, app.query(insert)));
      const free = Math.min(...(await Promise.all(scene.hosts.map(freeMiBOf))));
      const drop = scene.connect('administrator').then((dba) => dba.query('DROP TABLE day.files'));
      const failure = await failureWithin(10_000, drop);
      // A plain server cannot drop a table while its binlog waits for space.
      assert(failure === null || scene.cluster === null, `the table can be dropped: ${failure}`);
      return `row ${rows}, with ${free.toFixed(0)} MiB free: ${refusal}; DROP TABLE: ${failure ?? 'done'}`;
    },
  },
];

function failureWithin(ms: number, work: Promise<unknown>): Promise<string | null> {
  return failureOf(unlessAborted(AbortSignal.timeout(ms), work));
}

async function freeze({ id, volume, mountPoint }: Host, forSeconds: number): Promise<string> {
  assert(volume instanceof Volume, 'the volume can hang');
  const timeWrite = async (): Promise<number> => {
    await delay(forSeconds * 500);
    const startMs = performance.now();
    await runTool('touch', [mountPoint]);
    return performance.now() - startMs;
  };
  const [waitedMs] = await Promise.all([timeWrite(), volume.hang(forSeconds)]);
  assert(waitedMs > forSeconds * 250, `the disk of ${id} is frozen`);
  return `a write at half time waited for ${seconds(waitedMs)} on ${id}`;
}

async function freeMiBOf({ mountPoint }: Host): Promise<number> {
  const { bavail, frsize } = await statfs(mountPoint);
  return (bavail * frsize) / mebibyte;
}

/** Takes the rest of the space until the trouble ends. */
async function leaveFree(scene: Scene, host: Host, mebibytes: number): Promise<void> {
  const filler = join(host.mountPoint, 'filler');
  scene.defer(() => rm(filler, { force: true }));
  const length = Math.floor((await freeMiBOf(host)) - mebibytes);
  await runTool('fallocate', ['--length', `${length}MiB`, filler]);
}

/** A large write can fail while small ones still fit. */
async function growUntilFull(file: string): Promise<void> {
  for (const bytes of [mebibyte, 65_536, 4096]) {
    let refusal: string | null = null;
    while (refusal === null) refusal = await failureOf(appendFile(file, new Uint8Array(bytes)));
    assert(refusal.includes('ENOSPC'), `the disk is full: ${refusal}`);
  }
}

/** An account that may only read runs the query three times on each route. */
async function outgrowDisk(scene: Scene, query: string, routes: readonly Route[]): Promise<string> {
  await startBusyWriters(scene, 100);
  await Promise.all(scene.hosts.map((host) => leaveFree(scene, host, 120)));
  const failures = new Set<string>();
  const repeat = async (route: Route): Promise<void> => {
    for (let round = 0; round < 3; round += 1) {
      const analyst = await scene.reconnect('analyst', route);
      const failure = await failureOf(analyst.query(query));
      assert(failure !== null, 'the query does not fit on the disk');
      failures.add(failure);
      analyst.destroy();
      await delay(500);
    }
  };
  await Promise.all(routes.map(repeat));
  const evidence = [...failures].join('; ');
  assert(outOfSpace.test(evidence), `the query fails for lack of space: ${evidence}`);
  return evidence;
}
