import { resolve } from 'node:path';
import { SystemClock } from '../../base/clock.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { directoryStore } from '../../node/backup/store/directory-store.ts';
import { withEncryption } from '../../node/backup/store/encrypted-store.ts';
import type { ObjectStore } from '../../node/backup/store/object-store.ts';
import type { StoreShell } from '../../node/backup/store/store-wait.ts';
import { readExactPassword } from '../../node/config/secret-files.ts';

export interface StoreArguments {
  readonly keyFile?: string;
}

/** Opens a directory, or `s3://BUCKET/PREFIX`. Rejects with BACKUP_KEY or BACKUP_INTERRUPTED. */
export async function openStore(
  target: string,
  { keyFile }: StoreArguments,
  shell: StoreShell = { clock: new SystemClock(), terminal: { line: () => undefined } },
): Promise<ObjectStore> {
  const secret = keyFile === undefined ? null : readExactPassword(resolve(keyFile));
  if (!isUrl(target)) return await withEncryption(directoryStore(resolve(target)), secret);
  if (!/^s3:\/\/[^/]/.test(target))
    throw new BackupError(
      'BACKUP_FOREIGN',
      `${target} is neither a directory nor s3://BUCKET/PREFIX`,
    );
  // The S3 library is loaded on demand, so that other commands do not pay for it.
  const { s3Store } = await import('../../node/backup/store/s3-store.ts');
  return await withEncryption(await s3Store(target, shell), secret);
}

export function isUrl(target: string): boolean {
  return /^[a-z\d]+:\/\//i.test(target);
}
