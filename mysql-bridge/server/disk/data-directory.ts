import { randomBytes } from 'node:crypto';
import { lstat, mkdir, open, rename, rm, statfs, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { escape as quote } from 'mysql2';
import { spaceOf } from '../../../base/disk-space.ts';
import { syncDirectory } from '../../../base/durable-files.ts';
import { FatalError } from '../../../base/fatal.ts';
import { listTree } from '../../../base/list-tree.ts';
import { pathExists } from '../machine.ts';
import type { InternalAccount, MySqlInstallation } from '../mysql-server.ts';
import { initialArguments, recordInitialOptions } from '../options/initial-options.ts';
import { fatalCauseOf } from '../process/explain-failure.ts';
import { dataDirectoryArgument } from '../process/left-behind.ts';
import { failureOf, runProgram } from '../process/run-program.ts';

const initialiseTimeoutMs = 5 * 60 * 1000;
const secretMode = 0o600;
/** The size of a newly initialized server, including its redo log. */
const emptyServerBytes = 256 * 1024 * 1024;
/** The unit of `stat.blocks` on every file system. */
const blockBytes = 512;

export interface MySqlDataOptions {
  readonly installation: MySqlInstallation;
  /** A prefix for the server's command, such as `setpriv --pdeathsig KILL`. */
  readonly launcher: readonly string[];
  readonly account: InternalAccount;
  /** The directory in which `data` is created. */
  readonly directory: string;
  readonly temporaryDirectory: string;
  readonly runAs: 'root' | null;
  /** The user's own options of the server. */
  readonly extraOptions?: Readonly<Record<string, string>>;
}

export function dataDirectoryOf(directory: string): string {
  return join(directory, 'data');
}

/** This file is next to the data directory. */
export const rootPasswordName = 'root.password';

/** Where a data directory is built before it is moved into place. */
export function draftDirectoryOf(directory: string): string {
  return join(directory, 'data.new');
}

/**
 * Initializes a data directory unless one exists. It appears complete, by one rename, so a crash
 * leaves no partial one. All nodes start with the same content apart from passwords. None of it is
 * in a binlog, so the first write gets the first GTID.
 */
export async function createDataDirectory(options: MySqlDataOptions): Promise<void> {
  const path = dataDirectoryOf(options.directory);
  if (await pathExists(path)) return;
  const draft = draftDirectoryOf(options.directory);
  await rm(draft, { recursive: true, force: true });
  const rootPassword = randomBytes(24).toString('base64url');
  const script = join(options.directory, 'init.sql');
  await writeSecret(script, initialStatements(options.account, rootPassword));
  try {
    await initialise(options, { draft, script });
  } finally {
    await rm(script, { force: true });
  }
  // Without this file, mysqld generates a new `server_uuid`. Two copies must not share one.
  await rm(join(draft, 'auto.cnf'), { force: true });
  await recordInitialOptions(draft, options.extraOptions ?? {});
  await writeSecret(join(options.directory, rootPasswordName), `${rootPassword}\n`);
  await rename(draft, path);
  await syncDirectory(options.directory);
}

/**
 * This file shows that a rebuilt data directory has caught up with what the log held at the
 * rebuild.
 */
const completeMark = 'binraft-complete';

export async function markComplete(dataDirectory: string): Promise<void> {
  const file = await open(join(dataDirectory, completeMark), 'a', secretMode);
  await file.sync();
  await file.close();
  await syncDirectory(dataDirectory);
}

export async function isComplete(dataDirectory: string): Promise<boolean> {
  return await pathExists(join(dataDirectory, completeMark));
}

/**
 * Moves the data directory aside before a rebuild. One copy is kept, for diagnosis or as a
 * fallback: the newest that was ever complete. A rebuilt directory that never caught up is worth
 * less than the copy before it, and is removed.
 */
export async function moveDataDirectoryAside(directory: string): Promise<void> {
  const path = dataDirectoryOf(directory);
  const aside = setAsideDirectoryOf(directory);
  await removeDiscarded(directory);
  if (!(await pathExists(path))) return;
  const discarded = discardedDirectoryOf(directory);
  const isFirst = !(await pathExists(aside));
  if (isFirst || (await isComplete(path))) {
    if (!isFirst) await rename(aside, discarded);
    await rename(path, aside);
  } else {
    await rename(path, discarded);
  }
  await syncDirectory(directory);
  await removeDiscarded(directory);
}

export function setAsideDirectoryOf(directory: string): string {
  return join(directory, 'data.previous');
}

/** It is renamed first, so that no server can start on half of a data directory. */
export async function deleteDataDirectory(path: string): Promise<void> {
  const directory = dirname(path);
  if (!(await pathExists(path))) return;
  await removeDiscarded(directory);
  await rename(path, discardedDirectoryOf(directory));
  await syncDirectory(directory);
  await removeDiscarded(directory);
}

/** Finishes an interrupted deletion. */
export async function removeDiscarded(directory: string): Promise<void> {
  await rm(discardedDirectoryOf(directory), { recursive: true, force: true });
}

function discardedDirectoryOf(directory: string): string {
  return join(directory, 'data.discarded');
}

/**
 * Returns why there is not enough free space for a rebuild, or null if there is. The new data is
 * about as large as the old, which is kept.
 */
export async function rebuildFaultOf(
  directory: string,
  { bytesOf = bytesOfTables }: { readonly bytesOf?: (directory: string) => Promise<number> } = {},
): Promise<string | null> {
  const needed = Math.max(emptyServerBytes, await bytesOf(dataDirectoryOf(directory)));
  const free = await freeBytesOf(directory);
  if (free >= needed) return null;
  return `${directory} has ${mebibytes(free)} MiB free, and rebuilding its server takes ${mebibytes(needed)} MiB beside the old data`;
}

/** A directory that does not exist yet has the free space of its parent. */
export async function freeBytesOf(directory: string): Promise<number> {
  if (!(await pathExists(directory))) return await freeBytesOf(dirname(directory));
  return spaceOf(await statfs(directory)).freeBytes;
}

/**
 * The size of a data directory without binlogs and relay logs, which a new server does not have.
 */
export async function bytesOfTables(directory: string): Promise<number> {
  return await bytesBelow(directory, (name) => !/^(?:binlog|relay)\./.test(name));
}

/** The disk usage of the files below a directory. */
export async function bytesBelow(
  directory: string,
  isCounted: (name: string) => boolean = () => true,
): Promise<number> {
  const entries = await listTree(directory).catch(() => []);
  let sum = 0;
  for (const entry of entries) {
    if (!entry.isFile() || !isCounted(entry.name)) continue;
    // A file that was deleted meanwhile takes no space.
    const stat = await lstat(join(entry.parentPath, entry.name)).catch(() => null);
    sum += (stat?.blocks ?? 0) * blockBytes;
  }
  return sum;
}

function mebibytes(bytes: number): number {
  return Math.round(bytes / 1024 / 1024);
}

/** Creates the node's internal account, for local connections only, and sets the root password. */
function initialStatements(account: InternalAccount, rootPassword: string): string {
  const names = ['localhost', '127.0.0.1'].map((host) => `${quote(account.user)}@${quote(host)}`);
  const identified = (password: string): string =>
    `IDENTIFIED WITH caching_sha2_password BY ${quote(password)} PASSWORD EXPIRE NEVER`;
  const statements = [
    ...names.map((name) => `CREATE USER ${name} ${identified(account.password)}`),
    ...names.map((name) => `GRANT ALL ON *.* TO ${name} WITH GRANT OPTION`),
    `ALTER USER 'root'@'localhost' ${identified(rootPassword)}`,
  ];
  // mysqld wants each statement on one line (MySQL manual, init_file).
  return statements.map((statement) => `${statement};\n`).join('');
}

async function initialise(
  options: MySqlDataOptions,
  paths: { readonly draft: string; readonly script: string },
): Promise<void> {
  const { installation } = options;
  const command = [
    ...options.launcher,
    ...installation.mysqldCommand,
    '--no-defaults',
    ...installation.mysqldOptions,
    '--initialize-insecure',
    dataDirectoryArgument(paths.draft),
    `--init-file=${paths.script}`,
    `--tmpdir=${options.temporaryDirectory}`,
    '--skip-log-bin',
    '--auto-generate-certs=OFF',
    '--secure-file-priv=NULL',
    '--default-time-zone=+00:00',
    ...initialArguments(options.extraOptions ?? {}),
    ...(options.runAs === null ? [] : [`--user=${options.runAs}`]),
  ];
  const result = await runProgram(command, { timeoutMs: initialiseTimeoutMs });
  if (result.status === 0) return;
  const errors = result.stderr.split('\n').filter((line) => line.includes('[ERROR]'));
  const words = errors.length === 0 ? failureOf(result) : errors.slice(0, 3).join(' / ');
  const cause = fatalCauseOf([...errors, words], options.directory);
  if (cause !== null) throw cause;
  throw new FatalError('MYSQL_INIT_FAILED', `mysqld could not make ${paths.draft}: ${words}`);
}

export async function writeSecret(path: string, content: string): Promise<void> {
  // Removed first: the mode counts only when the file is made.
  await rm(path, { force: true });
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await writeFile(path, content, { mode: secretMode, flag: 'wx', flush: true });
}
