import { readFile, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { syncDirectory } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { writeAccountMark } from '../accounts/account-mark.ts';
import {
  dataDirectoryOf,
  draftDirectoryOf,
  rootPasswordName,
  writeSecret,
} from '../disk/data-directory.ts';
import type { InternalAccount } from '../mysql-server.ts';
import type { OnChunk, SnapshotCopy } from './snapshot-files.ts';
import { receiveFiles } from './snapshot-files.ts';
import type { SnapshotManifest } from './snapshot-manifest.ts';
import { recordOf } from './snapshot-manifest.ts';

/** This file is inside the data directory that it describes. mysqld ignores it. */
const originName = 'binraft-snapshot.json';
const originSchema = z.object({
  index: z.number(),
  /** The GTID set of the log at `index`. The data includes all of it. */
  gtids: z.string(),
  takenBy: z.string(),
  takenAt: z.string(),
});

/** The snapshot from which a data directory was created. */
export type SnapshotOrigin = z.infer<typeof originSchema>;

export function originFrom(manifest: SnapshotManifest): SnapshotOrigin {
  const { index, takenBy, takenAt } = manifest;
  return { index, gtids: recordOf(manifest).committed.toString(), takenBy, takenAt };
}

/**
 * Creates a server's data directory, which must not exist, from a snapshot. One rename makes it
 * appear, durable and with verified checksums. MySQL generates a new `server_uuid`, and root keeps
 * the password that it had in the snapshot.
 */
export async function installSnapshot(
  copy: SnapshotCopy,
  { directory, account }: { readonly directory: string; readonly account: InternalAccount },
  onChunk: OnChunk = () => undefined,
): Promise<void> {
  const draft = copy.movableFrom ?? (await copyToDraft(copy, directory, onChunk));
  await writeSecret(join(draft, originName), JSON.stringify(originFrom(copy.manifest)));
  // The copy may predate the cluster secret. This state file gets the internal account recreated.
  await writeAccountMark(draft, account.password);
  await writeSecret(join(directory, rootPasswordName), copy.manifest.rootPassword);
  await syncDirectory(draft);
  await rename(draft, dataDirectoryOf(directory));
  copy.onMoved?.();
  await syncDirectory(directory);
  if (copy.movableFrom !== undefined) await rm(dirname(draft), { recursive: true, force: true });
}

async function copyToDraft(
  copy: SnapshotCopy,
  directory: string,
  onChunk: OnChunk,
): Promise<string> {
  const draft = draftDirectoryOf(directory);
  await rm(draft, { recursive: true, force: true });
  try {
    await receiveFiles(draft, copy, onChunk);
  } catch (thrown) {
    await rm(draft, { recursive: true, force: true });
    throw thrown;
  }
  return draft;
}

/** Returns null for data that was built from the whole log. A damaged file gives index 0. */
export async function originOf(dataDirectory: string): Promise<SnapshotOrigin | null> {
  try {
    return originSchema.parse(JSON.parse(await readFile(join(dataDirectory, originName), 'utf8')));
  } catch (thrown) {
    return codeOf(thrown) === 'ENOENT' ? null : { index: 0, gtids: '', takenBy: '', takenAt: '' };
  }
}
