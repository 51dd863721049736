import { type FileHandle, open, readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { BytesError } from '../base/bytes.ts';
import { withDescriptor } from '../base/descriptors.ts';
import { codeOf } from '../base/errors.ts';
import { logStoreCorrupt } from './errors.ts';
import { decodeLiveTables } from './manifest-codec.ts';
import {
  type BlockHandle,
  blockTrailerLength,
  checkBlock,
  decodeFooter,
  decodeIndex,
  footerLength,
  type IndexEntry,
} from './table-codec.ts';

/** Adjacent blocks are read together, up to this size. */
const readBytesMax = 1024 * 1024;

/**
 * Checks LevelDB's tables before it opens: the footers and indexes of all, and the blocks of the
 * newest, up to `blockBytesMax`. Returns the tables whose blocks were not read, or rejects with
 * LOG_STORE_CORRUPT.
 */
export async function checkTablesBeforeOpen(
  directory: string,
  blockBytesMax: number,
): Promise<readonly string[]> {
  let blockBytes = 0;
  const unread: string[] = [];
  for (const path of await tablesOf(directory)) {
    const withBlocks = blockBytes < blockBytesMax;
    blockBytes += await checkTable(path, { withBlocks });
    if (!withBlocks) unread.push(path);
  }
  return unread;
}

/** Checks the tables that `checkTablesBeforeOpen` has left out. */
export async function checkTables(
  paths: readonly string[],
  onProgress?: (share: number) => void,
): Promise<void> {
  for (const [done, path] of paths.entries()) {
    onProgress?.(done / paths.length);
    await checkTable(path, { withBlocks: true });
  }
}

/** Checks one table, and returns its size: 0 if LevelDB has merged it into another meanwhile. */
async function checkTable(
  path: string,
  options: { readonly withBlocks: boolean },
): Promise<number> {
  await using file = await openIfThere(path);
  if (file === null) return 0;
  const { size } = await file.stat();
  await readTable(file, { size, ...options }).catch(async (thrown: unknown) => {
    if (!(thrown instanceof BytesError)) throw thrown;
    const reason = `table ${basename(path)}: ${thrown.message}`;
    if (await isLive(path)) throw logStoreCorrupt({ index: null, reason });
  });
  return size;
}

/** Lists the tables, newest first, because the newest hold the state of the log. */
async function tablesOf(directory: string): Promise<string[]> {
  const names = await withDescriptor(() => readdir(directory)).catch((thrown: unknown) => {
    if (codeOf(thrown) === 'ENOENT') return [];
    throw thrown;
  });
  return names
    .filter((name) => /^\d+\.(ldb|sst)$/.test(name))
    .toSorted((left, right) => tableNumber(right) - tableNumber(left))
    .map((name) => join(directory, name));
}

/**
 * Whether LevelDB's manifest lists the table. A table that a killed process left half written is
 * not listed, and may contain anything.
 */
async function isLive(path: string): Promise<boolean> {
  const directory = dirname(path);
  try {
    const current = await readFile(join(directory, 'CURRENT'), 'utf8');
    const manifest = await readFile(join(directory, basename(current.trim())));
    return decodeLiveTables(manifest).has(tableNumber(basename(path)));
  } catch (thrown) {
    // Without a readable manifest, assume that the table is in use.
    if (thrown instanceof BytesError || codeOf(thrown) === 'ENOENT') return true;
    throw thrown;
  }
}

function tableNumber(name: string): number {
  return Number.parseInt(name, 10);
}

/** Throws a `BytesError` for damage. */
async function readTable(
  file: FileHandle,
  { size, withBlocks }: { readonly size: number; readonly withBlocks: boolean },
): Promise<void> {
  if (size < footerLength) throw new BytesError(`it has ${size} bytes`);
  const footer = decodeFooter(await readExactly(file, size - footerLength, footerLength));
  checkBlock(await readBlocks(file, footer.metaindex, size));
  const entries = decodeIndex(checkBlock(await readBlocks(file, footer.index, size)));
  for (let start = 0; withBlocks && start < entries.length;) {
    const run = neighbours(entries, start);
    const offset = run[0]?.block.offset ?? 0;
    const length = run.reduce((sum, { block }) => sum + block.length + blockTrailerLength, 0);
    const bytes = await readBlocks(file, { offset, length: length - blockTrailerLength }, size);
    for (const { block } of run)
      checkBlock(bytes.subarray(block.offset - offset, endOf(block) - offset));
    start += run.length;
  }
}

/** Returns the adjacent blocks from `start` on that fit into one read. */
function neighbours(entries: readonly IndexEntry[], start: number): IndexEntry[] {
  const run: IndexEntry[] = [];
  let bytes = 0;
  for (let position = start; position < entries.length; position += 1) {
    const entry = entries[position];
    const previous = run.at(-1)?.block;
    if (entry === undefined) break;
    if (previous !== undefined && entry.block.offset !== endOf(previous)) break;
    bytes += entry.block.length + blockTrailerLength;
    if (previous !== undefined && bytes > readBytesMax) break;
    run.push(entry);
  }
  return run;
}

function endOf(block: BlockHandle): number {
  return block.offset + block.length + blockTrailerLength;
}

/** A block, or several in a row, with the trailer of the last. */
function readBlocks(file: FileHandle, block: BlockHandle, size: number): Promise<Uint8Array> {
  if (endOf(block) > size) throw new BytesError('it is shorter than its index says');
  return readExactly(file, block.offset, block.length + blockTrailerLength);
}

async function readExactly(file: FileHandle, offset: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  const { bytesRead } = await file.read(bytes, 0, length, offset);
  if (bytesRead !== length) throw new BytesError(`${length} bytes asked, ${bytesRead} read`);
  return bytes;
}

async function openIfThere(path: string): Promise<FileHandle | null> {
  try {
    return await withDescriptor(() => open(path, 'r'));
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw thrown;
  }
}
