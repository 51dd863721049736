import { assert } from '../base/assert.ts';
import { LedgerState } from '../mysql-bridge/replication/ledger/ledger-state.ts';
import { type ReadableLog, readLog } from '../mysql-bridge/replication/ledger/log-reader.ts';
import type { Entry } from '../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../raft/core/types.ts';
import type { Archive } from './archive-state.ts';
import { BackupError } from './errors.ts';
import { readPieceContent } from './piece-content.ts';
import { decodeBefore, noMarks, type PieceRecord, pieceName } from './piece-record.ts';

/** The dump and its look-ahead may read different pieces. This bounds the memory of a restore. */
const piecesKept = 2;

/**
 * An archive as a log that ends at `last`, all of it committed: to whoever follows it, what came
 * later does not exist.
 */
export class ArchiveLog implements ReadableLog {
  readonly status: ReadableLog['status'];
  readonly #archive: Pick<Archive, 'store' | 'pieces'>;
  /** The piece that was used last comes last. */
  readonly #kept = new Map<number, Promise<readonly Entry[]>>();

  constructor(
    archive: Pick<Archive, 'store' | 'pieces'>,
    last: LogIndex,
    first: number = archive.pieces[0]?.first ?? 1,
  ) {
    this.#archive = archive;
    this.status = {
      firstIndex: logIndex(first),
      lastIndex: last,
      commitIndex: last,
      leaderReadyIndex: last,
      isTailDecided: true,
    };
  }

  async read(range: {
    readonly first: LogIndex;
    readonly last: LogIndex;
    readonly bytesMax: number;
  }): Promise<readonly Entry[]> {
    const { first, last, bytesMax } = range;
    const piece = pieceAt(this.#archive.pieces, first);
    const entries = await this.#entriesOf(piece);
    const found: Entry[] = [];
    let bytes = 0;
    for (let at = first - piece.first; bytes < bytesMax; at += 1) {
      const entry = entries[at];
      if (entry === undefined || entry.index > last) break;
      found.push(entry);
      bytes += entry.payload.length;
    }
    return found;
  }

  /** It never changes. */
  onChange(): () => void {
    return () => undefined;
  }

  #entriesOf(piece: PieceRecord): Promise<readonly Entry[]> {
    const known = this.#kept.get(piece.first);
    if (known !== undefined) {
      this.#kept.delete(piece.first);
      this.#kept.set(piece.first, known);
      return known;
    }
    const entries = readPieceContent(this.#archive.store, piece).then((content) => {
      if (content.damage !== null) throw new BackupError('BACKUP_DAMAGED', content.damage);
      return content.entries;
    });
    this.#kept.set(piece.first, entries);
    const [oldest] = this.#kept.keys();
    if (this.#kept.size > piecesKept && oldest !== undefined) this.#kept.delete(oldest);
    return entries;
  }
}

/** Rejects with BACKUP_DAMAGED when no piece has that entry. */
export function pieceAt(pieces: readonly PieceRecord[], index: number): PieceRecord {
  let low = 0;
  let high = pieces.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((pieces[middle]?.last ?? 0) < index) low = middle + 1;
    else high = middle;
  }
  const piece = pieces[low];
  if (piece !== undefined && piece.first <= index) return piece;
  throw new BackupError('BACKUP_DAMAGED', `no piece has log index ${index}`);
}

/** What a ledger knows of the log up to `last`, read from the piece that has it. */
export async function ledgerAt(
  archive: Pick<Archive, 'store' | 'pieces'>,
  last: LogIndex,
): Promise<LedgerState> {
  // Behind a snapshot, a piece may be all that tells of the entry in front of it.
  const next = archive.pieces.find((one) => one.first === last + 1);
  const piece = next ?? pieceAt(archive.pieces, last);
  const before = decodeBefore(piece);
  if (before === null) {
    const message = `${pieceName(piece.first)}.json does not say what was before it`;
    throw new BackupError('BACKUP_DAMAGED', message);
  }
  const state = new LedgerState(before, noMarks);
  const first = logIndex(before.settled.index + 1);
  for await (const entries of readLog(new ArchiveLog(archive, last), { first, last }))
    for (const entry of entries) state.take(entry);
  assert(state.index === last, 'the log was read to its end');
  return state;
}
