import { createReadStream } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from '../../base/crc32.ts';
import { syncFolder } from '../../base/durable-files.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import type { SnapshotFile, SnapshotNote } from './snapshot-note.ts';

/** So few that a checksum over them holds up no heartbeat of Raft (HAZARDS H29). */
const readBytes = 256 * 1024;
/** A sync of more would keep commits on the same disk waiting. */
const unsyncedBytesMax = 8 * 1024 * 1024;

/** A snapshot wherever it lies: on this disk, at another node, in a backup. */
export interface SnapshotCopy {
  readonly note: SnapshotNote;
  /** The file at this place of the note's list, from this byte on. */
  read(file: number, from: number): AsyncIterable<Uint8Array>;
}

/** Told of each piece. `isNew` is false for what an earlier attempt has brought. */
export type OnPiece = (bytes: number, isNew: boolean) => Promise<void> | void;

export function readFrom(path: string, start: number): AsyncIterable<Uint8Array> {
  return createReadStream(path, { start, highWaterMark: readBytes });
}

/** Makes every file and folder below `directory` durable, and answers what they are. */
export async function settleFiles(directory: string, onPiece: OnPiece): Promise<SnapshotFile[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const paths = entries.map((entry) => {
    const path = join(entry.parentPath, entry.name).slice(directory.length + 1);
    return entry.isDirectory() ? `${path}/` : path;
  });
  const files: SnapshotFile[] = [];
  for (const path of paths.toSorted()) {
    await using file = await open(join(directory, path), 'r');
    const sum = isFolder({ path }) ? { bytes: 0, crc32: 0 } : await sumOf(file, onPiece);
    await file.sync();
    files.push({ path, ...sum });
  }
  await syncFolder(directory);
  return files;
}

/**
 * Writes the files of a snapshot into `directory`, durably, going on behind what is there. Rejects
 * with RAFT_SNAPSHOT_DAMAGED when the copy has other bytes than its note says.
 */
export async function receiveFiles(
  directory: string,
  copy: SnapshotCopy,
  onPiece: OnPiece,
): Promise<void> {
  const { files, index } = copy.note;
  const folders = ['', ...files.filter(isFolder).map(({ path }) => path)];
  for (const path of folders) await mkdir(join(directory, path), { recursive: true, mode: 0o750 });
  for (const [at, wanted] of files.entries()) {
    if (isFolder(wanted)) continue;
    const receive = (): Promise<boolean> =>
      receiveFile(join(directory, wanted.path), wanted, (from) => copy.read(at, from), onPiece);
    // The first time, a loss of power may have spoilt what was there.
    if (!((await receive()) || (await receive())))
      throw new SnapshotDamagedError(index, wanted.path);
  }
  for (const path of folders) await syncFolder(join(directory, path));
}

export function isFolder({ path }: Pick<SnapshotFile, 'path'>): boolean {
  return path.endsWith('/');
}

/** False when it is not what was wanted: it is removed then. */
async function receiveFile(
  path: string,
  wanted: SnapshotFile,
  read: (from: number) => AsyncIterable<Uint8Array>,
  onPiece: OnPiece,
): Promise<boolean> {
  await using file = await open(path, 'a+', 0o640);
  const sum = await sumOf(file, onPiece);
  let syncedBytes = sum.bytes;
  for await (const piece of sum.bytes < wanted.bytes ? read(sum.bytes) : []) {
    await file.appendFile(piece);
    sum.crc32 = crc32(piece, sum.crc32);
    sum.bytes += piece.length;
    if (sum.bytes > wanted.bytes) break;
    await onPiece(piece.length, true);
    if (sum.bytes - syncedBytes < unsyncedBytesMax) continue;
    await file.datasync();
    syncedBytes = sum.bytes;
  }
  const isRight = sum.bytes === wanted.bytes && sum.crc32 === wanted.crc32;
  await (isRight ? file.sync() : rm(path));
  return isRight;
}

async function sumOf(
  file: FileHandle,
  onPiece: OnPiece,
): Promise<{ bytes: number; crc32: number }> {
  const buffer = new Uint8Array(readBytes);
  const sum = { bytes: 0, crc32: 0 };
  for (;;) {
    const { bytesRead } = await file.read(buffer, 0, readBytes, sum.bytes);
    if (bytesRead === 0) return sum;
    sum.crc32 = crc32(buffer.subarray(0, bytesRead), sum.crc32);
    sum.bytes += bytesRead;
    await onPiece(bytesRead, false);
  }
}
