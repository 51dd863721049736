import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { startDaemon } from './box.ts';

/** Starts MinIO with the bucket `backups`, and returns the secret of the access key `binraft`. */
export function startMinio(address: string): string {
  const secret = randomUUID();
  mkdirSync('/var/lib/minio/backups', { recursive: true });
  const settings = [
    'MINIO_UPDATE=off',
    'MINIO_BROWSER=off',
    'MINIO_ROOT_USER=binraft',
    `MINIO_ROOT_PASSWORD=${secret}`,
  ];
  startDaemon(
    ['env', ...settings, 'minio', 'server', `--address=${address}`, '/var/lib/minio'],
    'minio',
  );
  return secret;
}
