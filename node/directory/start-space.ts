import { LogReserve } from '../../log-store/index.ts';
import { removeTemporaryTables } from '../../mysql-bridge/server/disk/temporary-files.ts';
import { restartBytesMin } from './data-directory.ts';
import { dataPath } from './layout.ts';

/**
 * Frees space for the start of a node that does not run: MySQL's temporary tables, and if that is
 * not enough, a part of the log's reserve. MySQL then removes its relay logs and the remains of an
 * ALTER TABLE itself. Never rejects, because the start reports what is wrong with the directory.
 */
export async function freeSpaceForStart(
  directory: string,
  mysqlOptions: Readonly<Record<string, string>>,
): Promise<void> {
  const mysqlData = dataPath(directory, 'mysqlData');
  await removeTemporaryTables(mysqlData, mysqlOptions).catch(() => undefined);
  await releaseReserve(new LogReserve(dataPath(directory, 'log'))).catch(() => undefined);
}

/** At most two files go, because another process may take their space at once. */
async function releaseReserve(reserve: LogReserve): Promise<void> {
  for (let released = 0; released < 2; released += 1)
    if ((await reserve.freeBytes()) < 2 * restartBytesMin)
      await reserve.release({ isForStart: true });
}
