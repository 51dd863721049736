import { type BackupLayout, backupLayoutOf, type ListedSegment } from './backup-layout.ts';
import { BackupError } from './errors.ts';
import {
  type BackupIdentity,
  decodeBackupIdentity,
  decodeSegmentManifest,
  firstOfSegment,
  type SegmentManifest,
  segmentName,
  settledBefore,
} from './manifests.ts';
import { rebuildIdentity, rebuildManifest } from './rebuild-index.ts';
import type { ObjectStore } from './store/object-store.ts';
import { severalAtOnce } from './store/object-store.ts';
import type { StoredBackup } from './stored-backup.ts';

export const identityName = 'archive.json';
export const identityCopyName = 'archive.copy.json';
/** A backup with up to this many segments is always opened whole. */
const firstWindow = 128;

/** Whether the newest part of a backup has all that a job needs. */
export type BackupNeed = (newest: StoredBackup) => boolean;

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
    const message = `${store.location} is not a backup: it has neither an intact ${identityName} nor a log`;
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
export async function findBackup(
  store: ObjectStore,
  isEnough?: BackupNeed,
): Promise<StoredBackup | null> {
  const found = await findIdentity(store);
  if (found === null) return null;
  const { identity, names, lost } = found;
  const firsts = firstsOf(found);
  let read: readonly ListedSegment[] = [];
  for (let count = firstWindow; read.length < firsts.length; count *= 2) {
    const unread = firsts.slice(-count, firsts.length - read.length);
    read = [...(await severalAtOnce(unread, (first) => readSegment(store, first))), ...read];
    const layout = isEnough && read.length < firsts.length ? intactLayout(read, identity) : null;
    const newest = layout && { store, identity, rebuilt: lost, isPartial: true, ...layout };
    if (newest !== null && isEnough?.(newest)) return newest;
  }
  const { listed, rebuilt } = await withRebuilt({ store, identity }, names, read);
  return { store, identity, rebuilt: [...lost, ...rebuilt], ...backupLayoutOf(listed, identity) };
}

/**
 * Reads the manifests from the newest one back, until they are enough; otherwise all. Rejects with
 * BACKUP_FOREIGN if the store has no backup.
 */
export async function openBackup(store: ObjectStore, isEnough?: BackupNeed): Promise<StoredBackup> {
  const backup = await findBackup(store, isEnough);
  if (backup !== null) return backup;
  throw new BackupError('BACKUP_FOREIGN', `there is no backup in ${store.location}`);
}

/** The first log index of each segment, in order. */
function firstsOf({ identity, names }: FoundIdentity): readonly number[] {
  const { oldestPiece, newestPiece } = identity;
  const withManifest = new Set(names.map(firstOfSegment));
  const withEntries = names.map((name) => firstOfSegment(name.replace(/\.log$/, '.json')));
  // Entries after the newest segment that have no manifest yet do not count.
  return [...new Set([...withEntries, newestPiece])]
    .filter((first) => first !== null)
    .filter((first) => first >= oldestPiece && (first <= newestPiece || withManifest.has(first)))
    .toSorted((left, right) => left - right);
}

async function readSegment(store: ObjectStore, first: number): Promise<ListedSegment> {
  const record = decodeSegmentManifest(await store.get(`${segmentName(first)}.json`));
  return { first, record: record?.first === first ? record : null };
}

/** Begins at a transaction. Null after any damage, because its repair may need older segments. */
function intactLayout(
  newest: readonly ListedSegment[],
  identity: BackupIdentity,
): BackupLayout | null {
  const start = newest.find(({ record }) => record && settledBefore(record) === record.first - 1);
  if (start === undefined || newest.some(({ record }) => record === null)) return null;
  const layout = backupLayoutOf(newest, { ...identity, oldestPiece: start.first });
  return layout.faults.length === 0 ? layout : null;
}

/** The manifests in the order of the log, and the names of those that had to be rebuilt. */
async function withRebuilt(
  { store, identity }: Pick<StoredBackup, 'identity' | 'store'>,
  names: readonly string[],
  found: readonly ListedSegment[],
): Promise<{ readonly listed: readonly ListedSegment[]; readonly rebuilt: readonly string[] }> {
  const withManifest = new Set(names.map(firstOfSegment));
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
