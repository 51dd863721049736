import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import { eventually } from '../../support/eventually.ts';
import { run } from '../box.ts';
import { signallerOf } from './fault-steps.ts';
import { fieldOf, kubectl } from './kubectl.ts';
import { verifyCertificate } from './lifecycle-steps.ts';
import { oldChart, oldTag } from './old-release.ts';
import { chart, Release } from './release.ts';
import { withoutApiServer, withoutKubelet } from './start-kubernetes.ts';
import type { Site, Step } from './step.ts';

/** The steps about the Service that selects the primary. They have clients of their own. */
export const primarySteps: Readonly<Record<string, Step>> = {
  'follow-switchovers': followSwitchovers,
  'follow-crash': followCrash,
  'stop-kubelet': stopKubelet,
  'stop-api-server': stopApiServer,
  'least-rights': leastRights,
  'reset-service': resetService,
  'from-old-chart': fromOldChart,
};

/** Opens a session, and returns the pod whose MySQL answers. It needs no API server. */
type Client = () => Promise<string>;

async function clientOf(db: Release, suffix: string): Promise<Client> {
  const [host, password] = await Promise.all([db.address(suffix), db.password('app')]);
  return async () => {
    const session = await createConnection({ host, user: 'app', password, connectTimeout: 30_000 });
    try {
      const [[row]] = await session.query<RowDataPacket[]>('SELECT @@hostname AS pod');
      return row?.['pod'];
    } finally {
      session.destroy();
    }
  };
}

/** Waits until this pod is the only ready endpoint of the Service. */
async function leadsTo(db: Release, pod: string): Promise<void> {
  const path = '.items[*].endpoints[?(@.conditions.ready==true)].targetRef.name';
  const selector = `--selector=kubernetes.io/service-name=${db.name}-primary`;
  await eventually(async () => {
    const found = await fieldOf(path, 'endpointslices', selector);
    if (found === pod) return true;
    throw new Error(`it leads to ${found}`);
  }, `the Service leads to ${pod}`);
}

/** The Service leads to the primary, and kube-proxy knows that. */
async function settled(db: Release): Promise<string> {
  const primary = await db.healthy();
  await leadsTo(db, primary);
  await eventually(await clientOf(db, '-primary'), 'the Service answers');
  return primary;
}

/** No new session fails, although the old primary has no lasting session that delays its stop. */
async function followSwitchovers({ db }: Site): Promise<void> {
  await settled(db);
  const client = await clientOf(db, '-primary');
  const failures: string[] = [];
  let isDone = false;
  const connecting = (async () => {
    for (; !isDone; await delay(100)) await client().catch((error) => failures.push(error.code));
  })();
  try {
    await db.exec('binraft', 'transfer');
    const drained = await settled(db);
    await db.exec('binraft', 'drain', drained, '--warm-seconds=0');
    await db.exec('binraft', 'undrain', drained);
    await kubectl('delete', 'pod', await settled(db));
    await settled(db);
  } finally {
    isDone = true;
    await connecting;
  }
  assert.deepEqual(failures, []);
}

/** Prints how long a client that retries is without the primary, for both Services. */
async function followCrash({ db }: Site): Promise<void> {
  for (let round = 0; round < 3; round++) {
    const old = await settled(db);
    const clients = await Promise.all([clientOf(db, '-primary'), clientOf(db, '')]);
    await (await signallerOf(old))('SIGKILL');
    const killedMs = performance.now();
    const [ofPrimary, ofAll] = await Promise.all(
      clients.map(async (client) => {
        await eventually(client, 'a new primary answers', undefined, 20);
        return Math.round(performance.now() - killedMs);
      }),
    );
    process.stdout.write(`  db-primary answers after ${ofPrimary} ms, and db after ${ofAll} ms\n`);
  }
  await settled(db);
}

/** Kubernetes marks the pods of a silent kubelet as not ready, although they may still serve. */
async function stopKubelet({ db }: Site): Promise<void> {
  const primary = await settled(db);
  await withoutKubelet(async () => {
    const patch = JSON.stringify({ status: { conditions: [{ type: 'Ready', status: 'False' }] } });
    await kubectl('patch', 'pod', primary, '--subresource=status', `--patch=${patch}`);
    const path = '.items[*].endpoints[*].conditions.serving';
    const selector = `--selector=kubernetes.io/service-name=${db.name}-primary`;
    const isKnown = async () =>
      (await fieldOf(path, 'endpointslices', selector)) === 'false' || null;
    await eventually(isKnown, 'the endpoint is not serving');
    await leadsTo(db, primary);
    assert.equal(await (await clientOf(db, '-primary'))(), primary);
  });
}

