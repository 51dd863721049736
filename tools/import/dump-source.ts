import { spawn } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { messageOf } from '../../base/errors.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import type { OldPlace } from './core/change-reader.ts';
import { type DumpPart, DumpReader, textOfBytes } from './core/dump-reader.ts';
import { ImportError } from './errors.ts';
import type { OldServer } from './old-server.ts';

const readBytes = 1024 * 1024;
const complaintBytesMax = 4096;
const lockSeconds = 10;

/** The bytes of a dump, unpacked if the name ends with `.gz` or `.zst`. */
export async function* readDumpFile(path: string): AsyncGenerator<Uint8Array> {
  const file = createReadStream(path, { highWaterMark: readBytes });
  const unpacked = unpackedStream(file, path);
  file.on('error', (error) => unpacked.destroy(error));
  try {
    for await (const chunk of unpacked) yield chunk as Uint8Array;
  } catch (cause) {
    throw new ImportError(
      'IMPORT_SOURCE_FAILED',
      `cannot read ${path}: ${messageOf(cause)}`,
      cause,
    );
  }
}

/** What is packed is usually a quarter or less. */
export function dumpBytes(path: string, size: number): number {
  return size * (/\.(?:gz|zst)$/.test(path) ? 5 : 1);
}

function unpackedStream(file: Readable, path: string): Readable {
  if (path.endsWith('.gz')) return file.pipe(createGunzip({ chunkSize: readBytes }));
  if (path.endsWith('.zst')) return file.pipe(createZstdDecompress({ chunkSize: readBytes }));
  return file;
}

/**
 * Cuts all of a dump: what each chunk adds, and in the end the rest. Take the parts before the next
 * ones.
 */
export async function* readDump(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<{ readonly bytes: number; readonly parts: Iterable<DumpPart> }> {
  const reader = new DumpReader();
  for await (const chunk of chunks) yield { bytes: chunk.length, parts: reader.push(chunk) };
  yield { bytes: 0, parts: reader.end() };
}

export interface ServerDumpOptions {
  readonly server: OldServer;
  readonly installation: MySqlInstallation;
  readonly schemas: readonly string[];
  readonly hasRows: boolean;
}

/** What `mysqldump` writes, all of one moment, while the server goes on. */
export function dumpServer(options: ServerDumpOptions): AsyncGenerator<Uint8Array> {
  const { server, installation, schemas, hasRows } = options;
  return runClient(server, (settings) => [
    ...[...clientProgram(installation, 'mysqldump'), `--defaults-file=${settings}`],
    ...[...clientOptions(installation), '--single-transaction', '--no-tablespaces'],
    ...['--routines', '--events', '--triggers', '--set-gtid-purged=OFF', '--column-statistics=0'],
    ...['--skip-add-locks', '--skip-lock-tables', '--max-allowed-packet=1G'],
    ...(hasRows ? [] : ['--no-data']),
    ...['--databases', ...schemas],
  ]);
}

/**
 * As `dumpServer`, and tells the place in the binlog of that moment. Writes wait until the dump has
 * its snapshot. `--source-data` does the same, in words that servers before 8.2 do not know.
 */
export async function* dumpAtPlace(
  options: ServerDumpOptions,
  onPlace: (place: OldPlace) => void,
): AsyncGenerator<Uint8Array> {
  const { server } = options;
  // Writes wait behind the lock too, while it waits for a long statement.
  await server.query(`SET SESSION lock_wait_timeout = ${lockSeconds}`);
  await server.query('FLUSH TABLES WITH READ LOCK');
  onPlace(await server.binlogPlace());
  let head: string | null = '';
  for await (const chunk of dumpServer(options)) {
    if (head !== null) head += textOfBytes(chunk);
    // It names the first schema after its transaction has begun.
    if (head?.includes('-- Current Database:')) {
      await server.query('UNLOCK TABLES');
      head = null;
    }
    yield chunk;
  }
}

/**
 * What a client program of MySQL prints. It is told the old server and the password by a file, as
 * others can read its command line.
 */
export async function* runClient(
  server: OldServer,
  commandOf: (settings: string) => readonly string[],
): AsyncGenerator<Uint8Array> {
  const folder = await mkdtemp(join(tmpdir(), 'binraft-import-'));
  try {
    const settings = join(folder, 'my.cnf');
    await writeFile(settings, server.clientSettings, { mode: 0o600 });
    for await (const chunk of outputOf(commandOf(settings), server.name)) {
      // It has read them by now, and nothing stays behind if this process is killed.
      await rm(settings, { force: true });
      yield chunk;
    }
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function* outputOf(
  [program = '', ...args]: readonly string[],
  serverName: string,
): AsyncGenerator<Uint8Array> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise<string>((resolve) => {
    child.on('error', (error) => resolve(messageOf(error)));
    child.on('close', (status) => resolve(status === 0 ? '' : `exit status ${status}`));
  });
  let complaint = '';
  child.stderr.on('data', (chunk: Buffer) => {
    if (complaint.length < complaintBytesMax) complaint += chunk.toString();
  });
  try {
    for await (const chunk of child.stdout) yield chunk as Uint8Array;
    const failure = await ended;
    if (failure === '') return;
    const message = `${serverName} cannot be read: ${complaint.trim() || failure}`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  } finally {
    child.kill('SIGKILL');
  }
}

/** A client program of MySQL that lies beside `mysql`. */
export function clientProgram(
  { mysqlCommand }: MySqlInstallation,
  name: 'mysql' | 'mysqldump' | 'mysqlbinlog',
): readonly string[] {
  if (mysqlCommand === null) {
    const message = `no ${name} lies beside the MySQL server of this machine: install its client programs`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  return [...mysqlCommand.slice(0, -1), (mysqlCommand.at(-1) ?? '').replace(/mysql$/, name)];
}

/** Where the plug-ins for older passwords are. */
export function clientOptions({ mysqldOptions }: MySqlInstallation): readonly string[] {
  return mysqldOptions.filter((option) => option.startsWith('--plugin-dir='));
}
