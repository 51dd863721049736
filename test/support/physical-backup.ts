import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { crc32c } from '../../base/crc32c.ts';
import { PageScanner } from '../../mysql-bridge/formats/innodb/page-check.ts';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { eventually } from './eventually.ts';
import { rowsOf, runAt } from './followed-source.ts';
import type { StockMySql } from './stock-mysql.ts';

// Takes a backup of a MySQL 8.4 under writes in the steps of XtraBackup 8, which the tests cannot
// install. The server must not reuse a file of its redo log meanwhile.

const [headerBytes, blockBytes, blockLengthAt, checksumAt] = [2048, 512, 4, 508];

/** `xtrabackup --backup` and `--prepare`. `afterRotation` runs before the position is read. */
export async function takePhysicalBackup(
  server: StockMySql,
  target: string,
  afterRotation: () => Promise<unknown> = () => Promise.resolve(),
): Promise<void> {
  using closers = new DisposableStack();
  const session = closers.adopt(await server.connect(), (one) => one.destroy());
  const ask = async (sql: string) => (await rowsOf(session, sql))[0];
  await ask('LOCK INSTANCE FOR BACKUP');
  const paths = await ask(`SELECT @@innodb_log_group_home_dir AS redo, @@log_bin_basename AS binlog,
    @@innodb_undo_directory AS \`undo\`, @@innodb_data_file_path AS \`system\``);
  const at = (name: string): string => resolve(server.dataDirectory, paths?.[name]);
  const redoDirectory = join(at('redo'), '#innodb_redo');
  const earlierRedo = readRedoFiles(redoDirectory);
  await copyTablespaces([server.dataDirectory, at('undo')], target);

  await ask('FLUSH NO_WRITE_TO_BINLOG BINARY LOGS');
  await afterRotation();
  const status = await ask('SELECT * FROM performance_schema.log_status');
  const {
    binary_log_file: file,
    binary_log_position: end,
    gtid_executed: gtids,
  } = status?.['LOCAL'] ?? {};
  const binlog = join(dirname(at('binlog')), file);
  const write = (name: string, content: string | Buffer) =>
    writeFileSync(join(target, name), content);
  write(file, readFileSync(binlog).subarray(0, end));
  write(`${basename(at('binlog'))}.index`, `${binlog}\n`);
  write('xtrabackup_binlog_info', `${[file, end, gtids.replaceAll('\n', '')].join('\t').trim()}\n`);
  await ask('FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS');
  const redo = readRedoFiles(redoDirectory);
  await ask('UNLOCK INSTANCE');
  write(
    'backup-my.cnf',
    `[mysqld]\ninnodb_data_file_path=${paths?.['system']}\ninnodb_undo_directory=${paths?.['undo']}\nserver_uuid=${status?.['SERVER_UUID']}\n`,
  );

  mkdirSync(join(target, '#innodb_redo'));
  for (const [name, content] of new Map([...earlierRedo, ...redo])) {
    // Recovery must begin at the checkpoint from before the copy.
    const earlier = earlierRedo.get(name) ?? Buffer.alloc(headerBytes);
    earlier.copy(content, blockBytes, blockBytes, headerBytes);
    if (endAt(content, status?.['STORAGE_ENGINES'].InnoDB.LSN))
      write(`#innodb_redo/${name}`, content);
  }
  applyRedoLog(target);
  write('xtrabackup_checkpoints', 'backup_type = full-prepared\n');
}

/**
 * Leaves a transaction in the binlog, and only prepared in InnoDB, until the returned function is
 * called. The server must have the semisynchronous plugin, and no replica.
 */
export async function holdCommit(
  server: StockMySql,
  ...statements: readonly string[]
): Promise<() => Promise<void>> {
  const semisync = 'SET GLOBAL rpl_semi_sync_source_enabled';
  await runAt(server, `${semisync} = ON, GLOBAL rpl_semi_sync_source_timeout = 3600000`);
  const committed = runAt(server, 'BEGIN', ...statements, 'COMMIT');
  await eventually(async () => {
    const sessions = await runAt(server, 'SHOW PROCESSLIST');
    return sessions.some(({ State }) => /semi-sync ACK/.test(State)) || null;
  }, 'the commit waits');
  return async () => {
    await runAt(server, `${semisync} = OFF`);
    await committed;
  };
}

function readRedoFiles(directory: string): Map<string, Buffer> {
  const names = readdirSync(directory).filter((name) => !name.endsWith('_tmp'));
  return new Map(names.map((name) => [name, readFileSync(join(directory, name))]));
}

/** Reads a file again if a page was being written. Other sessions go on between the files. */
async function copyTablespaces(directories: readonly string[], target: string): Promise<void> {
  for (const directory of directories)
    for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
      const from = join(entry.parentPath, entry.name);
      const path = relative(directory, from);
      if (!/\.(?:ib[du]|sdi|CS[MV])$|^(?:ibdata|undo_)\d+$/.test(path)) continue;
      let content = await readFile(from);
      for (let tries = 0; tries < 10 && new PageScanner(path).take(content).length > 0; tries += 1)
        content = await readFile(from);
      mkdirSync(dirname(join(target, path)), { recursive: true });
      writeFileSync(join(target, path), content);
    }
}

/** Removes the records after a log sequence number. False if the file has no earlier ones. */
function endAt(file: Buffer, lsn: number): boolean {
  const offset = headerBytes + lsn - Number(file.readBigUInt64BE(8));
  if (offset < headerBytes || offset >= file.length) return offset >= headerBytes;
  const block = file.subarray(offset - (lsn % blockBytes)).subarray(0, blockBytes);
  file.fill(0, offset);
  block.writeUInt16BE(lsn % blockBytes, blockLengthAt);
  block.writeUInt32BE(crc32c(block.subarray(0, checksumAt)), checksumAt);
  return true;
}

/**
 * An unknown engine ends mysqld after InnoDB has recovered, and before the server would decide the
 * prepared transactions. So they stay prepared, and the backup has no redo log, as XtraBackup's.
 */
function applyRedoLog(target: string): void {
  const options = [
    `--datadir=${target}`,
    '--user=root',
    '--skip-log-bin',
    '--default-storage-engine=none',
  ];
  const { stderr } = spawnSync(mysqldOfSeries('8.4'), ['--no-defaults', ...options], {
    encoding: 'utf8',
  });
  if (!/InnoDB initialization has ended.*storage engine: none/s.test(stderr))
    throw new Error(stderr);
  for (const name of readdirSync(target, { recursive: true, encoding: 'utf8' }))
    if (/#ib_|auto\.cnf|\.pem$/.test(name)) rmSync(join(target, name));
}
