import { codeOf, messageOf } from '../../base/errors.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { LedgerState } from '../../mysql-bridge/replication/ledger/ledger-state.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import type { RestorableSpan } from './backup-layout.ts';
import { type BackupGap, endOf, spanOf, stretchesOf } from './backup-layout.ts';
import { openBackupSnapshot, readWhole } from './backup-snapshot.ts';
import type { BackupSnapshot } from './manifests.ts';
import { decodeBefore, noMarks, type SegmentManifest, segmentName } from './manifests.ts';
import { manifestOf } from './rebuild-index.ts';
import { readSegmentContent, type SegmentContent } from './segment-content.ts';
import type { StoredBackup } from './stored-backup.ts';

/** The result of verifying a backup. */
export interface BackupVerification {
  /** The number of log segments, which the command's output calls pieces. */
  readonly pieces: number;
  readonly bytes: number;
  readonly transactions: bigint;
  /** The last log index that can be restored. */
  readonly restorableTo: number;
  /** The restorable periods, oldest first. */
  readonly spans: readonly RestorableSpan[];
  /** One message for each damaged snapshot, which names the damaged object. */
  readonly damagedSnapshots: readonly string[];
  readonly faults: readonly BackupGap[];
  /** Damaged or missing objects whose content was found again in other objects. */
  readonly rebuilt: readonly string[];
}

/** Reads each object once, and checks the manifests against the content. */
export async function verifyStoredBackup(
  backup: StoredBackup,
  onProgress: (share: number) => void,
): Promise<BackupVerification> {
  const bytes = [...backup.segments, ...backup.identity.snapshots].reduce(
    (sum, one) => sum + one.bytes,
    0,
  );
  let readBytes = 0;
  const onBytes = (more: number): void => {
    readBytes += more;
    onProgress(readBytes / bytes);
  };
  const { segments, faults } = await intactLog(backup, onBytes);
  const { intact: snapshots, damaged, lostManifests } = await verifySnapshots(backup, onBytes);
  const spans = stretchesOf(segments).flatMap(
    (stretch) => spanOf(stretch, { ...backup.identity, snapshots }) ?? [],
  );
  const newest = spans.at(-1)?.end ?? null;
  return {
    pieces: backup.segments.length,
    bytes,
    transactions: countOf(newest),
    restorableTo: newest?.last ?? 0,
    spans,
    damagedSnapshots: damaged,
    faults,
    rebuilt: [...backup.rebuilt, ...lostManifests],
  };
}

/** Reads the whole log. In the result, each damaged segment ends before its damaged object. */
export async function intactLog(
  backup: StoredBackup,
  onBytes: (bytes: number) => void,
): Promise<StoredBackup> {
  const { store } = backup;
  const faults = [...backup.faults];
  const segments: SegmentManifest[] = [];
  let ledger: LedgerState | null = null;
  for (const segment of backup.segments) {
    const isNext: boolean = ledger !== null && ledger.index === segment.first - 1;
    const known: LedgerState | null = isNext ? ledger : ledgerBefore(segment);
    const content = await readSegmentContent(store, segment);
    const what: string | null = content.damage ?? mismatchOf(segment, content.entries, known);
    ledger = what === null ? known : null;
    onBytes(segment.bytes);
    if (what === null) {
      segments.push(segment);
      continue;
    }
    const part = await intactPart({ store, segments }, segment, content);
    if (part !== null) segments.push(part);
    faults.push({
      from: (part?.last ?? segment.first - 1) + 1,
      to: segment === backup.segments.at(-1) ? null : segment.last,
      after: endOf(segments.at(-1) ?? null),
      until: endOf(segment),
      what,
    });
  }
  return {
    ...backup,
    segments,
    faults: faults.toSorted((left, right) => left.from - right.from),
  };
}

/** The manifest of what precedes the damaged object in a segment; null if nothing does. */
async function intactPart(
  earlier: Pick<StoredBackup, 'segments' | 'store'>,
  segment: SegmentManifest,
  content: SegmentContent,
): Promise<SegmentManifest | null> {
  if (content.damage === null || content.entries.length === 0) return null;
  return await manifestOf(earlier, segment, content).catch((thrown: unknown) => {
    if (codeOf(thrown) === 'BACKUP_DAMAGED') return null;
    throw thrown;
  });
}

interface SnapshotFindings {
  readonly intact: BackupSnapshot[];
  /** One message for each snapshot that cannot be restored. */
  readonly damaged: string[];
  readonly lostManifests: string[];
}

async function verifySnapshots(
  { store, identity }: StoredBackup,
  onBytes: (bytes: number) => void,
): Promise<SnapshotFindings> {
  const { intact, damaged, lostManifests }: SnapshotFindings = {
    intact: [],
    damaged: [],
    lostManifests: [],
  };
  // Version 0.1.0 kept no copies.
  const isExpected = (name: string): boolean => identity.version > 1 || !name.includes('.copy.');
  for (const snapshot of identity.snapshots) {
    try {
      const copy = await openBackupSnapshot(store, snapshot);
      lostManifests.push(...copy.lostManifests.filter(isExpected));
      await readWhole(copy, onBytes);
      intact.push(snapshot);
    } catch (thrown) {
      if (!(thrown instanceof SnapshotDamagedError)) throw thrown;
      damaged.push(`${thrown.message}\n  lost: the snapshot of ${snapshot.takenAt}`);
    }
  }
  return { intact, damaged, lostManifests };
}

/** Returns null if the segment begins inside a transaction, which needs the previous segment. */
function ledgerBefore(segment: SegmentManifest): LedgerState | null {
  const record = decodeBefore(segment);
  return record?.settled.index === segment.first - 1 ? new LedgerState(record, noMarks) : null;
}

/** Feeds the entries to `ledger`, and returns how they differ from the manifest, or null. */
function mismatchOf(
  segment: SegmentManifest,
  entries: readonly Entry[],
  ledger: LedgerState | null,
): string | null {
  if (ledger === null) return null;
  try {
    for (const entry of entries) ledger.take(entry);
  } catch (thrown) {
    return `${segmentName(segment.first)}.log: ${messageOf(thrown)}`;
  }
  const isSame =
    ledger.logHash === segment.logHash && ledger.committed.toString() === segment.committed;
  return isSame ? null : `${segmentName(segment.first)}.log does not continue what is before it`;
}

function countOf(segment: SegmentManifest | null): bigint {
  return GtidSet.parse(segment?.committed ?? '').count;
}