/** The Service stays with the old primary: it fails while that is dead, and forwards afterwards. */
async function stopApiServer({ db }: Site): Promise<void> {
  const old = await settled(db);
  const [ofPrimary, ofAll] = await Promise.all([clientOf(db, '-primary'), clientOf(db, '')]);
  const signal = await signallerOf(old);
  await withoutApiServer(async () => {
    assert.equal(await ofPrimary(), old);
    await withoutKubelet(async () => {
      await signal('SIGKILL');
      assert.notEqual(await eventually(ofAll, 'the other Service leads to a new primary'), old);
      await assert.rejects(ofPrimary(), /ECONNREFUSED/);
    });
    assert.notEqual(await eventually(ofPrimary, 'the restarted node forwards'), old);
  });
  const startedMs = performance.now();
  assert.notEqual(await settled(db), old);
  process.stdout.write(`  settled ${Math.round(performance.now() - startedMs)} ms later\n`);
}

/** The token is good for one Service, and with the policy for the choice of its pod. */
async function leastRights({ db }: Site): Promise<void> {
  const token = atob(await fieldOf('.data.token', 'secret/db-primary-token'));
  const cluster = await kubectl('config', 'view', '--output=jsonpath={.clusters[0].cluster}');
  const { server, 'certificate-authority': authority } = JSON.parse(cluster);
  // `kubectl patch` would first read the object, which the Role does not allow.
  const patch = (name: string, change: object): Promise<string> =>
    run([
      ...[
        'curl',
        '--silent',
        '--cacert',
        authority,
        '--oauth2-bearer',
        token,
        '--request',
        'PATCH',
      ],
      ...[
        '--header',
        'content-type: application/merge-patch+json',
        '--data',
        JSON.stringify(change),
      ],
      `${server}/api/v1/namespaces/default/${name}?dryRun=All`,
    ]);
  const label = { metadata: { labels: { a: 'b' } } };
  for (const name of ['services/db', 'pods/db-0', 'secrets/db'])
    assert.match(await patch(name, label), /cannot patch/);
  await assert.rejects(kubectl('get', 'services', `--token=${token}`), /Forbidden/);

  await db.withoutRestart(() => db.upgrade('--set=primaryService.admissionPolicy=true'));
  const isRefused = async (change: object): Promise<true | null> =>
    /may only choose the pod/.test(await patch('services/db-primary', change)) || null;
  await eventually(() => isRefused(label), 'the policy holds');
  assert(await isRefused({ spec: { type: 'NodePort' } }));
  assert(await isRefused({ spec: { externalIPs: ['10.244.0.99'] } }));
  assert(await isRefused({ spec: { selector: { 'app.kubernetes.io/instance': 'other' } } }));
  await db.exec('binraft', 'transfer');
  await settled(db);
}

/** An apply of either kind leaves the selector alone, and the leader repairs other changes. */
async function resetService({ db }: Site): Promise<void> {
  const primary = await settled(db);
  const selector = (): Promise<string> => fieldOf('.spec.selector', 'service/db-primary');
  const before = await selector();
  const rendering = `helm template db ${chart} --show-only=templates/primary-service.yaml`;
  for (const how of ['--server-side', '']) {
    const apply = `kubectl apply ${how} --dry-run=server --output=json --filename=-`;
    const { items } = JSON.parse(await run(['sh', '-c', `${rendering} | ${apply}`]));
    const service = items.find(({ kind }: { kind: string }) => kind === 'Service');
    assert.deepEqual(service.spec.selector, JSON.parse(before));
  }
  await kubectl('patch', 'service/db-primary', '--patch={"spec": {"selector": null}}');
  await eventually(async () => (await selector()) === before || null, 'the selector is back');

  // Under the same account, a new Secret would get the same token.
  const token = (): Promise<string> => fieldOf('.data.token', 'secret/db-primary-token');
  const oldToken = await token();
  await kubectl('delete', 'service/db-primary', 'serviceaccount/db-primary');
  await db.problem('housekeeping');
  await db.withoutRestart(() => db.upgrade());
  await eventually(async () => (await selector()) === before || null, 'the token is back', 300_000);
  await leadsTo(db, primary);
  assert.notEqual(await token(), oldToken);
}

/** The Service follows a primary of the last release and one of this version. */
async function fromOldChart(): Promise<void> {
  const old = new Release('old');
  const lead = async (pod: string): Promise<void> => {
    if ((await old.healthy()) !== pod) await old.exec('binraft', 'transfer', pod);
  };
  const replaceFrom = async (partition: number): Promise<void> => {
    const patch = JSON.stringify({ spec: { updateStrategy: { rollingUpdate: { partition } } } });
    await kubectl('patch', 'statefulset/old', `--patch=${patch}`);
    await kubectl('rollout', 'status', 'statefulset/old');
  };
  await old.installFrom(oldChart, `--set=image.tag=${oldTag}`, '--wait', '--wait-for-jobs');
  await replaceFrom(2);
  await old.helm('upgrade', chart, '--reuse-values', '--set=image.tag=');
  await replaceFrom(2);
  for (const pod of ['old-0', 'old-2', 'old-1']) {
    await lead(pod);
    await leadsTo(old, pod);
  }
  await replaceFrom(0);
  await settled(old);
  await verifyCertificate(old, 'old-primary', 'data/ca.pem');
  await old.uninstall();
}
