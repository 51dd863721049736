import { join, resolve } from 'node:path';
import { findPresentMySql } from '../../cli/find-mysql/locate-mysql.ts';
import { condaEnvironment } from '../support/conda.ts';

/** Makes this process and its children test a series such as 8.4, or the mysqld at a path. */
export async function chooseMysql(which: string): Promise<void> {
  const isSeries = /^\d+(?:\.\d+)+$/.test(which);
  const mysqld = isSeries ? mysqldOfSeries(which) : resolve(which);
  process.stdout.write(`Testing with MySQL ${(await findPresentMySql(mysqld))?.version}\n`);
  process.env['BINRAFT_MYSQLD'] = mysqld;
}

/**
 * Returns the path of a mysqld of a series such as 8.4. The first call installs it from
 * conda-forge, and throws if that is not possible.
 */
export function mysqldOfSeries(series: string): string {
  const names = series.startsWith('5.') ? ['mysql'] : ['mysql-server', 'mysql-client'];
  const packages = names.map((name) => `${name}=${series}`);
  return join(condaEnvironment(`mysql-${series}`, packages), 'bin', 'mysqld');
}
