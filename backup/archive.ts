import { BytesError, concatBytes } from '../base/bytes.ts';
import { crc32 } from '../base/crc32.ts';
import { messageOf } from '../base/errors.ts';
import type { Entry } from '../raft/core/entry.ts';
import type { ArchivePlan } from './archive-plan.ts';
import { planArchive } from './archive-plan.ts';
import { BackupError } from './errors.ts';
import { FrameCutter } from './log-frames.ts';
import type { ArchiveIdentity, PieceRecord } from './piece-record.ts';
import {
  decodeArchiveIdentity,
  decodePieceRecord,
  firstOfPiece,
  partName,
  pieceName,
} from './piece-record.ts';
import type { ObjectStore } from './store/object-store.ts';
import { severalAtOnce } from './store/object-store.ts';

export const identityName = 'archive.json';

/** A backup as it lies in its store. */
export interface Archive extends ArchivePlan {
  readonly store: ObjectStore;
  readonly identity: ArchiveIdentity;
}

/** Null when nothing is there. Rejects with BACKUP_FOREIGN when something else is. */
export async function findArchive(store: ObjectStore): Promise<Archive | null> {
  // In this order: a backup that runs names a piece after it has written it.
  const told = await store.get(identityName);
  const names = await store.list();
  if (names.length === 0) return null;
  const identity = decodeArchiveIdentity(told);
  if (identity === null) {
    const message = `${store.place} is no backup: ${identityName} ${told === null ? 'is not there' : 'is damaged'}`;
    throw new BackupError('BACKUP_FOREIGN', message);
  }
  const firsts = names.map(firstOfPiece).filter((first) => first !== null);
  const listed = await severalAtOnce(firsts, async (first) => {
    const record = decodePieceRecord(await store.get(`${pieceName(first)}.json`));
    return { first, record: record?.first === first ? record : null };
  });
  return { store, identity, ...planArchive(listed, identity) };
}

/** Rejects with BACKUP_FOREIGN when there is none. */
export async function openArchive(store: ObjectStore): Promise<Archive> {
  const archive = await findArchive(store);
  if (archive !== null) return archive;
  throw new BackupError('BACKUP_FOREIGN', `there is no backup in ${store.place}`);
}

/** The entries of a piece, all of them right. Rejects with BACKUP_DAMAGED. */
export async function readPiece(
  { store }: Pick<Archive, 'store'>,
  piece: PieceRecord,
): Promise<readonly Entry[]> {
  const bytes = await readPieceBytes(store, piece);
  try {
    const entries = new FrameCutter()
      .push(bytes)
      .flatMap((frame) => (frame.kind === 'entry' ? [frame.entry] : []));
    const isWhole = entries.every(({ index }, at) => index === piece.first + at);
    if (isWhole && entries.length === piece.last - piece.first + 1) return entries;
    throw new BytesError('it does not hold what its manifest says');
  } catch (cause) {
    throw damaged(piece, messageOf(cause));
  }
}

/** Rejects with BACKUP_DAMAGED. */
export async function readPieceBytes(store: ObjectStore, piece: PieceRecord): Promise<Uint8Array> {
  let all = await readParts(store, piece);
  // A backup that runs may have joined the parts meanwhile.
  if (all.length < piece.bytes) all = await readParts(store, piece);
  if (all.length < piece.bytes)
    throw damaged(piece, `it has ${all.length} of ${piece.bytes} bytes`);
  const bytes = new Uint8Array(all.buffer, all.byteOffset, piece.bytes);
  if (crc32(bytes) !== piece.crc32) throw damaged(piece, 'its checksum is wrong');
  return bytes;
}

async function readParts(store: ObjectStore, { first, bytes }: PieceRecord): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for (let offset = 0; offset < bytes; ) {
    const part = await store.get(partName(first, offset));
    if (part === null || part.length === 0) break;
    parts.push(part);
    offset += part.length;
  }
  return concatBytes(parts);
}

function damaged({ first }: PieceRecord, reason: string): BackupError {
  return new BackupError('BACKUP_DAMAGED', `${partName(first, 0)} is damaged: ${reason}`);
}
