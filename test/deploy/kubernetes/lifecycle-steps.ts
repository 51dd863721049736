import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { reachedOf } from '../../../node/cluster/status/node-status.ts';
import { codeBlock } from '../../support/code-block.ts';
import { eventually } from '../../support/eventually.ts';
import { boxAddress, run } from '../box.ts';
import { startMinio } from '../minio.ts';
import { loseVolumes } from './fault-steps.ts';
import { apply, fieldOf, kubectl } from './kubectl.ts';
import { chart, Release } from './release.ts';
import { createCertificate } from './start-kubernetes.ts';
import type { Site, Step } from './step.ts';

/** The steps that run without load, because they remove the Services or need no cluster. */
export const lifecycleSteps: Readonly<Record<string, Step>> = {
  clients,
  spread,
  'import-dump': importDump,
  'change-secret': changeSecret,
  'own-secrets': ownSecrets,
  'second-try': secondTry,
  'rendered-twice': renderedTwice,
  'lose-all-and-restore': loseAllAndRestore,
  reinstall,
};

/** `helm test` passes, the certificates hold the Services' names, and MySQL's log is the pod's. */
async function clients({ db }: Site): Promise<void> {
  assert.match(
    await db.helm('test', '--logs'),
    /db-primary leads to the primary.*db leads to the primary.*leads to a replica/s,
  );
  for (const host of [db.name, `${db.name}-primary`, `${db.name}-read-only.default.svc`])
    await verifyCertificate(db, host, 'data/ca.pem');
  assert.match(await kubectl('logs', `${db.name}-0`), /ready for connections/);
}

/** The real scheduler places the pods on six hosts in three zones. These hosts have no kubelet. */
async function spread(): Promise<void> {
  const hosts = ['a-1', 'a-2', 'a-3', 'a-4', 'b-1', 'c-1'];
  await apply(
    hosts.map((name) => ({
      apiVersion: 'v1',
      kind: 'Node',
      metadata: {
        name,
        labels: {
          pool: 'spread',
          'kubernetes.io/hostname': name,
          'topology.kubernetes.io/zone': name[0],
        },
      },
      status: { capacity: { cpu: 8, memory: '32Gi', pods: 10 } },
    })),
  );
  const release = new Release('spread');
  await release.install('--set=nodeSelector.pool=spread,tolerations[0].operator=Exists');
  const placed = (count: number): Promise<readonly string[]> =>
    eventually(async () => {
      const names = await release.podFields('.spec.nodeName');
      return names.length === count ? names : null;
    }, `${count} pods are scheduled`);
  assert.deepEqual((await placed(3)).map(([zone]) => zone).sort(), ['a', 'b', 'c']);
  await release.upgrade('--set=replicas=5');
  assert.equal(new Set(await placed(5)).size, 5);
  await release.helm('uninstall');
  await kubectl('delete', 'nodes', ...hosts);
}

/** Runs the commands of the manual that contain this text. */
function followManual(text: string, gtid = ''): Promise<string> {
  const commands = codeBlock('operating/kubernetes-operate.md', text).replace('GTID', gtid);
  return run(['sh', '-ec', `cd /run\n${commands}`]);
}

async function importDump({ db }: Site): Promise<void> {
  const dump = 'CREATE DATABASE old; CREATE TABLE old.t (id INT); INSERT INTO old.t VALUES (7);';
  writeFileSync('/run/shop.sql', dump);
  await followManual('binraft import');
  assert.deepEqual(await db.query('SELECT id FROM old.t'), [{ id: 7 }]);
}

async function changeSecret({ db }: Site): Promise<void> {
  const status = async (): Promise<string> =>
    (await db.exec('binraft', 'status')).replaceAll(/\s+/g, ' ');
  const authority = await db.exec('cat', 'data/ca.pem');
  await followManual('--patch-file');
  await eventually(
    async () => /old one can be removed/.exec(await status()),
    'all have the secret',
  );
  await followManual('null');
  await eventually(async () => !(await status()).includes('secret') || null, 'the old one is gone');
  assert.notEqual(await db.exec('cat', 'data/ca.pem'), authority);
  await verifyCertificate(db, db.name, 'data/ca.pem');
}

async function restoreTable(db: Release): Promise<void> {
  await db.query('CREATE TABLE shop.orders (id INT PRIMARY KEY)');
  await db.query('INSERT INTO shop.orders VALUES (7)');
  await db.query('DROP TABLE shop.orders');
  const [, gtid] = /(\S+) +DROP TABLE/.exec(await followManual('backup log')) ?? [];
  await followManual('--copy-back', gtid);
  assert.deepEqual(await db.query('SELECT id FROM shop.orders'), [{ id: 7 }]);
}

/** With the user's identity, passwords and certificate, the pods wait for `binraft bootstrap`. */
async function ownSecrets(): Promise<void> {
  const keys = ['cluster.secret', 'app.password', 'administrator.password', 'binlog.password'];
  await createSecret('own', Object.fromEntries(keys.map((key) => [key, randomUUID()])));
  await createCertificate('/run/own.key', '/run/own.crt', 'DNS:own');
  await kubectl('create', 'secret', 'tls', 'own-tls', '--key=/run/own.key', '--cert=/run/own.crt');
  const own = new Release('own');
  await own.install('--set=clusterId=shop-2026,existingSecret=own,tls.existingSecret=own-tls');
  await own.problem('not-bootstrapped');
  await own.exec('binraft', 'bootstrap');
  await own.healthy();
  await verifyCertificate(own, 'own', '/etc/binraft/tls/tls.crt');
  await own.uninstall();
}

