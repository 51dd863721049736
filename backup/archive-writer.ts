import { randomUUID } from 'node:crypto';
import { assert } from '../base/assert.ts';
import { emptyRecord, LedgerState } from '../mysql-bridge/replication/ledger/ledger-state.ts';
import type { SnapshotNote } from '../mysql-bridge/replication/snapshot/snapshot-note.ts';
import { recordOf } from '../mysql-bridge/replication/snapshot/snapshot-note.ts';
import type { Entry } from '../raft/core/entry.ts';
import { logIndex } from '../raft/core/types.ts';
import { openArchive } from './archive.ts';
import { ledgerAt } from './archive-log.ts';
import type { ArchiveClaim, ClaimedArchive } from './archive-owner.ts';
import { checkOwner, claimArchive, putIdentity } from './archive-owner.ts';
import { planArchive } from './archive-plan.ts';
import type { Archive } from './archive-state.ts';
import { repairNote, snapshotName } from './archived-snapshot.ts';
import { BackupError } from './errors.ts';
import { encodeFrames } from './log-frames.ts';
import { PartBuilder } from './part-builder.ts';
import { readPieceContent, unpacked } from './piece-content.ts';
import type { ArchiveIdentity, PieceRecord } from './piece-record.ts';
import {
  encodeBefore,
  encodePieceRecord,
  laterPartOffset,
  noMarks,
  partName,
  pieceName,
} from './piece-record.ts';
import { commitTimeOf } from './read-entry.ts';
import { manifestOf } from './rebuild-index.ts';
import type { ObjectStore } from './store/object-store.ts';
import { severalAtOnce } from './store/object-store.ts';

/** A piece ends with the entry that makes it as long as this, or when it has so many parts. */
const defaultPieceBytes = 64 * 1024 * 1024;
const partsMax = 600;

export interface ArchiveWriterOptions extends Omit<ArchiveClaim, 'writer'> {
  /** The id under which this process writes; by default a new one. */
  readonly writer?: string;
  /** See `defaultPieceBytes`. */
  readonly pieceBytes?: number;
}

/** What is known of the open piece, besides what its ledger tells. */
interface OpenPiece extends Pick<PieceRecord, 'before' | 'first' | 'previousLast'> {
  /** The parts in the store, compressed or not. They are kept to be joined. */
  readonly parts: { readonly offset: number; readonly stored: Uint8Array }[];
  bytes: number;
  crc32: number;
  earliestCommit: string | null;
  latestCommit: string | null;
}

/**
 * Appends committed entries to an archive. What is written counts once the manifest of its piece
 * says so, which is replaced whole: a kill or a power cut leaves no half piece. After a rejection,
 * open it anew.
 */
export class ArchiveWriter {
  /** The damage that was found when the archive was opened, and is being repaired. */
  readonly repairs: string[] = [];
  readonly #store: ObjectStore;
  readonly #pieceBytes: number;
  #identity: ArchiveIdentity;
  #pieces: readonly PieceRecord[] = [];
  #ledger = new LedgerState(emptyRecord(noMarks.marksMax), noMarks);
  #piece: OpenPiece | null = null;
  /** The entries that are not saved yet; null if there are none. */
  #waiting: PartBuilder | null = null;
  #completeUntil: string | null = null;
  #noted: Promise<unknown> = Promise.resolve();

  /**
   * Goes on with the archive that is there. Rejects with BACKUP_FOREIGN when the store has
   * another cluster's, or something else; with BACKUP_DAMAGED when its end cannot be read.
   */
  static async open(options: ArchiveWriterOptions): Promise<ArchiveWriter> {
    const claimed = await claimArchive({ ...options, writer: options.writer ?? randomUUID() });
    const found = await openArchive(claimed.store);
    const lostEnd = found.faults.find(({ to }) => to === null);
    if (lostEnd !== undefined)
      throw new BackupError('BACKUP_DAMAGED', `${found.store.place}: ${lostEnd.what}`);
    const writer = new ArchiveWriter(claimed, options.pieceBytes ?? defaultPieceBytes);
    for (const name of new Set([...claimed.repaired, ...found.rebuilt]))
      writer.repairs.push(`${name} was damaged or missing`);
    await writer.#resume(found);
    return writer;
  }

