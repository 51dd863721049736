import { createReadStream, existsSync } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { syncFolder } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { TaskWindow } from '../../../base/task-window.ts';
import { SnapshotDamagedError } from '../../../raft/errors.ts';
import type { DamagedPage } from '../server/page-check.ts';
import { FileSum, PageDamagedError } from './file-sum.ts';
import type { SnapshotFile, SnapshotNote } from './snapshot-note.ts';

/** So few that a checksum over them holds up no heartbeat of Raft (HAZARDS H29). */
const readBytes = 256 * 1024;
/** A sync of more would keep commits on the same disk waiting. */
const unsyncedBytesMax = 8 * 1024 * 1024;
/**
 * So many files are written or synced at once. Node.js has four threads for file operations, and
 * the Raft log must always find a free one.
 */
const filesAtOnce = 3;

/** A snapshot wherever it lies: on this disk, at another node, in a backup. */
export interface SnapshotCopy {
  readonly note: SnapshotNote;
  /** The file at this place of the note's list, from this byte on. */
  read(file: number, from: number): AsyncIterable<Uint8Array>;
  /** With this, the first damaged page of each file is reported, and the copy is not refused. */
  readonly onDamagedPage?: (page: DamagedPage) => void;
  /** The directory of verified files that serve one rebuild only, which moves them into place. */
  readonly movableFrom?: string;
}

/** Told of each piece. `isNew` is false for what an earlier attempt has brought. */
export type OnPiece = (bytes: number, isNew: boolean) => Promise<void> | void;

export function readFrom(path: string, start: number): AsyncIterable<Uint8Array> {
  return createReadStream(path, { start, highWaterMark: readBytes });
}

/** A snapshot on this disk. A file that is gone reads as empty, so the reader finds damage. */
export function storedCopy(note: SnapshotNote, directory: string): SnapshotCopy {
  return {
    note,
    async *read(file, from) {
      try {
        yield* readFrom(join(directory, note.files[file]?.path ?? ''), from);
      } catch (thrown) {
        if (codeOf(thrown) !== 'ENOENT' || !existsSync(dirname(directory))) throw thrown;
      }
    },
  };
}

/**
 * Makes every file and folder below `directory` durable, and answers what they are. Rejects with
 * MYSQL_PAGE_DAMAGED at the first damaged page.
 */
export async function settleFiles(directory: string, onPiece: OnPiece): Promise<SnapshotFile[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const paths = entries.map((entry) => {
    const path = join(entry.parentPath, entry.name).slice(directory.length + 1);
    return entry.isDirectory() ? `${path}/` : path;
  });
  const files: SnapshotFile[] = [];
  const buffer = new Uint8Array(readBytes);
  await using syncs = new TaskWindow(filesAtOnce);
  for (const path of paths.toSorted()) {
    await using opened = new AsyncDisposableStack();
    const file = opened.use(await open(join(directory, path), 'r'));
    const sum = new FileSum(path);
    if (!isFolder({ path })) await readInto(sum, file, buffer, onPiece);
    if (sum.damagedPage !== undefined) throw new PageDamagedError(sum.damagedPage);
    files.push({ path, bytes: sum.bytes, crc32: sum.crc32 });
    await syncs.add(syncAndClose(file, opened.move()));
  }
  await syncs.finish();
  await syncFolder(directory);
  return files;
}

/**
 * Writes the files of a snapshot into `directory`, durably, going on behind what is there. Rejects
 * with RAFT_SNAPSHOT_DAMAGED when the copy has other bytes than its note says, or a damaged page.
 */
export async function receiveFiles(
  directory: string,
  copy: SnapshotCopy,
  onPiece: OnPiece,
): Promise<void> {
  const { files, index } = copy.note;
  const folders = ['', ...files.filter(isFolder).map(({ path }) => path)];
  for (const path of folders) await mkdir(join(directory, path), { recursive: true, mode: 0o750 });
  const buffer = new Uint8Array(readBytes);
  await using syncs = new TaskWindow(filesAtOnce);
  const receive = async (at: number, wanted: SnapshotFile): Promise<boolean> => {
    const path = join(directory, wanted.path);
    await using opened = new AsyncDisposableStack();
    const file = opened.use(await open(path, 'a+', 0o640));
    const sum = new FileSum(wanted.path);
    await readInto(sum, file, buffer, onPiece);
    if (sum.bytes < wanted.bytes)
      await append(file, copy.read(at, sum.bytes), { sum, bytesMax: wanted.bytes, onPiece });
    const isRight = sum.matches(wanted);
    if (isRight) expectIntactPages(sum, copy);
    await (isRight ? syncs.add(syncAndClose(file, opened.move())) : rm(path));
    return isRight;
  };
  for (const [at, wanted] of files.entries()) {
    if (isFolder(wanted)) continue;
    // The first time, a loss of power may have spoilt what was there.
    if (!((await receive(at, wanted)) || (await receive(at, wanted))))
      throw new SnapshotDamagedError(index, wanted.path);
  }
  await syncs.finish();
  for (const path of folders) await syncFolder(join(directory, path));
}

/** Reads a whole snapshot. Rejects as `receiveFiles` does. */
export async function verifyFiles(copy: SnapshotCopy, signal: AbortSignal): Promise<void> {
  const { files, index } = copy.note;
  for (const [at, wanted] of files.entries()) {
    if (isFolder(wanted)) continue;
    const sum = new FileSum(wanted.path);
    for await (const piece of copy.read(at, 0)) {
      signal.throwIfAborted();
      sum.take(piece);
    }
    if (!sum.matches(wanted)) throw new SnapshotDamagedError(index, wanted.path);
    expectIntactPages(sum, copy);
  }
}

export function isFolder({ path }: Pick<SnapshotFile, 'path'>): boolean {
  return path.endsWith('/');
}

function expectIntactPages({ damagedPage }: FileSum, copy: SnapshotCopy): void {
  if (damagedPage === undefined) return;
  const { page, file } = damagedPage;
  if (copy.onDamagedPage === undefined)
    throw new SnapshotDamagedError(copy.note.index, `page ${page} of ${file}`);
  copy.onDamagedPage(damagedPage);
}

/** Updates `sum` as the file grows. Stops early if the file grows past `bytesMax`. */
async function append(
  file: FileHandle,
  pieces: AsyncIterable<Uint8Array>,
  {
    sum,
    bytesMax,
    onPiece,
  }: { readonly sum: FileSum; readonly bytesMax: number; readonly onPiece: OnPiece },
): Promise<void> {
  let syncedBytes = sum.bytes;
  for await (const piece of pieces) {
    await file.appendFile(piece);
    sum.take(piece);
    if (sum.bytes > bytesMax) break;
    await onPiece(piece.length, true);
    if (sum.bytes - syncedBytes < unsyncedBytesMax) continue;
    await file.datasync();
    syncedBytes = sum.bytes;
  }
}

async function syncAndClose(file: FileHandle, opened: AsyncDisposable): Promise<void> {
  await using _closing = opened;
  await file.sync();
}

async function readInto(
  sum: FileSum,
  file: FileHandle,
  buffer: Uint8Array,
  onPiece: OnPiece,
): Promise<void> {
  for (;;) {
    const { bytesRead } = await file.read(buffer, 0, buffer.length, sum.bytes);
    if (bytesRead === 0) return;
    sum.take(buffer.subarray(0, bytesRead));
    await onPiece(bytesRead, false);
  }
}
