import { glob, rm, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { FatalError } from '../../../base/fatal.ts';
import { chosenOptions } from '../options/option-names.ts';

// Where a server keeps its temporary files, and what a killed server leaves of them.

type Options = Readonly<Record<string, string>>;

const tablesOption = 'innodb_temp_tablespaces_dir';
/** Up to this size `ibtmp1` stays, because it holds the space in which a start creates it again. */
const globalTablespaceBytesMax = 32 * 1024 * 1024;

/** The directories for temporary files that the user's options name. */
export function temporaryDirectories(dataDirectory: string, options: Options): readonly string[] {
  const chosen = chosenOptions(options);
  const paths = [...tmpdirsOf(options), chosen.get('innodb_tmpdir'), chosen.get(tablesOption)];
  return paths.flatMap((path) => (path ? [resolve(dataDirectory, path)] : []));
}

/**
 * Rejects with FatalError MYSQL_SETTING_UNSAFE unless each directory of `tmpdir` exists. None is
 * created, because that would hide a disk that is not mounted.
 */
export async function checkTmpdir(options: Options): Promise<void> {
  for (const path of tmpdirsOf(options)) {
    if ((await stat(path).catch(() => null))?.isDirectory()) continue;
    throw new FatalError(
      'MYSQL_SETTING_UNSAFE',
      `option tmpdir names ${path}, which is not a directory; create it for the user of this node`,
    );
  }
}

/**
 * Deletes the temporary tablespaces of a server that does not run. Its next start would do so too,
 * but the node must write files before that.
 */
export async function removeTemporaryTables(
  dataDirectory: string,
  options: Options,
): Promise<void> {
  const cwd = resolve(dataDirectory, chosenOptions(options).get(tablesOption) ?? '#innodb_temp');
  for await (const name of glob('temp_*.ibt', { cwd })) await rm(join(cwd, name), { force: true });
  const global = join(dataDirectory, 'ibtmp1');
  const bytes = (await stat(global).catch(() => null))?.size ?? 0;
  if (bytes > globalTablespaceBytesMax) await rm(global, { force: true });
}

function tmpdirsOf(options: Options): readonly string[] {
  return chosenOptions(options).get('tmpdir')?.split(':') ?? [];
}