  private constructor({ store, identity }: ClaimedArchive, pieceBytes: number) {
    this.#store = store;
    this.#identity = identity;
    this.#pieceBytes = pieceBytes;
  }

  /** The archive as far as it is saved. */
  get archive(): Archive {
    const listed = this.#pieces.map((record) => ({ first: record.first, record }));
    const plan = planArchive(listed, this.#identity);
    return { store: this.#store, identity: this.#identity, rebuilt: [], ...plan };
  }

  /** Whether all entries that were added are in the store. */
  get isSaved(): boolean {
    return (this.#pieces.at(-1)?.last ?? 0) === this.#ledger.index;
  }

  /** All that the archive knows of the log so far. */
  get ledger(): Pick<LedgerState, 'index' | 'settled' | 'logHash' | 'committed'> {
    return this.#ledger;
  }

  /** The next entry of the log, and its frame. It counts once `save` has settled. */
  async add(entry: Entry, frame: Uint8Array = encodeFrames([entry])): Promise<void> {
    // A piece that is long enough ends only now: until then it tells up to when all is there.
    const { bytes = 0, parts = [] } = this.#piece ?? {};
    const waitingBytes = this.#waiting?.bytes ?? 0;
    if (bytes + waitingBytes >= this.#pieceBytes || parts.length >= partsMax)
      await this.#endPiece();
    const piece = this.#piece ?? this.#beginPiece();
    this.#ledger.take(entry);
    const commitMs = commitTimeOf(entry);
    if (commitMs !== null) {
      const time = new Date(commitMs).toISOString();
      if (time <= (piece.earliestCommit ?? time)) piece.earliestCommit = time;
      if (time >= (piece.latestCommit ?? time)) piece.latestCommit = time;
    }
    this.#waiting ??= new PartBuilder({ isCompressed: this.#isCompressed, crc32: piece.crc32 });
    this.#waiting.add(frame);
  }

  /** `completeAtMs`: whatever was acknowledged before it has been added; null: nobody knows. */
  async save(completeAtMs: number | null): Promise<void> {
    if (completeAtMs !== null) this.#completeUntil = new Date(completeAtMs).toISOString();
    const piece = this.#piece;
    if (piece === null) return;
    await this.#checkOwner();
    if (this.#waiting !== null) {
      const { bytes, crc32, stored } = await this.#waiting.finish();
      await this.#store.put(partName(piece.first, piece.bytes), stored);
      // A successor must see the first part of a piece if its manifest can still arrive.
      if (piece.bytes === 0) await this.#checkOwner();
      piece.parts.push({ offset: piece.bytes, stored });
      piece.bytes += bytes;
      piece.crc32 = crc32;
      this.#waiting = null;
    }
    const { parts: _parts, ...sums } = piece;
    const { index: last, logHash, committed } = this.#ledger;
    const record: PieceRecord = {
      ...sums,
      version: 1,
      last,
      logHash,
      committed: committed.toString(),
      completeUntil: this.#completeUntil,
    };
    await this.#putManifest(record);
    this.#pieces = [...this.#pieces.filter(({ first }) => first !== piece.first), record];
    if (this.#identity.newestPiece !== piece.first)
      await this.note(() => ({ newestPiece: piece.first }));
  }

  /** No node has the next entry: the log goes on behind a snapshot that the archive has. */
  async leapTo(note: SnapshotNote): Promise<void> {
    assert(note.index > this.#ledger.index, 'an archive leaps forward');
    await this.#endPiece();
    const previousLast = this.#pieces.at(-1)?.last;
    if (previousLast === undefined) await this.note(() => ({ oldestPiece: note.index + 1 }));
    this.#ledger = new LedgerState(recordOf(note), noMarks);
    this.#piece = { ...this.#beginPiece(), previousLast };
    this.#completeUntil = null;
    await this.save(null);
  }

  /** Changes `archive.json`. May be called at any time, also while entries are added. */
  note(change: (identity: ArchiveIdentity) => Partial<ArchiveIdentity>): Promise<void> {
    const noted = this.#noted.then(async () => {
      const identity = { ...this.#identity, ...change(this.#identity) };
      await this.#checkOwner();
      await putIdentity(this.#store, identity);
      this.#identity = identity;
      this.#pieces = this.#pieces.filter(({ first }) => first >= identity.oldestPiece);
    });
    this.#noted = noted.catch(() => undefined);
    return noted;
  }

  /** Removes the objects that no longer count. Not while a snapshot is being archived. */
  async sweep(): Promise<void> {
    const { oldestPiece, snapshots } = this.#identity;
    const isDead = (name: string): boolean =>
      name.startsWith('snapshot.')
        ? !snapshots.some((snapshot) => name.startsWith(`${snapshotName(snapshot)}.`))
        : /^\d{15}\./.test(name) && Number(name.slice(0, 15)) < oldestPiece;
    const dead = (await this.#store.list()).filter(isDead);
    // After the listing, so that no object of a successor is in it.
    await this.#checkOwner();
    await severalAtOnce(dead, (name) => this.#store.remove(name));
  }

  /** Whatever follows the newest manifest's end, or a damaged part, is copied again. */
  async #resume(found: Archive): Promise<void> {
    const names = await this.#store.list();
    await this.#checkOwner();
    for (const piece of found.pieces)
      if (found.rebuilt.includes(`${pieceName(piece.first)}.json`)) await this.#putManifest(piece);
    for (const snapshot of found.identity.snapshots) await repairNote(this.#store, snapshot);
    const stored = found.pieces.at(-1);
    if (stored === undefined) return await this.note(() => ({ oldestPiece: 1 }));
    const content = await readPieceContent(this.#store, stored);
    if (content.damage !== null) this.repairs.push(content.damage);
    const newest = content.damage === null ? stored : await manifestOf(found, stored, content);
    // From now on the store refuses a manifest that the former writer still has under way.
    await this.#putManifest(newest);
    this.#pieces = found.pieces.with(-1, newest);
    this.#ledger = await ledgerAt(this.archive, logIndex(newest.last));
    this.#completeUntil = newest.completeUntil;
    const { bytes } = content;
    this.#piece = { ...newest, parts: bytes.length === 0 ? [] : [{ offset: 0, stored: bytes }] };
    const { first, last } = newest;
    const later = names.filter((name) => (laterPartOffset(name, first) ?? Infinity) < stored.bytes);
    await this.#join(first, this.#piece.parts, later);
    // The former writer has begun another piece here, whose manifest may still arrive.
    if (last >= first && names.includes(partName(last + 1, 0))) this.#piece = null;
  }

  #beginPiece(): OpenPiece {
    const sums = { bytes: 0, crc32: 0, earliestCommit: null, latestCommit: null };
    this.#piece = {
      first: this.#ledger.index + 1,
      before: encodeBefore(this.#ledger.record),
      parts: [],
      ...sums,
    };
    return this.#piece;
  }

  async #endPiece(): Promise<void> {
    await this.save(null);
    const { first = 0, parts = [] } = this.#piece ?? {};
    const later = parts.slice(1).map(({ offset }) => partName(first, offset));
    if (later.length > 0) {
      // A successor that has not seen the last part would continue with a part of the same name.
      await this.#checkOwner();
      await this.#join(first, parts, later);
    }
    this.#piece = null;
  }

  /** The first part becomes the whole piece. A reader then asks for no other. */
  async #join(first: number, parts: OpenPiece['parts'], later: readonly string[]): Promise<void> {
    if (parts.length > 0) {
      const whole = new PartBuilder({ isCompressed: this.#isCompressed, crc32: 0 });
      for (const { stored } of parts) whole.add(await unpacked(stored));
      await this.#store.put(partName(first, 0), (await whole.finish()).stored);
    }
    await severalAtOnce(later, (name) => this.#store.remove(name));
  }

  get #isCompressed(): boolean {
    return this.#identity.version > 1;
  }

  async #putManifest(record: PieceRecord): Promise<void> {
    const bytes = encodePieceRecord({ ...record, writer: this.#identity.writer });
    await this.#store.put(`${pieceName(record.first)}.json`, bytes);
  }

  #checkOwner(): Promise<void> {
    return checkOwner(this.#store, this.#identity.writer);
  }
}
