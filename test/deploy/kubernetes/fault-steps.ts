import assert from 'node:assert/strict';
import { globSync, writeFileSync } from 'node:fs';
import { dataPath } from '../../../node/directory/layout.ts';
import { eventually } from '../../support/eventually.ts';
import { run } from '../box.ts';
import { fieldOf, kubectl } from './kubectl.ts';
import type { Site, Step } from './step.ts';

/** The faults, which run under load. None of them is followed by a repair. */
export const faultSteps: Readonly<Record<string, Step>> = {
  'delete-primary': deletePrimary,
  'delete-all-pods': async ({ db }) => {
    await kubectl('delete', 'pods', db.selector);
  },
  'lose-volume': async ({ db }) => {
    await loseVolumes([await db.healthy()]);
  },
  'damage-log': damageLog,
  'stop-dns': stopDns,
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

/** Damaged entries are fetched from the other nodes. Worse damage makes the node rebuild itself. */
async function damageLog({ db }: Site): Promise<void> {
  const repaired = await db.healthy();
  await overwriteAndKill(repaired, (data) => globSync(`${dataPath(data, 'log')}/segments/*`));
  await logged(repaired, 'log-entries-repaired');

  const rebuilt = await db.healthy();
  await overwriteAndKill(rebuilt, (data) => [dataPath(data, 'logDurableMark')]);
  await logged(rebuilt, 'log-damaged');
}

/** Overwrites the beginning of the files that `filesIn` names in the pod's data directory. */
async function overwriteAndKill(pod: string, filesIn: (data: string) => string[]): Promise<void> {
  const volume = await fieldOf('.spec.volumeName', `pvc/data-${pod}`);
  const directory = await fieldOf('.spec.local.path', `pv/${volume}`);
  await signal(pod, 'SIGSTOP');
  const paths = filesIn(`${directory}/data`);
  assert(paths.length > 0);
  for (const path of paths) writeFileSync(path, Buffer.alloc(16_384, 0xa5), { flag: 'r+' });
  await signal(pod, 'SIGKILL');
}

async function logged(pod: string, event: string): Promise<void> {
  const isLogged = async (): Promise<true | null> =>
    (await kubectl('logs', pod)).includes(`"event":"${event}"`) || null;
  await eventually(isLogged, `${pod} logs ${event}`);
}

/** Sends a signal to all processes of a node's container. */
async function signal(pod: string, name: NodeJS.Signals): Promise<void> {
  await (await signallerOf(pod))(name);
}

/** The result needs no API server. */
export async function signallerOf(pod: string): Promise<(name: NodeJS.Signals) => Promise<string>> {
  const url = await fieldOf('.status.containerStatuses[0].containerID', 'pod', pod);
  const id = url.replace('containerd://', '');
  return (name) =>
    run(['ctr', '--namespace=k8s.io', 'tasks', 'kill', '--all', `--signal=${name}`, id]);
}

/** New sessions, which the Service gives to any node, and a switchover work without DNS. */
async function stopDns({ db, dns }: Site): Promise<void> {
  // A server that does not answer is worse than a closed port, because each lookup waits for it.
  dns.kill('SIGSTOP');
  await db.problem('dns');
  await db.exec('binraft', 'transfer');
  for (let session = 0; session < 12; session++) await db.query('SELECT * FROM shop.steps');
  dns.kill('SIGCONT');
}
