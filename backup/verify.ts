import { codeOf, messageOf } from '../base/errors.ts';
import { GtidSet } from '../mysql-bridge/formats/binlog/gtid-set.ts';
import { LedgerState } from '../mysql-bridge/replication/ledger/ledger-state.ts';
import type { Entry } from '../raft/core/entry.ts';
import { SnapshotDamagedError } from '../raft/errors.ts';
import type { RestorableSpan } from './archive-plan.ts';
import { type ArchiveFault, endOf, spanOf, stretchesOf } from './archive-plan.ts';
import type { Archive } from './archive-state.ts';
import { openArchivedSnapshot, readWhole } from './archived-snapshot.ts';
import { type PieceContent, readPieceContent } from './piece-content.ts';
import type { ArchivedSnapshot } from './piece-record.ts';
import { decodeBefore, noMarks, type PieceRecord, pieceName } from './piece-record.ts';
import { manifestOf } from './rebuild-index.ts';

/** What an archive is worth. */
export interface ArchiveReport {
  readonly pieces: number;
  readonly bytes: number;
  readonly transactions: bigint;
  /** The last log index that can be restored. */
  readonly restorableTo: number;
  /** Oldest first. */
  readonly spans: readonly RestorableSpan[];
  /** One message for each, which names the object. */
  readonly damagedSnapshots: readonly string[];
  readonly faults: readonly ArchiveFault[];
  /** Damaged or missing objects whose content was found again in other objects. */
  readonly rebuilt: readonly string[];
}

/** Reads each object once, and believes none of the manifests. */
export async function verifyArchive(
  archive: Archive,
  onProgress: (share: number) => void,
): Promise<ArchiveReport> {
  const bytes = [...archive.pieces, ...archive.identity.snapshots].reduce(
    (sum, one) => sum + one.bytes,
    0,
  );
  let readBytes = 0;
  const onBytes = (more: number): void => {
    readBytes += more;
    onProgress(readBytes / bytes);
  };
  const { pieces, faults } = await intactLog(archive, onBytes);
  const { sound: snapshots, damaged, lostNotes } = await verifySnapshots(archive, onBytes);
  const spans = stretchesOf(pieces).flatMap(
    (stretch) => spanOf(stretch, { ...archive.identity, snapshots }) ?? [],
  );
  const newest = spans.at(-1)?.end ?? null;
  return {
    pieces: archive.pieces.length,
    bytes,
    transactions: countOf(newest),
    restorableTo: newest?.last ?? 0,
    spans,
    damagedSnapshots: damaged,
    faults,
    rebuilt: [...archive.rebuilt, ...lostNotes],
  };
}

/** Reads the whole log. In the result, each damaged piece ends before its damaged object. */
export async function intactLog(
  archive: Archive,
  onBytes: (bytes: number) => void,
): Promise<Archive> {
  const { store } = archive;
  const faults = [...archive.faults];
  const pieces: PieceRecord[] = [];
  let ledger: LedgerState | null = null;
  for (const piece of archive.pieces) {
    const isNext: boolean = ledger !== null && ledger.index === piece.first - 1;
    const known: LedgerState | null = isNext ? ledger : ledgerBefore(piece);
    const content = await readPieceContent(store, piece);
    const what: string | null = content.damage ?? mismatchOf(piece, content.entries, known);
    ledger = what === null ? known : null;
    onBytes(piece.bytes);
    if (what === null) {
      pieces.push(piece);
      continue;
    }
    const part = await intactPart({ store, pieces }, piece, content);
    if (part !== null) pieces.push(part);
    faults.push({
      from: (part?.last ?? piece.first - 1) + 1,
      to: piece === archive.pieces.at(-1) ? null : piece.last,
      after: endOf(pieces.at(-1) ?? null),
      until: endOf(piece),
      what,
    });
  }
  return { ...archive, pieces, faults: faults.toSorted((left, right) => left.from - right.from) };
}

/** The manifest of what precedes the damaged object in a piece; null if nothing does. */
async function intactPart(
  earlier: Pick<Archive, 'pieces' | 'store'>,
  piece: PieceRecord,
  content: PieceContent,
): Promise<PieceRecord | null> {
  if (content.damage === null || content.entries.length === 0) return null;
  return await manifestOf(earlier, piece, content).catch((thrown: unknown) => {
    if (codeOf(thrown) === 'BACKUP_DAMAGED') return null;
    throw thrown;
  });
}

interface SnapshotFindings {
  readonly sound: ArchivedSnapshot[];
  /** One message for each snapshot that cannot be restored. */
  readonly damaged: string[];
  readonly lostNotes: string[];
}

async function verifySnapshots(
  { store, identity }: Archive,
  onBytes: (bytes: number) => void,
): Promise<SnapshotFindings> {
  const { sound, damaged, lostNotes }: SnapshotFindings = { sound: [], damaged: [], lostNotes: [] };
  // Release 0.1.0 kept no copies.
  const isExpected = (name: string): boolean => identity.version > 1 || !name.includes('.copy.');
  for (const snapshot of identity.snapshots) {
    try {
      const copy = await openArchivedSnapshot(store, snapshot);
      lostNotes.push(...copy.lostNotes.filter(isExpected));
      await readWhole(copy, onBytes);
      sound.push(snapshot);
    } catch (thrown) {
      if (!(thrown instanceof SnapshotDamagedError)) throw thrown;
      damaged.push(`${thrown.message}\n  lost: the snapshot of ${snapshot.takenAt}`);
    }
  }
  return { sound, damaged, lostNotes };
}

/** Null where the piece begins inside a transaction: only the piece before it tells then. */
function ledgerBefore(piece: PieceRecord): LedgerState | null {
  const record = decodeBefore(piece);
  return record?.settled.index === piece.first - 1 ? new LedgerState(record, noMarks) : null;
}

/** Why the entries are not what the manifest says; null if they are. `ledger` takes them. */
function mismatchOf(
  piece: PieceRecord,
  entries: readonly Entry[],
  ledger: LedgerState | null,
): string | null {
  if (ledger === null) return null;
  try {
    for (const entry of entries) ledger.take(entry);
  } catch (thrown) {
    return `${pieceName(piece.first)}.log: ${messageOf(thrown)}`;
  }
  const isSame =
    ledger.logHash === piece.logHash && ledger.committed.toString() === piece.committed;
  return isSame ? null : `${pieceName(piece.first)}.log does not continue what is before it`;
}

function countOf(piece: PieceRecord | null): bigint {
  return GtidSet.parse(piece?.committed ?? '').count;
}
