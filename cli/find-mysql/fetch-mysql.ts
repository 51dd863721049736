import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { MySqlServerError } from '../../mysql-bridge/server/errors.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import {
  compareVersions,
  formatVersion,
  oldestSupportedVersion,
  parseServerProduct,
} from '../../mysql-bridge/server/mysql-version.ts';
import type { PlannedPackage } from './apt-plan.ts';
import { newestFetchedTree, treesDirectory, writeManifest } from './fetched-trees.ts';
import { installationOfTree } from './mysql-tree.ts';
import {
  type FetchProgress,
  fetchOnce,
  type PackageFetch,
  type PackageFetchOptions,
} from './package-fetch.ts';

export type { FetchProgress };
/** The unpacked packages are kept in `mysql/` below the cache directory. */
export type FetchOptions = PackageFetchOptions;

/** Ubuntu carries the version in the name, up to 24.04. */
const packageNames: Readonly<Record<'debian' | 'ubuntu', readonly (readonly string[])[]>> = {
  debian: [['mysql-server-core', 'mysql-client-core']],
  ubuntu: ['', '-8.4', '-8.0'].map((end) => [`mysql-server-core${end}`, `mysql-client-core${end}`]),
};

/**
 * Fetches MySQL's server and client from the distribution's signed packages. It needs no root, and
 * writes only below `cacheDirectory`. An incomplete download is never used: the tree is tested by
 * running it, and then moved into place by one rename. Rejects with MYSQL_FETCH_FAILED, or the
 * FatalError DISK_FULL.
 */
export async function fetchMySql(options: FetchOptions): Promise<MySqlInstallation> {
  const { machine, cacheDirectory } = options;
  return await fetchOnce(options, {
    directory: treesDirectory(cacheDirectory),
    earlier: () => newestFetchedTree(cacheDirectory, machine.architecture),
    async fetch(packages) {
      const plan = await packages.fetch(packageNames[machine.family ?? 'debian']);
      const version = await verify(packages, machine.architecture);
      return await moveIntoPlace(options, { tree: packages.tree, version, plan });
    },
  });
}

/** Runs the fetched mysqld and returns its version. A later failure would be harder to diagnose. */
async function verify(packages: PackageFetch, architecture: string): Promise<string> {
  const candidate = installationOfTree({ root: packages.tree, architecture, version: '' });
  if (candidate === null) {
    throw new MySqlServerError('MYSQL_FETCH_FAILED', 'the packages hold no mysqld with a loader');
  }
  const command = [...candidate.mysqldCommand, '--version'];
  const result = await packages.verify(command, 'the fetched mysqld');
  const product = parseServerProduct(result.stdout);
  if (product.kind !== 'mysql' || compareVersions(product.version, oldestSupportedVersion) < 0) {
    throw new MySqlServerError(
      'MYSQL_FETCH_FAILED',
      `the package source holds ${result.stdout.trim()}, MySQL ${formatVersion(oldestSupportedVersion)} or newer is needed`,
    );
  }
  return formatVersion(product.version);
}

async function moveIntoPlace(
  options: FetchOptions,
  fetched: {
    readonly tree: string;
    readonly version: string;
    readonly plan: readonly PlannedPackage[];
  },
): Promise<MySqlInstallation> {
  const { cacheDirectory, machine } = options;
  const { tree, version } = fetched;
  // A process that does not see the lock may have finished first, and be running its tree.
  const rival = await newestFetchedTree(cacheDirectory, machine.architecture);
  if (rival !== null) return rival;
  const packages = fetched.plan.map(({ digest, fileName }) => `${digest} ${fileName}`);
  await writeManifest(tree, { version, architecture: machine.architecture, packages });
  const destination = join(
    treesDirectory(cacheDirectory),
    `${machine.family}-${machine.architecture}-${version}`,
  );
  // An existing tree here is unusable, or it would have been chosen instead of fetching.
  await rm(destination, { recursive: true, force: true });
  await rename(tree, destination);
  const installation = await newestFetchedTree(cacheDirectory, machine.architecture);
  if (installation !== null) return installation;
  throw new MySqlServerError(
    'MYSQL_FETCH_FAILED',
    `the tree moved to ${destination} is not complete`,
  );
}
