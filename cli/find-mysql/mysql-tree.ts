import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';

/** Where distributions put the dynamic loader inside a tree, per architecture as dpkg names it. */
const loaders: Readonly<Record<string, readonly string[]>> = {
  amd64: ['lib64/ld-linux-x86-64.so.2', 'lib/x86_64-linux-gnu/ld-linux-x86-64.so.2'],
  arm64: ['lib/ld-linux-aarch64.so.1', 'lib/aarch64-linux-gnu/ld-linux-aarch64.so.1'],
};

/** Architectures a fetched tree can be run on. */
export const fetchableArchitectures: readonly string[] = Object.keys(loaders);

/**
 * Returns the commands that run a tree of unpacked packages in place; null if it is incomplete.
 * They use the tree's own loader and libraries instead of the machine's C library, and override
 * each compiled-in directory with an option.
 */
export function installationOfTree(options: {
  readonly root: string;
  readonly architecture: string;
  readonly version: string;
}): MySqlInstallation | null {
  const { root } = options;
  const launcher = treeLauncher(root, options.architecture);
  const mysqld = join(root, 'usr/sbin/mysqld');
  if (launcher === null || !existsSync(mysqld)) return null;
  const commandOf = (name: string): readonly string[] | null => {
    const program = join(root, 'usr/bin', name);
    return existsSync(program) ? [...launcher, program] : null;
  };
  return {
    version: options.version,
    origin: 'fetched',
    mysqldCommand: [...launcher, mysqld],
    mysqldOptions: [
      `--basedir=${join(root, 'usr')}`,
      `--lc-messages-dir=${join(root, 'usr/share/mysql')}`,
      `--character-sets-dir=${join(root, 'usr/share/mysql/charsets')}`,
      `--plugin-dir=${join(root, 'usr/lib/mysql/plugin')}`,
    ],
    mysqlCommand: commandOf('mysql'),
    mysqlbinlogCommand: commandOf('mysqlbinlog'),
  };
}

/**
 * Returns the command prefix that runs a program of such a tree; null without a loader.
 * `privateDirectories` are the packages' own library directories, relative to the root.
 */
export function treeLauncher(
  root: string,
  architecture: string,
  privateDirectories: readonly string[] = [],
): readonly string[] | null {
  const loader = (loaders[architecture] ?? [])
    .flatMap((path) => [join(root, 'usr', path), join(root, path)])
    .find((path) => existsSync(path));
  if (loader === undefined) return null;
  const own = privateDirectories.map((path) => join(root, path));
  return [loader, '--library-path', [...libraryDirectories(root), ...own].join(':')];
}

/** The `lib/<triplet>` directories, and the one in which some builds keep protobuf and ICU. */
function libraryDirectories(root: string): readonly string[] {
  const libraries = [join(root, 'usr/lib'), join(root, 'lib')].filter((path) => existsSync(path));
  const triplets = libraries.flatMap((path) =>
    readdirSync(path)
      .filter((name) => name.endsWith('-linux-gnu'))
      .map((name) => join(path, name)),
  );
  return [...triplets, join(root, 'usr/lib/mysql/private')].filter((path) => existsSync(path));
}
