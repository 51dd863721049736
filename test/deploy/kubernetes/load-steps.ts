import assert from 'node:assert/strict';
import { globSync, writeFileSync } from 'node:fs';
import { eventually } from '../../support/eventually.ts';
import { boxHostname, run } from '../box.ts';
import { fieldOf, kubectl } from './kubectl.ts';
import type { Release } from './release.ts';
import type { Site, Step } from './step.ts';

/** The faults and changes that run under load. None of them is followed by a repair. */
export const loadSteps: Readonly<Record<string, Step>> = {
  'delete-primary': deletePrimary,
  'delete-all-pods': async ({ db }) => {
    await kubectl('delete', 'pods', db.selector);
  },
  'lose-volume': async ({ db }) => {
    await loseVolumes([await db.healthy()]);
  },
  'damage-log': damageLog,
  'stop-dns': stopDns,
  'roll-out': rollOut,
  'wrong-setting': wrongSetting,
  scale: scaleUpAndDown,
  // The two nodes come back with the volumes that they had when they were removed.
  'scale-again': scaleUpAndDown,
};

/** A long statement in the primary must not make its pod use up the grace period. */
async function deletePrimary({ db }: Site): Promise<void> {
  const primary = await db.healthy();
  const sql = 'INSERT INTO shop.steps SELECT SLEEP(3600)';
  const blocker = assert.rejects(db.query(sql));
  const isRunning = async (): Promise<unknown> =>
    (await db.query('SHOW PROCESSLIST')).find((row) => row['Info'] === sql) ?? null;
  await eventually(isRunning, 'the long statement runs');
  await kubectl('delete', 'pod', primary, '--timeout=3m');
  await blocker;
}

/** The nodes are killed, so that they cannot hand over or give up their votes. */
export async function loseVolumes(pods: readonly string[]): Promise<void> {
  const claims = pods.map((pod) => `pvc/data-${pod}`);
  const volumes = (): Promise<string[]> =>
    Promise.all(claims.map((claim) => fieldOf('.spec.volumeName', claim)));
  const lost = await volumes();
  await kubectl('delete', ...claims, '--wait=false');
  for (const pod of pods) await signal(pod, 'SIGSTOP');
  await kubectl('delete', 'pods', ...pods, '--grace-period=1');
  await eventually(
    async () => (await volumes()).every((name) => name !== '' && !lost.includes(name)) || null,
    'the pods have new volumes',
  );
}

async function damageLog({ db }: Site): Promise<void> {
  const pod = await db.healthy();
  const volume = await fieldOf('.spec.volumeName', `pvc/data-${pod}`);
  const directory = await fieldOf('.spec.local.path', `pv/${volume}`);
  await signal(pod, 'SIGSTOP');
  const segments = globSync(`${directory}/data/log/segments/*`);
  assert(segments.length > 0);
  for (const path of segments) writeFileSync(path, Buffer.alloc(16_384, 0xa5), { flag: 'r+' });
  await signal(pod, 'SIGKILL');
  await eventually(async () => /damaged/.exec(await kubectl('logs', pod)), 'the damage is found');
}

/** Sends a signal to all processes of a node's container. */
async function signal(pod: string, name: NodeJS.Signals): Promise<void> {
  const url = await fieldOf('.status.containerStatuses[0].containerID', 'pod', pod);
  const id = url.replace('containerd://', '');
  await run(['ctr', '--namespace=k8s.io', 'tasks', 'kill', '--all', `--signal=${name}`, id]);
}

/** New sessions, which the Service gives to any node, and a switchover work without DNS. */
async function stopDns({ db, dns }: Site): Promise<void> {
  // A server that does not answer is worse than a closed port, because each lookup waits for it.
  dns.kill('SIGSTOP');
  await db.problem('dns');
  await kubectl('exec', `${db.name}-0`, '--', 'binraft', 'transfer');
  for (let session = 0; session < 12; session++) await db.query('SELECT * FROM shop.steps');
  dns.kill('SIGCONT');
}

async function rollOut({ db }: Site): Promise<void> {
  await db.upgrade('--set=config.mysql.options.long_query_time=7', '--wait');
  await kubectl('rollout', 'status', `statefulset/${db.name}`);
  assert.deepEqual(await db.query('SELECT @@long_query_time AS seconds'), [{ seconds: 7 }]);
}

/** The rollout stops at its first pod, whose log names the field, and a rollback ends it. */
async function wrongSetting({ db }: Site): Promise<void> {
  await db.upgrade('--set=config.proxy.sesionsMax=5');
  const refusal = async (): Promise<unknown> =>
    /CONFIG_INVALID[\s\S]*sesionsMax|sesionsMax[\s\S]*CONFIG_INVALID/.exec(
      await kubectl('logs', `${db.name}-2`),
    );
  await eventually(refusal, 'the last pod refuses the setting');
  await db.query('SELECT * FROM shop.steps');
  await db.helm('rollback', '--wait');
}

async function scaleUpAndDown({ db }: Site): Promise<void> {
  await db.withoutRestart(async () => {
    await db.upgrade('--set=replicas=5', '--wait');
    await db.healthy(5);
    // The hardest case: the primary is one of the nodes that leave.
    await kubectl('exec', `${db.name}-0`, '--', 'binraft', 'transfer', `${db.name}-4`);
    await db.upgrade('--set=replicas=3', '--wait');
    await db.healthy(3);
  });
  await evictOne(db);
}

/** The disruption budget allows one eviction at a time, and the other two nodes keep serving. */
async function evictOne(db: Release): Promise<void> {
  const evict = (name: string): Promise<string> =>
    run(
      [
        'kubectl',
        'create',
        `--raw=/api/v1/namespaces/default/pods/${name}/eviction`,
        '--filename=-',
      ],
      JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }),
    );
  const uid = (): Promise<string> => fieldOf('.metadata.uid', 'pod', `${db.name}-2`);
  const before = await uid();
  // The cordon keeps the evicted pod away, as the drain of a host does.
  await kubectl('cordon', boxHostname);
  await eventually(() => evict(`${db.name}-2`), 'the budget allows an eviction');
  await eventually(async () => (await uid()) !== before || null, 'the pod is gone');
  await assert.rejects(evict(`${db.name}-1`), /disruption budget/);
  await db.query('SELECT * FROM shop.steps');
  await kubectl('uncordon', boxHostname);
}
