import { readFile, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { syncFolder } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { writeAccountMark } from '../server/account-mark.ts';
import {
  dataDirectoryOf,
  draftDirectoryOf,
  rootPasswordName,
  writeSecret,
} from '../server/data-folder.ts';
import type { InternalAccount } from '../server/mysql-server.ts';
import type { OnPiece, SnapshotCopy } from './snapshot-files.ts';
import { receiveFiles } from './snapshot-files.ts';
import type { SnapshotNote } from './snapshot-note.ts';
import { recordOf } from './snapshot-note.ts';

/** In the data folder, as it says something about that. mysqld reads no such file. */
const originName = 'binraft-snapshot.json';
const originSchema = z.object({
  index: z.number(),
  /** What the log held at `index`, as a GTID set: the data has all of it. */
  gtids: z.string(),
  takenBy: z.string(),
  takenAt: z.string(),
});

/** Where the data of a server comes from, as its folder says. */
export type SnapshotOrigin = z.infer<typeof originSchema>;

export function originFrom(note: SnapshotNote): SnapshotOrigin {
  const { index, takenBy, takenAt } = note;
  return { index, gtids: recordOf(note).committed.toString(), takenBy, takenAt };
}

/**
 * Makes the data folder of a server from a snapshot; there must be none. It appears by one rename,
 * durable and with every checksum right, or not at all. Its MySQL gives itself a new identity, and
 * root has the password that it had in the copy.
 */
export async function installSnapshot(
  copy: SnapshotCopy,
  { directory, account }: { readonly directory: string; readonly account: InternalAccount },
  onPiece: OnPiece = () => undefined,
): Promise<void> {
  const draft = copy.movableFrom ?? (await copyToDraft(copy, directory, onPiece));
  await writeSecret(join(draft, originName), JSON.stringify(originFrom(copy.note)));
  // The copy may be older than the cluster secret. With the mark, its account is made anew.
  await writeAccountMark(draft, account.password);
  await writeSecret(join(directory, rootPasswordName), copy.note.rootPassword);
  await syncFolder(draft);
  await rename(draft, dataDirectoryOf(directory));
  await syncFolder(directory);
  if (copy.movableFrom !== undefined) await rm(dirname(draft), { recursive: true, force: true });
}

async function copyToDraft(
  copy: SnapshotCopy,
  directory: string,
  onPiece: OnPiece,
): Promise<string> {
  const draft = draftDirectoryOf(directory);
  await rm(draft, { recursive: true, force: true });
  try {
    await receiveFiles(draft, copy, onPiece);
  } catch (thrown) {
    await rm(draft, { recursive: true, force: true });
    throw thrown;
  }
  return draft;
}

/** Null for data that the whole log has made. A damaged note names a snapshot older than all. */
export async function originOf(dataDirectory: string): Promise<SnapshotOrigin | null> {
  try {
    return originSchema.parse(JSON.parse(await readFile(join(dataDirectory, originName), 'utf8')));
  } catch (thrown) {
    return codeOf(thrown) === 'ENOENT' ? null : { index: 0, gtids: '', takenBy: '', takenAt: '' };
  }
}
