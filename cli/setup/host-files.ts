import { chownSync, existsSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { codeOf, messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import { isClaimed } from '../../node/directory/data-directory.ts';
import { accountFiles, dataDirectoryName, type HostSettings } from './host-settings.ts';

const head = '# Every field: docs/reference/configuration.md\n';

/** Throws CONFIG_INVALID if this host already has a node's files, which are never overwritten. */
export function checkNoHostFiles(configFile: string): void {
  const directory = dirname(configFile);
  const names = [configFile, ...Object.values(accountFiles).map((name) => join(directory, name))];
  const data = join(directory, dataDirectoryName);
  const found = [...names.filter(existsSync), ...(isClaimed(data) ? [data] : [])];
  if (found.length === 0) return;
  const message = `this host has a node already, and nothing was changed: ${found.join(', ')}. Start it with \`binraft node\`, or choose another path with --config`;
  throw new FatalError('CONFIG_INVALID', message);
}

/**
 * Writes `node.yaml` and its secret files with mode 600: all or none, and `node.yaml` last. If root
 * runs this, the files get the owner of the directory.
 */
export function writeHostFiles(
  configFile: string,
  settings: HostSettings,
  files: ReadonlyMap<string, Buffer>,
): void {
  const directory = dirname(configFile);
  const written: string[] = [];
  try {
    makeDirectory(directory);
    const owner = statSync(directory);
    const all = [
      ...[...files].map(([name, content]) => [join(directory, name), content] as const),
      [configFile, `${head}${stringify(settings)}`] as const,
    ];
    for (const [path, content] of all) {
      writeFileSync(path, content, { flag: 'wx', mode: 0o600, flush: true });
      written.push(path);
      if (process.getuid?.() === 0) chownSync(path, owner.uid, owner.gid);
    }
  } catch (cause) {
    for (const path of written) rmSync(path, { force: true });
    const reason = codeOf(cause) === 'ENOSPC' ? 'DISK_FULL' : 'DATA_NOT_WRITABLE';
    throw new FatalError(reason, `cannot write to ${directory}: ${messageOf(cause)}`, { cause });
  }
}