/** A failed installation is repeated. Its pods see their clients, and serve stale reads. */
async function secondTry(): Promise<void> {
  const again = new Release('again');
  await assert.rejects(
    again.install('--set=image.tag=typo,image.pullPolicy=Never', '--wait', '--timeout=15s'),
  );
  await again.uninstall();
  await again.install('--set=config.mysql.clientAddresses=true', '--wait', '--wait-for-jobs');
  await again.healthy();
  assert.doesNotMatch(await kubectl('get', 'configmaps'), /installing/);
  const [own, other] = await again.podFields('.status.podIP');
  const login = ['--user=app', `--password=${await again.password('app')}`, '--skip-column-names'];
  for (const port of [7101, 7102]) {
    const seen = await again.exec(
      'mysql',
      ...login,
      `--host=${other}`,
      `--port=${port}`,
      '--execute=SELECT USER()',
    );
    assert.equal(seen, `app@${own}`);
  }

  // Two nodes hang, and a replica remains.
  if ((await again.healthy()) === 'again-0') await again.exec('binraft', 'transfer');
  const peers = reachedOf(await again.status()).filter(({ node }) => node !== 'again-0');
  const signal = (name: string) =>
    Promise.all(
      peers.map(({ node, pid }) => kubectl('exec', node, '--', 'sh', '-c', `kill -${name} ${pid}`)),
    );
  await signal('STOP');
  await kubectl('wait', 'pods', again.selector, '--for=condition=Ready=false', '--timeout=3m');
  const attempt = () =>
    Promise.any(Array.from({ length: 20 }, () => again.query('SELECT 1', '-stale-reads')));
  await eventually(attempt, 'a replica answers');
  await signal('CONT');
  await again.uninstall();
}

/** Kubernetes refuses a second rendering with other generated values. No pod needs to run. */
async function renderedTwice(): Promise<void> {
  const rendering = `helm template twice ${chart} --skip-tests --set=nodeSelector.pool=none`;
  const send = (verb: string) => run(['sh', '-c', `${rendering} | kubectl ${verb} --filename=-`]);
  const state = () =>
    fieldOf(".items[*]['data','spec']", 'secret/twice', 'configmap/twice', 'statefulset/twice');
  await send('apply');
  const before = await state();
  assert.match(before, /cluster\.secret.*clusterId/s);
  await assert.rejects(send('apply'), /immutable/);
  assert.equal(await state(), before);
  await send('delete --ignore-not-found');
}

export async function verifyCertificate(
  release: Release,
  host: string,
  caFile: string,
): Promise<void> {
  const login = [`--host=${host}`, '--user=app', `--password=${await release.password('app')}`];
  const verify = ['--ssl-mode=VERIFY_IDENTITY', `--ssl-ca=${caFile}`];
  await release.exec('mysql', ...login, ...verify, '--execute=DO 1');
}

/** The data, the identity and the passwords outlive the release. */
async function reinstall({ db }: Site): Promise<void> {
  const password = await db.password('app');
  await db.uninstall();
  await assert.rejects(db.install('--set=clusterId=another-one'), /volumes belong to the cluster/);
  await assert.rejects(db.install('--set=restore.from=s3://old'), /needs a new cluster/);
  await db.install('--wait');
  assert.doesNotMatch(await db.helm('status', '--show-resources'), /v1\/Job/);
  assert.equal(await db.password('app'), password);
}

async function loseAllAndRestore({ db }: Site): Promise<void> {
  const s3 = await startS3();
  const target = 's3://backups/db';
  await db.upgrade(
    s3,
    `--set=backup.target=${target},backup.keySecret=backup-key,backup.prove=true`,
    '--wait',
  );
  await kubectl('rollout', 'status', `statefulset/${db.name}`);
  const key = '--key-file=/etc/binraft/backup/backup.key';
  await eventually(
    async () => /proven\s+restorable/.exec(await db.exec('binraft', 'status')),
    'the backup has passed its test restore',
  );
  await restoreTable(db);
  // This returns when the backup has everything that is committed.
  await db.exec('binraft', 'backup', target, key);

  await loseVolumes(await db.podFields('.metadata.name'));
  await db.problem('not-bootstrapped');
  // Neither an upgrade nor a rollback to the installation may start an empty cluster.
  await db.upgrade();
  await db.helm('rollback', '1');
  const job = `job/${db.name}-bootstrap-1`;
  await kubectl('wait', job, '--for=condition=Complete', '--timeout=3m');
  assert.match(await kubectl('logs', job), /not bootstrapped again/);
  await db.problem('not-bootstrapped');
  await db.uninstall();

  // The first attempt names a wrong backup, and an upgrade corrects it.
  await kubectl('delete', 'pvc', db.selector);
  await db.install(s3, '--set=restore.from=s3://backups/typo,restore.keySecret=backup-key');
  await eventually(async () => (await fieldOf('.status.failed', job)) || null, 'the restore fails');
  await db.upgrade(`--set=restore.from=${target}`, '--wait', '--wait-for-jobs');
}

/** Starts MinIO with the bucket `backups`, and returns the argument of Helm that leads to it. */
async function startS3(): Promise<string> {
  const address = `${boxAddress}:9000`;
  const password = startMinio(address);
  await createSecret('s3', { AWS_ACCESS_KEY_ID: 'binraft', AWS_SECRET_ACCESS_KEY: password });
  await createSecret('backup-key', { 'backup.key': randomUUID() });
  return `--set=s3.existingSecret=s3,s3.endpoint=http://${address}`;
}

function createSecret(name: string, stringData: Readonly<Record<string, string>>): Promise<void> {
  return apply([{ apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData }]);
}
