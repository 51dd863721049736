import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { quoteForShell } from '../../base/shell-quote.ts';
import { readBytes } from './innodb-state.ts';

// Finds the steps of XtraBackup that a backup still needs: extract, decrypt, decompress, prepare.

const streamMagic = 'XBSTCK01';
/** A stream may have any name, so this many files of a directory without data are examined. */
const streamsExaminedMax = 100;
const checkpoints = 'xtrabackup_checkpoints';
const dictionaryName = /^mysql\.ibd(?:\.delta)?$/;
/** XtraBackup compresses a file before it encrypts it, and keeps each form by default. */
const packing = /(?:\.(?:zst|lz4|qp))?(?:\.xbcrypt)?$/;

/** What keeps the backup at `path` from being adopted. Null if it is ready, or is not a backup. */
export async function missingSteps(path: string): Promise<string | null> {
  if (!(await stat(path)).isDirectory()) {
    if (await isStream(path)) return extractText(path);
    return 'it is a file, and not a directory. Extract an archive first, and give a dump to binraft import';
  }
  const names = await readdir(path);
  const hasDictionary = names.some((name) => dictionaryName.test(unpacked(name)));
  const stream = hasDictionary ? null : await inStream(path, names);
  if (stream !== null) return stream;
  // A server has run on these files, so what XtraBackup has left among them is out of date.
  if (names.includes('auto.cnf')) return null;
  const has = (wanted: string): boolean => names.some((name) => unpacked(name) === wanted);
  if (has('xtrabackup_logfile') && !has(checkpoints) && !has('xtrabackup_info'))
    return incompleteText(checkpoints);
  if (hasDictionary) return await inDirectory(path, names);
  // MariaDB and MySQL 5.7 have neither a dictionary nor an undo file of this name.
  return has(checkpoints) && has('undo_001') ? incompleteText('mysql.ibd') : null;
}

async function inDirectory(root: string, names: readonly string[]): Promise<string | null> {
  const text = names.includes(checkpoints) ? await readFile(join(root, checkpoints), 'utf8') : '';
  // `xtrabackup --copy-back` takes only prepared backups, and leaves that file out.
  const [, type = null] = /^backup_type *= *(\S+)/m.exec(text) ?? [];
  const hasTables = names.includes('mysql.ibd');
  if (hasTables && names.includes(checkpoints) && type === null)
    return incompleteText(`backup_type in ${checkpoints}`);
  const isHidden = !names.includes(checkpoints) && names.map(unpacked).includes(checkpoints);
  if (hasTables && !isHidden && (type ?? 'full-prepared') === 'full-prepared') return null;
  const target = `--target-dir=${quoteForShell(root)}`;
  const prepare = `xtrabackup --prepare ${target}`;
  if (hasTables && type === 'log-applied')
    return `the backup was prepared with --apply-log-only. Apply its remaining incremental backups, and then run ${prepare}`;
  const steps = await unpackingSteps(root, target);
  if (type === 'incremental' || names.map(unpacked).includes('mysql.ibd.delta'))
    steps.push([
      'incremental',
      `xtrabackup --prepare --target-dir=FULL --incremental-dir=${quoteForShell(root)}, where FULL is its full backup, with all earlier incremental backups applied by --prepare --apply-log-only. Adopt FULL`,
    ]);
  else if (type !== 'full-prepared') steps.push(['not prepared', prepare]);
  const states = new Intl.ListFormat('en-GB').format(steps.map(([state]) => state));
  return `the backup is ${states}. Run ${steps.map(([, command]) => command).join(', then ')}`;
}

/** An interrupted step leaves only some files packed, so all of them count. */
async function unpackingSteps(
  root: string,
  target: string,
): Promise<[state: string, command: string][]> {
  const files = new Set(await readdir(root, { recursive: true }));
  const packed = [...files].filter((name) => !files.has(unpacked(name)));
  const steps: [string, string][] = [];
  if (packed.some((name) => !files.has(name.replace(/\.xbcrypt$/, ''))))
    steps.push(['encrypted', `xtrabackup --decrypt=AES256 --encrypt-key-file=KEY ${target}`]);
  if (packed.some((name) => name !== `${unpacked(name)}.xbcrypt`))
    steps.push(['compressed', `xtrabackup --decompress ${target}`]);
  return steps;
}

async function inStream(root: string, names: readonly string[]): Promise<string | null> {
  if (names.some((name) => /^mysql\.ibd\b.*\.\d{20}$/.test(name)))
    return 'the backup is in the chunks of xbcloud. Run xbcloud get BACKUP | xbstream -x -C DIRECTORY with a new directory, and adopt that';
  for (const name of names.slice(0, streamsExaminedMax))
    if (await isStream(join(root, name))) return extractText(join(root, name));
  return null;
}

function incompleteText(missing: string): string {
  return `the backup has no ${missing}, so it is incomplete. Take or copy it again`;
}

function extractText(stream: string): string {
  return `the backup is a stream. Run xbstream -x -C DIRECTORY < ${quoteForShell(stream)} with a new directory, and adopt that`;
}

async function isStream(path: string): Promise<boolean> {
  // Opening a pipe would wait for its writer.
  if (!(await stat(path).catch(() => null))?.isFile()) return false;
  return String(await readBytes(path, 0, streamMagic.length)) === streamMagic;
}

function unpacked(name: string): string {
  return name.replace(packing, '');
}
