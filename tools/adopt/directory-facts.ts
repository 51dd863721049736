import { open, readdir, readFile, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { exists } from '../../base/file-reader.ts';
import {
  pageBytesMin,
  pageFormatOf,
} from '../../mysql-bridge/replication/server/innodb/innodb-page.ts';
import type { SourcePosition } from '../import/core/source-position.ts';
import type { DataFiles } from './data-files.ts';
import { encryptedFlag } from './objections.ts';
import type { CopyOrigin } from './source.ts';

// What a data directory tells without a server.

export type DirectoryKind = 'a stopped server' | 'a clone' | 'a backup of XtraBackup';

const header = { version: 8, flags: 54 } as const;

/** A server that was made from a clone or a backup keeps their files, but has an `auto.cnf`. */
export async function kindOf(root: string): Promise<DirectoryKind> {
  if (await exists(join(root, 'auto.cnf'))) return 'a stopped server';
  if (await exists(join(root, 'xtrabackup_checkpoints'))) return 'a backup of XtraBackup';
  return (await exists(join(root, '#clone/#status_fix'))) ? 'a clone' : 'a stopped server';
}

/** Why the files may lack committed transactions; null if they are complete. */
export async function whyUnfinished(root: string, kind: DirectoryKind): Promise<string | null> {
  if (kind === 'a backup of XtraBackup')
    return /^backup_type = full-prepared/m.test(await textOf(root, 'xtrabackup_checkpoints'))
      ? null
      : 'the backup is not prepared; run xtrabackup --prepare, without --apply-log-only';
  for (const name of ['#status_in_progress', '#status_error'])
    if (await exists(join(root, '#clone', name))) return 'the clone is not complete; make it again';
  // After a crash, only the server's own binlog says which of the last transactions are committed.
  const temporary = await readdir(join(root, '#innodb_temp')).catch(() => []);
  return temporary.length > 0 || (await exists(join(root, 'ibtmp1')))
    ? 'its server is running, or has crashed; shut it down cleanly, or adopt it as USER@HOST:PORT while it runs'
    : null;
}

export async function readFirstPage(path: string): Promise<{
  readonly version: string;
  readonly pageBytes: number;
  readonly isEncrypted: boolean;
}> {
  await using file = await open(path, 'r');
  const { buffer } = await file.read(Buffer.alloc(pageBytesMin), 0, pageBytesMin, 0);
  const number = buffer.readUInt32BE(header.version);
  return {
    version: [number / 10_000, (number / 100) % 100, number % 100].map(Math.floor).join('.'),
    pageBytes: pageFormatOf(buffer)?.bytes ?? 0,
    isEncrypted: (buffer.readUInt32BE(header.flags) & encryptedFlag) !== 0,
  };
}

/** The `innodb_data_file_path` of a system tablespace in several files; null for a single file. */
export function systemFilePath({ files }: DataFiles): string | null {
  const parts = files
    .filter(({ path }) => /^ibdata\d+$/.test(path))
    .toSorted((left, right) => left.path.localeCompare(right.path, 'en', { numeric: true }))
    .map(({ path, bytes }) => `${path}:${Math.floor(bytes / 2 ** 20)}M`);
  return parts.length > 1 ? `${parts.join(';')}:autoextend` : null;
}

/** The values of SET PERSIST. Each version of MySQL groups them differently. */
export async function readPersisted(root: string): Promise<ReadonlyMap<string, string>> {
  const settings = new Map<string, string>();
  JSON.parse((await textOf(root, 'mysqld-auto.cnf')) || '{}', (name, entry) => {
    if (typeof entry?.Value === 'string') settings.set(name, entry.Value);
    return entry;
  });
  return settings;
}

export async function readOrigin(root: string): Promise<CopyOrigin> {
  const kind = await kindOf(root);
  if (kind === 'a clone') return { uuid: '', position: null, clone: { latest: null } };
  if (kind === 'a backup of XtraBackup') {
    const [file, offset, ...gtids] = (await textOf(root, 'xtrabackup_binlog_info')).split(/\s+/);
    const position = file ? { file, position: Number(offset), gtids: gtids.join('') } : null;
    return { uuid: '', position, clone: null };
  }
  const [, uuid = ''] = /^server-uuid=(\S+)/m.exec(await textOf(root, 'auto.cnf')) ?? [];
  return { uuid, position: await endOfBinlog(root), clone: null };
}

/** Null unless the directory has the index of exactly one binlog, and its last file. */
async function endOfBinlog(root: string): Promise<SourcePosition | null> {
  const [index, ...others] = (await readdir(root)).filter((name) =>
    /^(?!.*relay).*\.index$/.test(name),
  );
  if (index === undefined || others.length > 0) return null;
  const file = basename((await textOf(root, index)).trim().split('\n').at(-1) ?? '');
  const found = await stat(resolve(root, file)).catch(() => null);
  return found?.isFile() ? { file, position: found.size } : null;
}

async function textOf(root: string, name: string): Promise<string> {
  return (await exists(join(root, name))) ? await readFile(join(root, name), 'utf8') : '';
}
