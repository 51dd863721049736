import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { lookForMySql } from '../../tools/install/locate-mysql.ts';

/** Makes this process and its children test a series such as 8.4, or the mysqld at a path. */
export async function chooseMysql(which: string): Promise<void> {
  const isSeries = /^\d+(?:\.\d+)+$/.test(which);
  const mysqld = isSeries ? mysqldOfSeries(which) : resolve(which);
  process.stdout.write(`Testing with MySQL ${(await lookForMySql(mysqld))?.version}\n`);
  process.env['BINRAFT_MYSQLD'] = mysqld;
}

/**
 * Returns the path of a mysqld of a series such as 8.4. The first call installs it from
 * conda-forge, and throws if that is not possible.
 */
export function mysqldOfSeries(series: string): string {
  const prefix = join(homedir(), '.cache', 'binraft-tests', `conda-mysql-${series}`);
  // An environment cannot be moved into place when it is complete, so a file says that it is.
  const marker = join(prefix, 'complete');
  if (!existsSync(marker)) {
    const conda = ['micromamba', 'conda'].find((name) => !spawnSync(name, ['--version']).error);
    if (conda === undefined) throw new Error(`install micromamba or conda to get MySQL ${series}`);
    process.stdout.write(`Installing MySQL ${series} from conda-forge into ${prefix}\n`);
    rmSync(prefix, { recursive: true, force: true });
    const create = ['create', '-y', '-q', '-p', prefix, '--override-channels', '-c', 'conda-forge'];
    const packages = [`mysql-server=${series}`, `mysql-client=${series}`];
    execFileSync(conda, [...create, ...packages], { stdio: 'inherit', timeout: 600_000 });
    writeFileSync(marker, '');
  }
  return join(prefix, 'bin', 'mysqld');
}
