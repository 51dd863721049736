import { createHash } from 'node:crypto';
import { constants, createReadStream } from 'node:fs';
import { access, link, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile, syncDirectory } from '../../base/durable-files.ts';
import { exists } from '../../base/file-reader.ts';
import { adoptRefused } from './errors.ts';

// Lists, copies and moves the files that hold a server's data. Its binlogs, relay logs, keys,
// identity and persisted settings are not among them.

export interface DataFile {
  /** Relative to the data directory. */
  readonly path: string;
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

const dataPath =
  /^(?:ibdata\d+|ib_logfile\d+|undo_\d+)$|\.ib[du]$|\/.*\.(?:sdi|CS[MV])$|^#(?:clone|innodb_redo)\//;
/** The name of a schema's directory has neither a dot nor a plus. */
const foreignDirectory = /[.+]|^#innodb_temp$/;
const chunkBytes = 1024 * 1024;

/** `systemFiles` are the names in `innodb_data_file_path`. */
export async function listDataFiles(
  root: string,
  systemFiles: readonly string[],
): Promise<DataFiles> {
  const [directories, links] = [[''], [] as string[]];
  const files: DataFile[] = [];
  const take = async (path: string, isLink: boolean): Promise<void> => {
    const isData = dataPath.test(path) || systemFiles.includes(path);
    if (!isData && (path.includes('/') || foreignDirectory.test(path))) return;
    const found = await stat(join(root, path));
    if (!isData && !found.isDirectory()) return;
    if (isLink) links.push(path);
    if (found.isDirectory()) directories.push(path);
    else files.push({ path, bytes: found.size, changedMs: found.mtimeMs });
  };
  for (const directory of directories)
    for (const entry of await readdir(join(root, directory), { withFileTypes: true }))
      await take(join(directory, entry.name), entry.isSymbolicLink());
  return { root, directories, files, links };
}

export function fingerprintOf({ files }: DataFiles): string {
  const hash = createHash('sha256');
  for (const file of files) hash.update(JSON.stringify(file));
  return hash.digest('base64');
}

/** Each file appears whole, and one that `target` already has is kept. */
export async function copyDataFiles(
  { root, directories, files }: DataFiles,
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
  for (const { path, bytes } of files) {
    if (await exists(join(target, path))) await onChunk(bytes, false);
    else await replaceFile(join(target, path), chunksOf(join(root, path)));
  }
}

/** The first half of a move: both directories have the files, and the source is still whole. */
export async function linkDataFiles(
  { root, directories, files }: DataFiles,
  target: string,
): Promise<void> {
  for (const path of directories) {
    await access(join(root, path), constants.W_OK);
    await mkdir(join(target, path), { recursive: true, mode: 0o750 });
  }
  for (const { path } of files) {
    await access(join(root, path), constants.W_OK);
    await link(join(root, path), join(target, path));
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

export async function checkUnchanged(
  files: Promise<DataFiles>,
  fingerprint: string | null,
): Promise<DataFiles> {
  const found = await files;
  if (fingerprintOf(found) === fingerprint) return found;
  throw adoptRefused(
    `the files in ${found.root} have changed since the check; keep their server stopped, and run the same command again`,
  );
}
