import { access, constants, lstat, open, realpath, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { pathExists } from '../../mysql-bridge/server/machine.ts';
import { runProgram } from '../../mysql-bridge/server/process/run-program.ts';
import {
  amongDataFaults,
  dataDirectories,
  neededFileFaults,
  neededFiles,
} from '../../node/config/audit-file.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { isWitness } from '../../node/config/own-member.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { isWithin, sandboxFault, type Unit } from './unit-sandbox.ts';

// Tries the paths that a node first uses when it writes, perhaps long after its start. A running
// node does this for `binraft restart`, so no call may block on a network file system that hangs.

const timeoutMs = scaledDeadline(10_000);

/** One line for each field whose path cannot work, also under `unit`. Leaves no file behind. */
export async function pathFaults(config: NodeConfig, unit: Unit | null): Promise<string[]> {
  const { dataDirectory, audit } = config;
  const { backup = null, snapshots = null } = isWitness(config) ? {} : config;
  const directories = [
    ['dataDirectory', dataDirectory, true],
    ['snapshots.directory', snapshots?.directory, false],
    ['backup.target', backup?.target.startsWith('/') ? backup.target : null, true],
    ['backup.proveIn', backup?.proveIn, false],
  ] as const;
  const faults: string[] = [];
  for (const [field, path, mustLast] of directories) {
    const fault = path && (await directoryFault(path, unit, mustLast));
    if (fault) faults.push(`${field} ${path} is not a writable directory: ${fault}`);
  }
  if (audit?.to !== 'file') return faults;
  const file = audit.file ?? dataPath(dataDirectory, 'auditLog');
  const fault = await auditFault(file, dataDirectory, unit).catch(messageOf);
  return fault === null ? faults : [...faults, `audit.file ${file} cannot be written: ${fault}`];
}

/** Whether `audit.file` leads to other files of the node, also through symbolic links. */
export async function auditFileConflicts(
  config: NodeConfig,
  configFile: string,
): Promise<readonly string[]> {
  if (!config.audit?.file) return [];
  const file = await withoutLinks(config.audit.file);
  const needed = await Promise.all(neededFiles(config, configFile).map(withoutLinks));
  const directories = await Promise.all(dataDirectories(config).map(withoutLinks));
  return [...neededFileFaults(file, needed), ...amongDataFaults(file, directories)];
}

async function withoutLinks(path: string): Promise<string> {
  const { real, rest } = await nearestReal(path);
  return join(real, rest);
}

/** A directory that does not exist must have an ancestor in which it can be created. */
async function directoryFault(
  path: string,
  unit: Unit | null,
  mustLast: boolean,
): Promise<string | null> {
  const existing = await nearestReal(path);
  const whole = join(existing.real, existing.rest);
  const excluded = unit && sandboxFault(unit, whole, mustLast);
  if (excluded !== null) return excluded;
  // The slash makes the call fail for anything but a directory.
  const tried = access(`${existing.real}/`, constants.W_OK | constants.X_OK);
  const fault =
    (await tried.then(() => null, messageOf)) ??
    (unit &&
      (sandboxFault(unit, existing.real, mustLast) ?? (await userFault(existing.real, unit))));
  return fault === null || existing.rest === ''
    ? fault
    : `the node cannot create ${path}. Create it for the node's user`;
}

async function auditFault(
  file: string,
  dataDirectory: string,
  unit: Unit | null,
): Promise<string | null> {
  if (file.includes('\0')) return 'its name has a zero byte';
  const found = (await pathExists(file)) ? await stat(file) : null;
  if (found?.isDirectory() || file.endsWith('/'))
    return `it is a directory. Name a file, such as ${join(file, 'audit.log')}`;
  if (found?.isFile() === false)
    return 'it is not a regular file. For standard output, write `to: journal`';
  if (found === null && (await lstat(file).catch(() => null))?.isSymbolicLink())
    return 'it is a symbolic link to a file that does not exist. Name that file itself';
  const directory = dirname(file);
  const fault = await directoryFault(directory, unit, true);
  if (fault !== null) return fault;
  const existing = await nearestReal(directory);
  if (existing.rest.includes('/') && !isWithin(dataDirectory, dirname(directory)))
    return `the node creates only the last directory. Create ${directory} for the node's user`;
  // A rotation creates and renames files, so it needs the directory even if the file exists.
  await createAndDelete(join(existing.real, `.binraft-check-${process.pid}`));
  if (found === null) return null;
  await (await open(file, 'a+')).close();
  return unit && (sandboxFault(unit, dirname(await realpath(file)), true) ?? userFault(file, unit));
}

/** The real path of the nearest ancestor that exists, and the way from there to `path`. */
async function nearestReal(
  path: string,
  ancestor: string = path,
): Promise<{ readonly real: string; readonly rest: string }> {
  const real = await realpath(ancestor).catch(() => null);
  return real === null
    ? await nearestReal(path, dirname(ancestor))
    : { real, rest: relative(ancestor, path) };
}

/** A full disk is a passing state, and must not keep an operator from applying new settings. */
async function createAndDelete(path: string): Promise<void> {
  await writeFile(path, '', { flag: 'wx' }).catch((thrown: unknown) => {
    if (codeOf(thrown) !== 'ENOSPC' && codeOf(thrown) !== 'EDQUOT') throw thrown;
  });
  await rm(path, { force: true });
}

/** root may write everywhere, so a check under `sudo` asks as the unit's user. */
async function userFault(path: string, { user, groups }: Unit): Promise<string | null> {
  if (process.getuid?.() !== 0 || user === '') return null;
  const asUser = ['runuser', `--user=${user}`, ...groups.map((group) => `--supp-group=${group}`)];
  const test = ['sh', '-c', 'test -w "$0" || echo denied', path];
  const { stdout } = await runProgram([...asUser, '--', ...test], { timeoutMs });
  return stdout === '' ? null : `the user ${user} may not write to ${path}`;
}
