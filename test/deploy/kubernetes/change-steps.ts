import assert from 'node:assert/strict';
import { eventually } from '../../support/eventually.ts';
import { boxHostname, run } from '../box.ts';
import { fieldOf, kubectl } from './kubectl.ts';
import type { Site, Step } from './step.ts';

/** The planned changes, which run under load. */
export const changeSteps: Readonly<Record<string, Step>> = {
  'roll-out': rollOut,
  'wrong-setting': wrongSetting,
  scale: scaleUpAndDown,
  // The two nodes come back with the volumes that they had when they were removed.
  'scale-again': scaleUpAndDown,
  evict: evictOne,
};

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
    await db.exec('binraft', 'transfer', `${db.name}-4`);
    await db.upgrade('--set=replicas=3', '--wait');
    await db.healthy(3);
  });
}

/** While one pod is away, the others serve, and a second eviction and an upgrade are refused. */
async function evictOne({ db }: Site): Promise<void> {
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
  const uid = (): Promise<string> => fieldOf('.metadata.uid', 'pod', `${db.name}-0`);
  const before = await uid();
  // The cordon keeps the evicted pod away, as the drain of a host does.
  await kubectl('cordon', boxHostname);
  await eventually(() => evict(`${db.name}-0`), 'the budget allows an eviction');
  await eventually(async () => (await uid()) !== before || null, 'the pod is gone');
  await assert.rejects(evict(`${db.name}-1`), /disruption budget/);
  await assert.rejects(db.upgrade(), /not ready: db-0/);
  await db.upgrade('--set=upgradeWhileDegraded=true', '--dry-run=server');
  await db.query('SELECT * FROM shop.steps');
  await kubectl('uncordon', boxHostname);
}
