import type { ListedSegment } from './backup-layout.ts';
import { backupLayoutOf } from './backup-layout.ts';
import { BackupError } from './errors.ts';
import type { BackupIdentity, SegmentManifest } from './manifests.ts';
import {
  decodeBackupIdentity,
  decodeSegmentManifest,
  firstOfSegment,
  segmentName,
} from './manifests.ts';
import { rebuildIdentity, rebuildManifest } from './rebuild-index.ts';
import type { ObjectStore } from './store/object-store.ts';
import { severalAtOnce } from './store/object-store.ts';
import type { StoredBackup } from './stored-backup.ts';

export const identityName = 'archive.json';
export const identityCopyName = 'archive.copy.json';

/** The description of a backup that is available without reading the segments' manifests. */
export interface FoundIdentity {
  readonly identity: BackupIdentity;
  /** All objects in the store. */
  readonly names: readonly string[];
  /** The damaged or missing copies of the identity and of the key record. */
  readonly lost: readonly string[];
}

/** `archive.json`, or its copy; null if neither is intact. */
export async function readIdentity(store: ObjectStore): Promise<BackupIdentity | null> {
  return (
    decodeBackupIdentity(await store.get(identityName)) ??
    decodeBackupIdentity(await store.get(identityCopyName))
  );
}

/**
 * Returns null if the store is empty. Rejects with BACKUP_FOREIGN if its content is not a backup.
 */
export async function findIdentity(store: ObjectStore): Promise<FoundIdentity | null> {
  // Read before listing: a running backup records a segment only after it has written it.
  const stored = decodeBackupIdentity(await store.get(identityName));
  const copy = decodeBackupIdentity(await store.get(identityCopyName));
  const names = await store.list();
  if (names.length === 0) return null;
  const identity = stored ?? (await rebuildIdentity(store, names, copy));
  if (identity === null) {
    const message = `${store.location} is no backup: it has neither an intact ${identityName} nor a log`;
    throw new BackupError('BACKUP_FOREIGN', message);
  }
  const { original, duplicate } = store.lostKeyRecords ?? {};
  // Version 0.1.0 kept no copies.
  const copies = identity.version === 1 ? [] : [copy === null && identityCopyName, duplicate];
  const lost = [stored === null && identityName, original, ...copies];
  return { identity, names, lost: lost.filter((name) => typeof name === 'string') };
}

/**
 * Returns null if the store is empty. Rejects with BACKUP_FOREIGN if its content is not a backup.
 */
export async function findBackup(store: ObjectStore): Promise<StoredBackup | null> {
  const found = await findIdentity(store);
  if (found === null) return null;
  const { identity, names, lost } = found;
  const { listed, rebuilt } = await listSegments({ store, identity }, names);
  return { store, identity, rebuilt: [...lost, ...rebuilt], ...backupLayoutOf(listed, identity) };
}

/** Rejects with BACKUP_FOREIGN if the store has no backup. */
export async function openBackup(store: ObjectStore): Promise<StoredBackup> {
  const backup = await findBackup(store);
  if (backup !== null) return backup;
  throw new BackupError('BACKUP_FOREIGN', `there is no backup in ${store.location}`);
}

/** The manifests in the order of the log, and the names of those that had to be rebuilt. */
async function listSegments(
  { store, identity }: Pick<StoredBackup, 'identity' | 'store'>,
  names: readonly string[],
): Promise<{ readonly listed: readonly ListedSegment[]; readonly rebuilt: readonly string[] }> {
  const { oldestPiece, newestPiece } = identity;
  const withManifest = new Set(names.map(firstOfSegment));
  const withEntries = names.map((name) => firstOfSegment(name.replace(/\.log$/, '.json')));
  // Entries after the newest segment that have no manifest yet do not count.
  const firsts = [...new Set([...withEntries, newestPiece])]
    .filter((first) => first !== null)
    .filter((first) => first >= oldestPiece && (first <= newestPiece || withManifest.has(first)))
    .toSorted((left, right) => left - right);
  const found = await severalAtOnce(firsts, async (first) => {
    const record = decodeSegmentManifest(await store.get(`${segmentName(first)}.json`));
    return { first, record: record?.first === first ? record : null };
  });
  const listed: ListedSegment[] = [];
  const segments: SegmentManifest[] = [];
  const rebuilt: string[] = [];
  for (const { first, record: stored } of found) {
    // A writer died in the first part of a segment, and its successor continued from a snapshot.
    if (!withManifest.has(first) && isInGap(first, found)) continue;
    const record = stored ?? (await rebuildManifest({ store, identity, segments }, first));
    if (record !== stored) rebuilt.push(`${segmentName(first)}.json`);
    if (record !== null) segments.push(record);
    if (record !== null || withManifest.has(first)) listed.push({ first, record });
  }
  return { listed, rebuilt };
}

function isInGap(index: number, segments: readonly ListedSegment[]): boolean {
  const next = segments.find(({ first, record }) => first > index && record !== null)?.record;
  return (next?.previousLast ?? index) < index;
}
