import { crc32 } from '../../base/crc32.ts';
import { emptyRecord } from '../../mysql-bridge/replication/ledger/ledger-state.ts';
import { recordOf } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { logIndex } from '../../raft/core/types.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import { endOf } from './backup-layout.ts';
import { ledgerAt } from './backup-log.ts';
import { findBackupSnapshots, openBackupSnapshot } from './backup-snapshot.ts';
import { BackupError } from './errors.ts';
import type { BackupIdentity, SegmentManifest } from './manifests.ts';
import { emptyIdentity, encodeBefore, firstOfSegment, noMarks } from './manifests.ts';
import { commitTimeOf } from './read-entry.ts';
import { readParts, type SegmentContent } from './segment-content.ts';
import type { ObjectStore } from './store/object-store.ts';
import type { StoredBackup } from './stored-backup.ts';

// `archive.json` and the manifests only describe the other objects, so they can be computed again.

type Segments = Pick<StoredBackup, 'segments' | 'store'>;
type SegmentStart = Pick<SegmentManifest, 'before' | 'first' | 'previousLast'>;

/**
 * Reconstructs `archive.json` from the stored objects. `copy` adds what they cannot show: the
 * cluster's id, its server settings, and which snapshots are untrusted. Returns null if the objects
 * are not a backup.
 */
export async function rebuildIdentity(
  store: ObjectStore,
  names: readonly string[],
  copy: BackupIdentity | null,
): Promise<BackupIdentity | null> {
  const known = copy ?? { ...emptyIdentity(''), version: 1 };
  const firsts = names
    .flatMap((name) => firstOfSegment(name) ?? [])
    .filter((first) => first >= known.oldestPiece)
    .toSorted((left, right) => left - right);
  if (copy === null && firsts.length === 0) return null;
  return {
    ...known,
    oldestPiece: firsts[0] ?? known.oldestPiece,
    newestPiece: Math.max(known.newestPiece, firsts.at(-1) ?? 0),
    snapshots: await findBackupSnapshots(store, names),
  };
}

/**
 * Reconstructs a segment's manifest from its parts and the `earlier` segments. Returns null if that
 * is impossible.
 */
export async function rebuildManifest(
  earlier: Segments & Pick<StoredBackup, 'identity'>,
  first: number,
): Promise<SegmentManifest | null> {
  try {
    const start = await startOf(earlier, first);
    const content = await readParts(earlier.store, first, Number.POSITIVE_INFINITY);
    // Only a segment that follows a snapshot may have no entries yet.
    const mayBeEmpty = earlier.identity.snapshots.some(({ index }) => index === first - 1);
    if (start === null || (content.entries.length === 0 && !mayBeEmpty)) return null;
    return await manifestOf(earlier, start, content);
  } catch (thrown) {
    const isDamage = thrown instanceof BackupError && thrown.code === 'BACKUP_DAMAGED';
    if (isDamage || thrown instanceof SnapshotDamagedError) return null;
    throw thrown;
  }
}

async function startOf(
  earlier: Segments & Pick<StoredBackup, 'identity'>,
  first: number,
): Promise<SegmentStart | null> {
  if (first === 1) return { first, before: encodeBefore(emptyRecord(noMarks.marksMax)) };
  const previousLast = earlier.segments.at(-1)?.last;
  if (previousLast === first - 1) {
    const { record } = await ledgerAt(earlier, logIndex(previousLast));
    return { first, before: encodeBefore(record) };
  }
  const snapshot = earlier.identity.snapshots.find(({ index }) => index === first - 1);
  if (snapshot === undefined) return null;
  const { manifest } = await openBackupSnapshot(earlier.store, snapshot);
  return { first, previousLast, before: encodeBefore(recordOf(manifest)) };
}

/** The manifest of a segment that ends after `content`. Rejects with BACKUP_DAMAGED. */
export async function manifestOf(
  { store, segments }: Segments,
  { first, before, previousLast }: SegmentStart,
  { entries, bytes }: SegmentContent,
): Promise<SegmentManifest> {
  const earlier = segments.filter((segment) => segment.first < first);
  const previous = earlier.findLast(({ last }) => last === first - 1) ?? null;
  const times = entries
    .flatMap((entry) => commitTimeOf(entry) ?? [])
    .toSorted((left, right) => left - right);
  const [earliestCommit = null, latestCommit = null] = [times[0], times.at(-1)].map((ms) =>
    ms === undefined ? null : new Date(ms).toISOString(),
  );
  const draft: SegmentManifest = {
    version: 1,
    first,
    last: first + entries.length - 1,
    previousLast,
    before,
    bytes: bytes.length,
    crc32: crc32(bytes),
    earliestCommit,
    latestCommit,
    completeUntil: latestCommit ?? endOf(previous),
    logHash: '',
    committed: '',
  };
  const ledger = await ledgerAt({ store, segments: [...earlier, draft] }, logIndex(draft.last));
  return { ...draft, logHash: ledger.logHash, committed: ledger.committed.toString() };
}
