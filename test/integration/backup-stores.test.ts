import { spawn, spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type IncomingHttpHeaders, request } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../base/bytes.ts';
import { directoryStore } from '../../node/backup/store/directory-store.ts';
import { withEncryption } from '../../node/backup/store/encrypted-store.ts';
import { type ObjectStore, severalAtOnce } from '../../node/backup/store/object-store.ts';
import { s3Store } from '../../node/backup/store/s3-store.ts';
import { skippingShell, useOnly } from '../node/backup/s3-mock.ts';
import {
  checkEveryStall,
  gatedStore,
  newBucket,
  successorPlans,
} from '../node/backup/stalled-writer.ts';
import { checkStore } from '../node/backup/store-contract.ts';
import { certificateChain } from '../support/certificate-chain.ts';
import { eventually } from '../support/eventually.ts';
import { lowPort } from '../support/low-port.ts';
import { killAndAwait } from '../support/processes.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

test('a directory works as a store, and refuses a key once it has unencrypted objects', async () => {
  using directory = temporaryDirectory();
  const store = directoryStore(join(directory.path, 'new'));

  await checkStore(store);

  await expect(withEncryption(store, 'key')).rejects.toThrow('is not encrypted');
});

test('an encrypted store opens only with its key, and refuses a renamed object', async () => {
  using directory = temporaryDirectory();
  const bare = directoryStore(directory.path);
  await checkStore(await withEncryption(bare, 'key'));
  const sealed = readFileSync(join(directory.path, 'a'));
  await bare.put('c', sealed);

  const store = await withEncryption(bare, 'key');

  expect(sealed.includes('second')).toBe(false);
  expect(await store.get('a')).toHaveLength(6);
  expect(await store.get('c')).toHaveLength(0);
  await expect(withEncryption(bare, null)).rejects.toThrow('give --key-file');
  await expect(withEncryption(bare, 'Key')).rejects.toThrow('another key');
});

/** MinIO takes any number of writes a second, so the pauses between them are skipped. */
function openBucket(location: string): Promise<ObjectStore> {
  return s3Store(location, skippingShell());
}

const stallsMsMax = 600_000;
const hasMinio = spawnSync('minio', ['--version']).status === 0;

/** Runs MinIO on loopback, and gives this process only its credentials and no AWS files. */
async function startMinio(): Promise<AsyncDisposable & { port: number; configFile: string }> {
  const directory = temporaryDirectory();
  mkdirSync(join(directory.path, 'data', 'backups'), { recursive: true });
  const port = await lowPort();
  const [user, password] = ['binraft', 'only for this test'];
  const quiet = { MINIO_UPDATE: 'off', MINIO_BROWSER: 'off', HOME: directory.path };
  const account = { MINIO_ROOT_USER: user, MINIO_ROOT_PASSWORD: password };
  const minio = spawn(
    'minio',
    ['server', '--address', `127.0.0.1:${port}`, join(directory.path, 'data')],
    {
      env: { ...process.env, ...quiet, ...account, MINIO_SITE_REGION: 'eu-west-3' },
      stdio: 'ignore',
    },
  );
  const configFile = join(directory.path, 'aws-config');
  useOnly({
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: configFile,
    AWS_SHARED_CREDENTIALS_FILE: join(directory.path, 'aws-credentials'),
    AWS_ACCESS_KEY_ID: user,
    AWS_SECRET_ACCESS_KEY: password,
  });
  const stop = async (): Promise<void> => {
    if (minio.pid !== undefined) await killAndAwait(minio.pid);
    directory[Symbol.dispose]();
    vi.unstubAllEnvs();
  };
  return { port, configFile, [Symbol.asyncDispose]: stop };
}

