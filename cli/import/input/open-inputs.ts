import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, readdir, stat, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { ImportError } from '../errors.ts';
import { ByteStream, type Chunks } from './byte-stream.ts';
import { fileAt, type InputFile } from './input-file.ts';
import { isMydumperFile, mydumperFiles } from './mydumper.ts';
import { filesInZip } from './zip-archive.ts';

/** The SQL files that the arguments of the command stand for. */
export interface OpenedInputs {
  /** In the order in which they run. */
  readonly files: readonly InputFile[];
  /** The labels of the other files in a directory or an archive. */
  readonly ignored: readonly string[];
  readonly isMydumper: boolean;
}

export const sqlFileName = /\.sql(?:\.(?:gz|zst|xz|bz2))?$/i;
/** Numbers count by value, so that `2.sql` comes before `10.sql`. */
const nameOrder = new Intl.Collator('en', { numeric: true });

/** Each path is a file, a directory, a zip archive, a pipe, or `-` for standard input. */
export async function openInputs(
  paths: readonly string[],
  resources: AsyncDisposableStack,
): Promise<OpenedInputs> {
  const opened: OpenedInputs[] = [];
  for (const path of paths) {
    try {
      opened.push(await openInput(path, resources));
    } catch (cause) {
      if (cause instanceof ImportError) throw cause;
      const message =
        codeOf(cause) === 'ENOENT'
          ? `there is no file ${path}; a server is written as USER@HOST:PORT`
          : `cannot read ${path === '-' ? 'standard input' : path}: ${messageOf(cause)}`;
      throw new ImportError('IMPORT_SOURCE_FAILED', message, cause);
    }
  }
  return {
    files: opened.flatMap(({ files }) => files),
    ignored: opened.flatMap(({ ignored }) => ignored),
    isMydumper: opened.every(({ isMydumper }) => isMydumper),
  };
}

async function openInput(path: string, resources: AsyncDisposableStack): Promise<OpenedInputs> {
  const found = path === '-' ? null : await stat(path);
  if (found?.isDirectory()) return await chooseFiles(path, await filesInDirectory(path));
  if (found === null && process.stdin.isTTY)
    throw new Error('it is a terminal; pipe a dump into it');
  const stored = found?.isFile()
    ? path
    : await spool(found === null ? process.stdin : createReadStream(path), resources);
  const file = await fileAt(stored);
  const label = stored === path ? file.label : path.replace(/^-$/, 'standard input');
  if (await isZip(file))
    return await chooseFiles(label, await filesInZip(stored, label, resources));
  const files = [stored === path ? file : { ...file, label, path: null }];
  return { files, ignored: [], isMydumper: false };
}

async function filesInDirectory(path: string): Promise<readonly InputFile[]> {
  const files: InputFile[] = [];
  for (const entry of await readdir(path, { withFileTypes: true })) {
    const file = await fileAt(join(path, entry.name));
    files.push(
      entry.isDirectory() ? { ...file, name: `${file.name}/`, label: `${file.label}/` } : file,
    );
  }
  return files;
}

/**
 * The input is read twice, so a pipe is copied to a temporary file. The file is unlinked at once:
 * it disappears with this process, however that ends.
 */
async function spool(chunks: Chunks, resources: AsyncDisposableStack): Promise<string> {
  const path = join(tmpdir(), `binraft-import-${randomUUID()}`);
  const handle = resources.use(await open(path, 'wx', 0o600));
  await unlink(path);
  try {
    await handle.writeFile(chunks);
  } catch (cause) {
    throw new Error(`copying it to ${tmpdir()} failed (${messageOf(cause)}); set TMPDIR`, {
      cause,
    });
  }
  return `/proc/self/fd/${handle.fd}`;
}

async function isZip(file: InputFile): Promise<boolean> {
  const stream = new ByteStream(file.read());
  const magic = (await stream.peek(4)).toString('hex');
  await stream.close();
  return magic === '504b0304' || magic === '504b0506';
}

async function chooseFiles(label: string, listed: readonly InputFile[]): Promise<OpenedInputs> {
  const all = listed.filter(({ name }) => !posix.basename(name).startsWith('.'));
  if (all.some(isMydumperFile))
    return { files: await mydumperFiles(label, all), ignored: [], isMydumper: true };
  const isOnlyEntry = all.length === 1 && all[0]?.path === null;
  const files = all.filter(({ name }) => isOnlyEntry || sqlFileName.test(name));
  const others = all.filter((file) => !files.includes(file));
  const refusal = refusalOf(files, others);
  if (refusal !== null) throw new ImportError('IMPORT_SOURCE_FAILED', `${label} ${refusal}`);
  return {
    files: files.toSorted((left, right) => nameOrder.compare(left.name, right.name)),
    ignored: others.map((file) => file.label),
    isMydumper: false,
  };
}

/** Some dumps keep their rows in files that are not SQL. Their tables would be imported empty. */
function refusalOf(files: readonly InputFile[], others: readonly InputFile[]): string | null {
  const names = new Set(others.map(({ name }) => name));
  const instead = 'whose rows are not SQL; import from the server, or take a dump with mysqldump';
  if (others.some(({ name }) => posix.basename(name) === '@.json'))
    return `is a dump of MySQL Shell, ${instead}`;
  if (files.some(({ name }) => names.has(name.replace(sqlFileName, '.txt'))))
    return `is a dump of mysqldump --tab, ${instead}`;
  return files.length === 0 ? 'has no file whose name ends with .sql' : null;
}
