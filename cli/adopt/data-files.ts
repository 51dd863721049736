import { createHash } from 'node:crypto';
import { constants, createReadStream } from 'node:fs';
import { access, link, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { replaceFile, syncDirectory } from '../../base/durable-files.ts';
import { exists } from '../../base/file-reader.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import type { SourceLayout } from './source-layout.ts';

// Lists, copies and moves the files that hold a server's data. Its binlogs, relay logs, keys,
// identity and persisted settings are not among them.

export interface DataFile {
  /** Relative to the new data directory. */
  readonly path: string;
  /** Where the source has it. */
  readonly from: string;
  readonly bytes: number;
  readonly changedMs: number;
}

export interface DataFiles {
  readonly root: string;
  readonly directories: readonly string[];
  readonly files: readonly DataFile[];
  /** Symbolic links in the place of such files or directories. */
  readonly links: readonly string[];
}

export const undoName: RegExp = /^undo_\d+(?:_trunc\.log)?$|\.ibu$/;
const tablePath =
  /\.ibd$|^(?:mysql|performance_schema)\/.*\.(?:sdi|CS[MV])$|^mysql\/\w+_log\.MY[DI]$|^#clone\//;
/** The name of a schema's directory has neither a dot nor a plus. */
const foreignDirectory = /[.+]|^#innodb_(?:temp|redo)$/;
const chunkBytes = 1024 * 1024;

/** `version` is that of the MySQL that wrote the files. */
export async function listDataFiles(layout: SourceLayout, version: string): Promise<DataFiles> {
  const { root, systemFiles, undoDirectories, redoDirectory } = layout;
  const [directories, links] = [[''], [] as string[]];
  const files = new Map<string, DataFile>();
  /** `place` returns the path in the copy, or null for a file that stays out of it. */
  const scan = async (directory: string, place: (from: string) => string | null): Promise<void> => {
    if (!(await exists(directory))) return;
    for (const entry of await readdir(directory, { withFileTypes: true })) {
      const from = join(directory, entry.name);
      const path = place(from);
      if (path === null) continue;
      if (entry.isSymbolicLink()) links.push(relative(root, from));
      const { size: bytes, mtimeMs: changedMs } = await stat(from);
      files.set(from, { path, from, bytes, changedMs });
    }
  };
  for (const entry of await readdir(root, { withFileTypes: true })) {
    if (foreignDirectory.test(entry.name)) continue;
    if (!(await stat(join(root, entry.name)).catch(() => null))?.isDirectory()) continue;
    if (entry.isSymbolicLink()) links.push(entry.name);
    directories.push(entry.name);
  }
  const shared = (from: string): string | null =>
    undoName.test(basename(from)) || systemFiles.includes(from) ? basename(from) : null;
  for (const directory of directories)
    await scan(join(root, directory), (from) =>
      tablePath.test(relative(root, from)) ? relative(root, from) : shared(from),
    );
  for (const directory of new Set([...undoDirectories, ...systemFiles.map(dirname)]))
    await scan(directory, shared);
  const redo = versionNumber(version) < 80_030 ? '' : '#innodb_redo';
  const redoName = redo === '' ? /^ib_logfile\d+$/ : /^#ib_redo\d+$/;
  await scan(join(redoDirectory, redo), (from) =>
    redoName.test(basename(from)) ? join(redo, basename(from)) : null,
  );
  return { root, directories: [...directories, redo], files: [...files.values()], links };
}

export function fingerprintOf({ files }: DataFiles): string {
  const hash = createHash('sha256');
  for (const { path, bytes, changedMs } of files)
    hash.update(JSON.stringify({ path, bytes, changedMs }));
  return hash.digest('base64');
}

export function bytesOf(files: readonly DataFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Whether the file has the same place in the copy. A take-over copies the others. */
export function isInPlace({ root }: DataFiles, { path, from }: DataFile): boolean {
  return from === join(root, path);
}

/** Each file appears whole, and one that `target` already has is kept. */
export async function copyDataFiles(
  { directories, files }: DataFiles,
  target: string,
  onChunk: (bytes: number, isNew: boolean) => Promise<void> | void,
): Promise<void> {
  async function* chunksOf(path: string): AsyncGenerator<Buffer> {
    for await (const chunk of createReadStream(path, { highWaterMark: chunkBytes })) {
      await onChunk(chunk.length, true);
      yield chunk;
    }
  }
  for (const path of directories) await mkdir(join(target, path), { recursive: true, mode: 0o750 });
  for (const { path, from, bytes } of files) {
    if (await exists(join(target, path))) await onChunk(bytes, false);
    else await replaceFile(join(target, path), chunksOf(from));
  }
}

/** The first half of a move: both directories have the files, and the source is still whole. */
export async function linkDataFiles(found: DataFiles, target: string): Promise<void> {
  for (const { path, from } of found.files.filter((file) => isInPlace(found, file))) {
    for (const written of [from, dirname(from)]) await access(written, constants.W_OK);
    await mkdir(dirname(join(target, path)), { recursive: true, mode: 0o750 });
    await link(from, join(target, path));
  }
}

/** The second half. The data dictionary goes first, because no server starts without it. */
export async function unlinkDataFiles(root: string, target: string): Promise<void> {
  const directories = new Set<string>();
  for (const path of ['mysql.ibd', ...(await readdir(target, { recursive: true }))]) {
    if (!(await isLinked(root, target, path))) continue;
    await rm(join(root, path));
    directories.add(dirname(join(root, path)));
  }
  for (const directory of directories) await syncDirectory(directory);
}

/** Whether both directories have the very same file. */
export async function isLinked(root: string, target: string, path = 'mysql.ibd'): Promise<boolean> {
  const [old, kept] = await Promise.all(
    [root, target].map((directory) =>
      stat(join(directory, path), { bigint: true }).catch(() => undefined),
    ),
  );
  return old !== undefined && old.ino === kept?.ino && old.dev === kept.dev;
}