test.skipIf(!hasMinio)(
  'a bucket is a store, configured as for the AWS CLI, over a TLS link that breaks',
  async () => {
    await using minio = await startMinio();
    const endpoint = `http://localhost:${minio.port}`;
    writeFileSync(minio.configFile, `[default]\nregion = eu-west-3\nendpoint_url = ${endpoint}\n`);
    const other = await openBucket('s3://backups/shop-2');
    await eventually(() => other.list(), 'MinIO answers');
    await severalAtOnce([...Array(1001).keys()], (name) => other.put(String(name), utf8('x')));

    await checkStore(await openBucket('s3://backups/shop/'));

    expect(await other.list()).toHaveLength(1001);
    await expect((await openBucket('s3://another')).get('a')).rejects.toMatchObject({
      code: 'BACKUP_INTERRUPTED',
    });

    const seen: IncomingHttpHeaders[] = [];
    let breaks = 2;
    const { intermediate, server: tls } = certificateChain();
    await using relay = createServer(tls, (incoming, outgoing) => {
      const { method, url: path, headers } = incoming;
      seen.push(headers);
      const passed = request(
        { host: '127.0.0.1', port: minio.port, method, path, headers, agent: false },
        (answer) => {
          outgoing.writeHead(answer.statusCode ?? 500, answer.headers);
          if (method !== 'GET' || breaks === 0) return void answer.pipe(outgoing);
          breaks -= 1;
          answer.once('data', (chunk: Buffer) =>
            outgoing.write(chunk.subarray(0, 10), () => outgoing.destroy()),
          );
        },
      );
      incoming.pipe(passed.on('error', () => outgoing.destroy()));
    });
    const relayPort = await lowPort();
    await once(relay.listen(relayPort, '127.0.0.1'), 'listening');
    vi.stubEnv('AWS_ENDPOINT_URL_S3', `https://127.0.0.1:${relayPort}`);
    vi.stubEnv('AWS_DEFAULT_REGION', 'eu-west-3');
    await expect((await openBucket('s3://backups/relayed')).list()).rejects.toThrow('certificate');
    const bundle = `${minio.configFile}.pem`;
    writeFileSync(bundle, intermediate);
    vi.stubEnv('AWS_CA_BUNDLE', bundle);
    const relayed = await openBucket('s3://backups/relayed');
    const bytes = randomBytes(20_000_000);
    await relayed.put('a', bytes);

    expect(bytes.equals((await relayed.get('a')) ?? utf8(''))).toBe(true);
    expect(seen).toHaveLength(4);
    expect(seen[0]?.['content-md5']).toBe(createHash('md5').update(bytes).digest('base64'));
    const writer = await relayed.forWriter(() => Promise.resolve());
    await writer.put('a', bytes.subarray(1));
    expect(await relayed.get('a')).toHaveLength(bytes.length - 1);
    relay.closeAllConnections();
  },
);

test.skipIf(!hasMinio)(
  'in a bucket, a writer that stalls before any request does not damage the work of its successor',
  async () => {
    await using minio = await startMinio();
    const endpoint = `http://localhost:${minio.port}`;
    writeFileSync(minio.configFile, `[default]\nregion = eu-west-3\nendpoint_url = ${endpoint}\n`);
    await eventually(async () => (await openBucket('s3://backups')).list(), 'MinIO answers');
    const [plan = []] = successorPlans;
    await checkEveryStall(
      (stallAt) => async (gate) => gatedStore(await openBucket(`s3://backups/${stallAt}`), gate),
      { plan, successorSteps: 3 },
    );
  },
  stallsMsMax,
);

test.each(successorPlans.map((plan) => ({ plan })))(
  'a writer that stalls before any request does not damage the work of a successor with $plan',
  async ({ plan }) => {
    using directory = temporaryDirectory();
    await checkEveryStall(
      (stallAt) => (gate) => gatedStore(directoryStore(join(directory.path, `${stallAt}`)), gate),
      { plan, successorSteps: 1 },
    );
    for (const successorSteps of [0, plan.length])
      await checkEveryStall(newBucket, { plan, successorSteps });
  },
  stallsMsMax,
);
