import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { missingSteps } from '../../../cli/adopt/backup-steps.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const data = ['mysql.ibd', 'ibdata1', 'shop/orders.ibd', 'xtrabackup_logfile', 'xtrabackup_info'];
const decrypt = 'xtrabackup --decrypt=AES256 --encrypt-key-file=KEY --target-dir=BACKUP';
const decompress = 'xtrabackup --decompress --target-dir=BACKUP';
const prepare = 'xtrabackup --prepare --target-dir=BACKUP';
const stream = 'XBSTCK01\0P';

type Files = Readonly<Record<string, string>>;

/** Each data file with each ending, and `xtrabackup_checkpoints` unless `type` is null. */
function backup(type: string | null, ...endings: readonly string[]): Files {
  const names = endings.flatMap((ending) => data.map((name) => name + ending));
  return {
    ...Object.fromEntries(names.map((name) => [name, ''])),
    ...(type !== null && { xtrabackup_checkpoints: `backup_type = ${type}\nfrom_lsn = 0\n` }),
  };
}

async function stepsOf(files: Files, adopted = ''): Promise<string | null> {
  using directory = temporaryDirectory();
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory.path, name)), { recursive: true });
    writeFileSync(join(directory.path, name), content);
  }
  const steps = await missingSteps(join(directory.path, adopted));
  return steps?.replaceAll(directory.path, 'BACKUP') ?? null;
}

test.each([
  ['zstd', backup('full-backuped', '.zst')],
  ['lz4', backup('full-backuped', '.lz4')],
  ['qpress', backup('full-backuped', '.qp')],
  ['an empty file of checkpoints', { xtrabackup_checkpoints: '', 'mysql.ibd.zst': '' }],
  ['its decryption done', backup('full-backuped', '.zst.xbcrypt', '.zst')],
  ['one file left', { ...backup('full-backuped', '.zst', ''), 'shop/items.ibd.zst': '' }],
])('a compressed backup with %s must be decompressed and prepared', async (_, files) => {
  expect(await stepsOf(files)).toBe(
    `the backup is compressed and not prepared. Run ${decompress}, then ${prepare}`,
  );
});

test('an encrypted backup must be decrypted first', async () => {
  const hidden = { 'xtrabackup_checkpoints.xbcrypt': '' };
  for (const files of [backup('full-backuped', '.xbcrypt'), { ...backup(null, ''), ...hidden }])
    expect(await stepsOf(files)).toBe(
      `the backup is encrypted and not prepared. Run ${decrypt}, then ${prepare}`,
    );
  expect(await stepsOf({ ...backup(null, '.zst.xbcrypt'), ...hidden })).toBe(
    `the backup is encrypted, compressed and not prepared. Run ${decrypt}, then ${decompress}, then ${prepare}`,
  );
});

test('a backup that is unpacked must still be prepared, and to its end', async () => {
  for (const endings of [[''], ['.zst.xbcrypt', '.zst', '']])
    expect(await stepsOf(backup('full-backuped', ...endings))).toBe(
      `the backup is not prepared. Run ${prepare}`,
    );
  expect(await stepsOf(backup('log-applied', ''))).toContain(
    `--apply-log-only. Apply its remaining incremental backups, and then run ${prepare}`,
  );
});

test('an incremental backup must be applied to its full backup', async () => {
  const apply = 'xtrabackup --prepare --target-dir=FULL --incremental-dir=BACKUP';
  expect(await stepsOf(backup('incremental', '.delta', '.meta'))).toContain(
    `the backup is incremental. Run ${apply}`,
  );
  expect(await stepsOf(backup(null, '.delta.zst'))).toContain(
    `the backup is compressed and incremental. Run ${decompress}, then ${apply}`,
  );
});

test('a stream must be extracted, whatever its name', async () => {
  for (const adopted of ['', 'monday'])
    expect(await stepsOf({ 'backup.log': '', monday: stream }, adopted)).toContain(
      'Run xbstream -x -C DIRECTORY < BACKUP/monday',
    );
  expect(await stepsOf({ [`mysql.ibd.zst.${'0'.repeat(20)}`]: stream })).toContain('xbcloud get');
  expect(await stepsOf({ 'all.tar': '' }, 'all.tar')).toContain('Extract an archive first');
});

test('a backup that was interrupted must be taken again', async () => {
  for (const ending of ['', '.zst'])
    expect(
      await stepsOf({ [`mysql.ibd${ending}`]: '', [`xtrabackup_logfile${ending}`]: '' }),
    ).toContain('incomplete. Take or copy it again');
});

test.each([
  ['xtrabackup_checkpoints', { 'ibdata1.zst': '', 'xtrabackup_logfile.zst': '' }],
  ['mysql.ibd', { xtrabackup_checkpoints: 'backup_type = full-prepared', undo_001: '' }],
  ['backup_type', { ...backup(null, ''), xtrabackup_checkpoints: '' }],
])('a partial copy without %s is called incomplete', async (missing, files) => {
  expect(await stepsOf(files)).toMatch(new RegExp(`has no ${missing}.*incomplete`));
});

test.each([
  ['a prepared backup', backup('full-prepared', '')],
  // Preparing removes a table that was dropped during the backup, but not its compressed file.
  ['its packed files', { ...backup('full-prepared', '.zst', ''), 'shop/dropped.ibd.zst': '' }],
  ['the result of --copy-back', { 'mysql.ibd': '', xtrabackup_info: '' }],
  ['a server with old files', { ...backup('full-backuped', ''), 'auto.cnf': '', all: stream }],
  ['a clone', { 'mysql.ibd': '', '#clone/#status_fix': '', 'dump.sql.zst': '' }],
  ['a backup of MySQL 5.7', { xtrabackup_checkpoints: '', 'ibdata1.qp': '' }],
])('no step is asked of %s', async (_, files) => {
  expect(await stepsOf(files)).toBeNull();
});
