import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Archive } from '../../backup/archive-state.ts';
import { BackupError } from '../../backup/errors.ts';
import { definitionSettingsSql, readDefinitions } from '../../mysql-bridge/compare/definitions.ts';
import { checksumTable } from '../../mysql-bridge/compare/table-checksum.ts';
import type { SnapshotLabel } from '../../mysql-bridge/snapshot/core/snapshot-status.ts';
import { canRunOn, isSuspect } from '../../mysql-bridge/snapshot/core/snapshot-trust.ts';
import { logIndex } from '../../raft/core/types.ts';
import type { Restoration, RestoreShell } from '../restore/restoration.ts';
import { archiveSource, restore } from '../restore/restoration.ts';

/**
 * Restores the end of an archive, and reads every row. Where an older start leads there too, both
 * must give the same: one is what a node held, the other what the log says. Rejects with a
 * `BackupError`; nothing stays in `directory`.
 */
export async function proveArchive(
  archive: Archive,
  { directory, port }: { readonly directory: string; readonly port: number },
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<void> {
  const last = logIndex(archive.pieces.at(-1)?.last ?? 0);
  const source = await archiveSource(archive, last);
  const { version } = await shell.findMySql();
  const isSound = (start: SnapshotLabel | null): boolean =>
    start === null || (canRunOn(start, version) && !isSuspect(start, archive.identity.suspicions));
  const [newest = null, ...others] = source.starts;
  const older = others.find(isSound);
  await using closers = new AsyncDisposableStack();
  const from = async (start: SnapshotLabel | null, at: number): Promise<Restoration> => {
    const place = { directory: join(directory, `binraft-proof-${port + at}`), port: port + at };
    const remove = (): Promise<void> => rm(place.directory, { recursive: true, force: true });
    await remove();
    closers.defer(remove);
    return closers.use(await restore({ ...source, starts: [start] }, place, shell, signal));
  };
  const one = await from(newest, 0);
  const other = older === undefined ? one : await from(older, 2);

  await one.ask(definitionSettingsSql);
  const objects = await readDefinitions(one.ask, []);
  let count = 0;
  for (const table of objects.filter(({ kind }) => kind === 'table')) {
    signal.throwIfAborted();
    const name = `${table.schema}.${table.name}`;
    const isEqual =
      (await checksumTable(one.ask, table)).text === (await checksumTable(other.ask, table)).text;
    if (!isEqual)
      throw new BackupError(
        'BACKUP_DAMAGED',
        `${name} in the snapshot of ${newest?.takenAt} is not what the log says`,
      );
    count += 1;
  }
  const how = other === one ? 'read' : 'equal in restores from two starts';
  shell.terminal.line(`proven restorable at log index ${last}; tables ${how}: ${count}`);
}
