import { codeOf, messageOf } from '../base/errors.ts';
import { GtidSet } from '../mysql-bridge/binlog/gtid-set.ts';
import { LedgerState } from '../mysql-bridge/ledger/ledger-state.ts';
import { SnapshotDamagedError } from '../raft/errors.ts';
import { type Archive, readPiece } from './archive.ts';
import type { RestorableSpan } from './archive-plan.ts';
import { type ArchiveFault, endOf, spanOf, stretchesOf } from './archive-plan.ts';
import { openArchivedSnapshot, readWhole } from './archived-snapshot.ts';
import { BackupError } from './errors.ts';
import type { ArchivedSnapshot } from './piece-record.ts';
import { decodeBefore, noMarks, type PieceRecord, pieceName } from './piece-record.ts';

/** What an archive is worth. */
export interface ArchiveReport {
  readonly pieces: number;
  readonly bytes: number;
  readonly transactions: bigint;
  /** The last log index that can be restored. */
  readonly restorableTo: number;
  /** Oldest first. */
  readonly spans: readonly RestorableSpan[];
  /** In words. */
  readonly damagedSnapshots: readonly string[];
  readonly faults: readonly ArchiveFault[];
}

/** Reads each object once, and believes none of the manifests. */
export async function verifyArchive(
  archive: Archive,
  onProgress: (share: number) => void,
): Promise<ArchiveReport> {
  const faults = [...archive.faults];
  const bytes = [...archive.pieces, ...archive.identity.snapshots].reduce(
    (sum, one) => sum + one.bytes,
    0,
  );
  let ledger: LedgerState | null = null;
  let before: PieceRecord | null = null;
  let readBytes = 0;
  for (const piece of archive.pieces) {
    const isNext: boolean = ledger !== null && ledger.index === piece.first - 1;
    const known: LedgerState | null = isNext ? ledger : ledgerBefore(piece);
    const what = await faultOf(archive, piece, known);
    ledger = what === null ? known : null;
    const { first: from, last: to } = piece;
    if (what !== null) faults.push({ from, to, after: endOf(before), until: endOf(piece), what });
    before = piece;
    readBytes += piece.bytes;
    onProgress(readBytes / bytes);
  }
  faults.sort((left, right) => left.from - right.from);
  const { sound: snapshots, damaged } = await verifySnapshots(archive, (more) => {
    readBytes += more;
    onProgress(readBytes / bytes);
  });
  const whole = archive.pieces.filter(({ first }) => !faults.some(({ from }) => from === first));
  const spans = stretchesOf(whole).flatMap(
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
  };
}

async function verifySnapshots(
  { store, identity }: Archive,
  onBytes: (bytes: number) => void,
): Promise<{ readonly sound: ArchivedSnapshot[]; readonly damaged: string[] }> {
  const [sound, damaged]: [ArchivedSnapshot[], string[]] = [[], []];
  for (const snapshot of identity.snapshots) {
    try {
      await readWhole(await openArchivedSnapshot(store, snapshot), onBytes);
      sound.push(snapshot);
    } catch (thrown) {
      if (!(thrown instanceof SnapshotDamagedError)) throw thrown;
      damaged.push(`${thrown.message}\n  lost: the snapshot of ${snapshot.takenAt}`);
    }
  }
  return { sound, damaged };
}

/** Null where the piece begins inside a transaction: only the piece before it tells then. */
function ledgerBefore(piece: PieceRecord): LedgerState | null {
  const record = decodeBefore(piece);
  return record?.settled.index === piece.first - 1 ? new LedgerState(record, noMarks) : null;
}

/** In words, what is wrong with a piece; null when it is right. `ledger` takes its entries. */
async function faultOf(
  archive: Archive,
  piece: PieceRecord,
  ledger: LedgerState | null,
): Promise<string | null> {
  try {
    const entries = await readPiece(archive, piece);
    if (ledger === null) return null;
    for (const entry of entries) ledger.take(entry);
    const isSame =
      ledger.logHash === piece.logHash && ledger.committed.toString() === piece.committed;
    return isSame ? null : `${pieceName(piece.first)}.log does not continue what is before it`;
  } catch (thrown) {
    if (codeOf(thrown) === 'BACKUP_INTERRUPTED') throw thrown;
    return thrown instanceof BackupError
      ? thrown.message
      : `${pieceName(piece.first)}.log: ${messageOf(thrown)}`;
  }
}

function countOf(piece: PieceRecord | null): bigint {
  return GtidSet.parse(piece?.committed ?? '').count;
}
