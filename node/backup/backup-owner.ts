import { isDeepStrictEqual } from 'node:util';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { BackupError } from './errors.ts';
import { type BackupIdentity, emptyIdentity, encodeBackupIdentity } from './manifests.ts';
import {
  type FoundIdentity,
  findIdentity,
  identityCopyName,
  identityName,
  openBackup,
  readIdentity,
} from './open-backup.ts';
import type { ObjectStore } from './store/object-store.ts';

// A backup belongs to the writer whose id is in `archive.json`.

export interface BackupClaim {
  readonly store: ObjectStore;
  readonly clusterId: string;
  /** The cluster's GTID set. It identifies a backup that has lost its cluster id. */
  readonly executed?: string;
  readonly writer: string;
}

export interface ClaimedBackup {
  /** Its writes never replace those of a later writer. */
  readonly store: ObjectStore;
  readonly identity: BackupIdentity;
  /** The names of the damaged or missing objects that the claim has written again. */
  readonly repaired: readonly string[];
}

/**
 * Takes over a backup, or starts one. Its log must be read afterwards, because the former writer
 * may add to it until then. Rejects with BACKUP_FOREIGN, and changes nothing, if the store holds
 * anything other than this cluster's backup.
 */
export async function claimBackup(claim: BackupClaim): Promise<ClaimedBackup> {
  const { clusterId, writer } = claim;
  const before = await readIdentity(claim.store);
  const found = await findIdentity(claim.store);
  if (found !== null) await checkCluster(found, claim);
  const checkUnchanged = async (): Promise<void> => {
    const now = await readIdentity(claim.store);
    if (isDeepStrictEqual(now, before) || now?.writer === writer) return;
    const message = `another \`binraft backup\` wrote to ${claim.store.location} while this one began`;
    throw new BackupError('BACKUP_INTERRUPTED', message);
  };
  let check = checkUnchanged;
  const store = await claim.store.forWriter(() => check());
  await checkUnchanged();
  const identity = { ...(found?.identity ?? emptyIdentity(clusterId)), clusterId, writer };
  await putIdentity(store, identity);
  check = () => checkOwner(store, writer);
  return { store, identity, repaired: found?.lost ?? [] };
}

export async function putIdentity(store: ObjectStore, identity: BackupIdentity): Promise<void> {
  for (const name of [identityName, identityCopyName])
    await store.put(name, encodeBackupIdentity(identity));
}

/** Rejects with BACKUP_FOREIGN unless the backup still belongs to `writer`. */
export async function checkOwner(store: ObjectStore, writer: string): Promise<void> {
  const found = await writerOf(store);
  if (found === writer) return;
  const what = found === null ? 'is gone or damaged' : 'is written by another `binraft backup` now';
  throw new BackupError('BACKUP_FOREIGN', `${store.location} ${what}`);
}

/** The id of the process that opened the backup last; null if there is no backup. */
export async function writerOf(store: ObjectStore): Promise<string | null> {
  return (await readIdentity(store))?.writer ?? null;
}

async function checkCluster({ identity }: FoundIdentity, claim: BackupClaim): Promise<void> {
  const { store, clusterId, executed = '' } = claim;
  if (identity.clusterId === clusterId) return;
  if (identity.clusterId === '') {
    const backedUp = GtidSet.parse((await openBackup(store)).segments.at(-1)?.committed ?? '');
    if (backedUp.isEmpty || !backedUp.intersect(GtidSet.parse(executed)).isEmpty) return;
  }
  const message = `${store.location} has the backup of cluster ${identity.clusterId || 'unknown'}, this one is ${clusterId}: give another location`;
  throw new BackupError('BACKUP_FOREIGN', message);
}
