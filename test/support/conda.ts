import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

/**
 * Returns the directory of an environment with these packages. The first call installs them from
 * conda-forge, and throws if that is not possible.
 */
export function condaEnvironment(name: string, packages: readonly string[]): string {
  const prefix = join(homedir(), '.cache', 'binraft-tests', `conda-${name}`);
  // An environment cannot be moved into place when it is complete, so a file says that it is.
  const marker = join(prefix, 'complete');
  if (existsSync(marker)) return prefix;
  const conda = ['micromamba', 'conda'].find((tool) => !spawnSync(tool, ['--version']).error);
  if (conda === undefined) throw new Error(`install micromamba or conda to get ${name}`);
  process.stdout.write(`Installing ${name} from conda-forge into ${prefix}\n`);
  rmSync(prefix, { recursive: true, force: true });
  const create = ['create', '-y', '-q', '-p', prefix, '--override-channels', '-c', 'conda-forge'];
  execFileSync(conda, [...create, ...packages], { stdio: 'inherit', timeout: 600_000 });
  writeFileSync(marker, '');
  return prefix;
}
