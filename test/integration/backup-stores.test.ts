import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { withEncryption } from '../../backup/store/encrypted-store.ts';
import { folderStore } from '../../backup/store/folder-store.ts';
import type { ObjectStore } from '../../backup/store/object-store.ts';
import { severalAtOnce } from '../../backup/store/object-store.ts';
import { s3Store } from '../../backup/store/s3-store.ts';
import { utf8 } from '../../base/bytes.ts';
import { checkStore } from '../backup/store-contract.ts';
import { eventually } from '../support/eventually.ts';
import { lowPort } from '../support/low-port.ts';
import { killAndAwait } from '../support/processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

test('a folder is a store, and takes no key once it has something in the clear', async () => {
  using folder = temporaryFolder();
  const store = folderStore(join(folder.path, 'new'));

  await checkStore(store);

  await expect(withEncryption(store, 'key')).rejects.toThrow('is not encrypted');
});

test('an encrypted store opens with its key alone, and takes no object under another name', async () => {
  using folder = temporaryFolder();
  const bare = folderStore(folder.path);
  await checkStore(await withEncryption(bare, 'key'));
  const sealed = readFileSync(join(folder.path, 'a'));
  await bare.put('c', sealed);

  const store = await withEncryption(bare, 'key');

  expect(sealed.includes('second')).toBe(false);
  expect(await store.get('a')).toHaveLength(6);
  expect(await store.get('c')).toHaveLength(0);
  await expect(withEncryption(bare, null)).rejects.toThrow('give --key-file');
  await expect(withEncryption(bare, 'Key')).rejects.toThrow('another key');
});

const hasMinio = spawnSync('minio', ['--version']).status === 0;

test.skipIf(!hasMinio)(
  'a bucket of MinIO is a store, beyond one page of names too',
  async ({ onTestFinished }) => {
    const folder = temporaryFolder();
    mkdirSync(join(folder.path, 'data', 'backups'), { recursive: true });
    const address = `127.0.0.1:${await lowPort()}`;
    const [user, password] = ['binraft', 'only for this test'];
    const quiet = { MINIO_UPDATE: 'off', MINIO_BROWSER: 'off', HOME: folder.path };
    const minio = spawn('minio', ['server', '--address', address, join(folder.path, 'data')], {
      env: { ...process.env, ...quiet, MINIO_ROOT_USER: user, MINIO_ROOT_PASSWORD: password },
      stdio: 'ignore',
    });
    onTestFinished(async () => {
      if (minio.pid !== undefined) await killAndAwait(minio.pid);
      folder[Symbol.dispose]();
      vi.unstubAllEnvs();
    });
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    vi.stubEnv('AWS_PROFILE', undefined);
    vi.stubEnv('AWS_ACCESS_KEY_ID', user);
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', password);
    const at = (place: string): ObjectStore =>
      s3Store(place, { endpoint: `http://${address}`, region: undefined });
    const other = at('s3://backups/shop-2');
    await eventually(() => other.list(), 'MinIO answers');
    await severalAtOnce([...Array(1001).keys()], (name) => other.put(String(name), utf8('x')));

    await checkStore(at('s3://backups/shop/'));

    expect(await other.list()).toHaveLength(1001);
    await expect(at('s3://another').get('a')).rejects.toMatchObject({ code: 'BACKUP_INTERRUPTED' });
  },
);
