import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FatalError } from '../../base/fatal.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { incomingDirectoryOf } from '../../mysql-bridge/storage/snapshot/server-directory.ts';
import { versionOrder } from '../cluster/status/version-order.ts';
import { dataPath } from './layout.ts';

/** MySQL records in its data directory which versions have opened it: since 8.4, and before. */
const historyFiles = [
  { name: 'mysql_upgrade_history', series: /"version":"(\d+\.\d+)\./g },
  { name: 'mysql_upgrade_info', series: /^(\d+\.\d+)\./g },
];

/** The series, such as `8.4`, of a node's MySQL data; null if there is no data or no record. */
export function seriesOfData(dataDirectory: string): string | null {
  return seriesIn(dataPath(dataDirectory, 'mysqlData'));
}

function seriesIn(mysqlData: string): string | null {
  for (const { name, series } of historyFiles) {
    const path = join(mysqlData, name);
    const latest = existsSync(path)
      ? [...readFileSync(path, 'utf8').matchAll(series)].at(-1)
      : null;
    if (latest?.[1] !== undefined) return latest[1];
  }
  return null;
}

/**
 * A newer MySQL upgrades the data permanently as it starts. So it may open the data only if the
 * operator has named that server, and not if it was merely found or downloaded. An older series
 * cannot open the data at all. Returns a warning if the data is about to be upgraded.
 */
export function checkSeries(
  dataDirectory: string,
  { version, origin }: Pick<MySqlInstallation, 'version' | 'origin'>,
): string | null {
  // Until its first start, the first node of an adopted or restored cluster has its data here.
  const incoming = join(incomingDirectoryOf(dataPath(dataDirectory, 'mysql')), 'data');
  const series = seriesOfData(dataDirectory) ?? seriesIn(incoming);
  const order = series === null ? 0 : versionOrder(version, series, 2);
  if (order === 0) return null;
  if (order > 0 && origin === 'option')
    return `MySQL ${version} now upgrades the data in ${dataDirectory} PERMANENTLY: MySQL ${series} will not be able to open it again`;
  const other =
    order > 0
      ? 'To upgrade the data permanently, set it to a newer mysqld instead'
      : 'MySQL cannot downgrade data: to go back, rebuild this node with an empty data directory, or restore a backup';
  throw new FatalError(
    'CONFIG_INVALID',
    `the data in ${dataDirectory} is of MySQL ${series}, but the server is ${version}; nothing was changed. Install MySQL ${series} (https://dev.mysql.com/downloads/mysql/) and set mysql.mysqld, or --mysqld of binraft up, to its mysqld. ${other} (docs/operating/upgrade.md)`,
  );
}
