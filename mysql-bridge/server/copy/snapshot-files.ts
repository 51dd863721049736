import { createReadStream } from 'node:fs';
import { type FileHandle, mkdir, open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { syncDirectory } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { exists } from '../../../base/file-reader.ts';
import { listTree } from '../../../base/list-tree.ts';
import { TaskWindow } from '../../../base/task-window.ts';
import { SnapshotDamagedError } from '../../../raft/errors.ts';
import type { BlankPages, DamagedPage } from '../../formats/innodb/page-check.ts';
import { FileSum, PageDamagedError } from './file-sum.ts';
import type { SnapshotFile, SnapshotManifest } from './snapshot-manifest.ts';

/** Small enough that computing a checksum does not delay Raft's heartbeats (H29). */
const readBytes = 256 * 1024;
/** A larger sync would delay commits on the same disk. */
const unsyncedBytesMax = 8 * 1024 * 1024;
/**
 * The number of files that are written or synced at once. Node.js has four threads for file
 * operations, and the Raft log must always find a free one.
 */
const filesAtOnce = 3;

/** A readable snapshot: on this disk, on another node, or in a backup. */
export interface SnapshotCopy {
  readonly manifest: SnapshotManifest;
  /** Reads `manifest.files[file]`, starting at byte `from`. */
  read(file: number, from: number): AsyncIterable<Uint8Array>;
  /** With this, the first damaged page of each file is reported, and the copy is not refused. */
  readonly onDamagedPage?: (page: DamagedPage) => void;
  /** The directory of verified files that serve one rebuild only, which moves them into place. */
  readonly movableFrom?: string;
  /** Tells the copy's owner that `movableFrom` is gone. */
  readonly onMoved?: () => void;
}

/** Called for each chunk. `isNew` is false for data that was already on disk. */
export type OnChunk = (bytes: number, isNew: boolean) => Promise<void> | void;

export function readFrom(path: string, start: number): AsyncIterable<Uint8Array> {
  return createReadStream(path, { start, highWaterMark: readBytes });
}

/** A snapshot on this disk. A file that is gone reads as empty, so the reader finds damage. */
export function storedCopy(manifest: SnapshotManifest, directory: string): SnapshotCopy {
  return {
    manifest,
    async *read(file, from) {
      try {
        yield* readFrom(join(directory, manifest.files[file]?.path ?? ''), from);
      } catch (thrown) {
        if (codeOf(thrown) !== 'ENOENT' || !(await exists(dirname(directory)))) throw thrown;
      }
    },
  };
}

/**
 * Syncs every file and directory below `directory`, and returns their sizes and checksums. Rejects
 * with MYSQL_PAGE_DAMAGED at the first damaged page.
 */
export async function syncAndVerifyFiles(
  directory: string,
  onChunk: OnChunk,
  onBlank?: (blank: BlankPages) => void,
): Promise<SnapshotFile[]> {
  const entries = await listTree(directory);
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
    if (!isDirectory({ path })) await readInto(sum, file, buffer, onChunk);
    if (sum.damagedPage !== undefined) throw new PageDamagedError(sum.damagedPage);
    const blank = sum.pages.blankPages();
    if (blank !== null) onBlank?.(blank);
    files.push({ path, bytes: sum.bytes, crc32: sum.crc32 });
    await syncs.add(syncAndClose(file, opened.move()));
  }
  await syncs.finish();
  await syncDirectory(directory);
  return files;
}

/**
 * Writes the files of a snapshot durably into `directory`, and resumes partial files. Rejects with
 * RAFT_SNAPSHOT_DAMAGED if a file does not match the manifest, or has a damaged page.
 */
export async function receiveFiles(
  directory: string,
  copy: SnapshotCopy,
  onChunk: OnChunk,
): Promise<void> {
  const { files, index } = copy.manifest;
  const directories = ['', ...files.filter(isDirectory).map(({ path }) => path)];
  for (const path of directories)
    await mkdir(join(directory, path), { recursive: true, mode: 0o750 });
  const buffer = new Uint8Array(readBytes);
  await using syncs = new TaskWindow(filesAtOnce);
  const receive = async (at: number, wanted: SnapshotFile): Promise<boolean> => {
    const path = join(directory, wanted.path);
    await using opened = new AsyncDisposableStack();
    const file = opened.use(await open(path, 'a+', 0o640));
    const sum = new FileSum(wanted.path);
    await readInto(sum, file, buffer, onChunk);
    if (sum.bytes < wanted.bytes)
      await append(file, copy.read(at, sum.bytes), {
        sum,
        bytesMax: wanted.bytes,
        onChunk,
      });
    const isRight = sum.matches(wanted);
    if (isRight) expectIntactPages(sum, copy);
    await (isRight ? syncs.add(syncAndClose(file, opened.move())) : rm(path));
    return isRight;
  };
  for (const [at, wanted] of files.entries()) {
    if (isDirectory(wanted)) continue;
    // Try twice, because a power loss may have corrupted the partial file.
    if (!((await receive(at, wanted)) || (await receive(at, wanted))))
      throw new SnapshotDamagedError(index, wanted.path);
  }
  await syncs.finish();
  for (const path of directories) await syncDirectory(join(directory, path));
}

/** Reads a whole snapshot. Rejects as `receiveFiles` does. */
export async function verifyFiles(copy: SnapshotCopy, signal: AbortSignal): Promise<void> {
  const { files, index } = copy.manifest;
  for (const [at, wanted] of files.entries()) {
    if (isDirectory(wanted)) continue;
    const sum = new FileSum(wanted.path);
    for await (const chunk of copy.read(at, 0)) {
      signal.throwIfAborted();
      sum.take(chunk);
    }
    if (!sum.matches(wanted)) throw new SnapshotDamagedError(index, wanted.path);
    expectIntactPages(sum, copy);
  }
}

export function isDirectory({ path }: Pick<SnapshotFile, 'path'>): boolean {
  return path.endsWith('/');
}

function expectIntactPages({ damagedPage }: FileSum, copy: SnapshotCopy): void {
  if (damagedPage === undefined) return;
  const { page, file } = damagedPage;
  if (copy.onDamagedPage === undefined)
    throw new SnapshotDamagedError(copy.manifest.index, `page ${page} of ${file}`);
  copy.onDamagedPage(damagedPage);
}

/** Updates `sum` as the file grows. Stops early if the file grows past `bytesMax`. */
async function append(
  file: FileHandle,
  chunks: AsyncIterable<Uint8Array>,
  {
    sum,
    bytesMax,
    onChunk,
  }: { readonly sum: FileSum; readonly bytesMax: number; readonly onChunk: OnChunk },
): Promise<void> {
  let syncedBytes = sum.bytes;
  for await (const chunk of chunks) {
    await file.appendFile(chunk);
    sum.take(chunk);
    if (sum.bytes > bytesMax) break;
    await onChunk(chunk.length, true);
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
  onChunk: OnChunk,
): Promise<void> {
  for (;;) {
    const { bytesRead } = await file.read(buffer, 0, buffer.length, sum.bytes);
    if (bytesRead === 0) return;
    sum.take(buffer.subarray(0, bytesRead));
    await onChunk(bytesRead, false);
  }
}
