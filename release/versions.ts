import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parse as parseYaml } from 'yaml';

// Finds version numbers that must not be in a release.

export interface LockedPackage {
  /** Set if the package is installed under an alias. */
  readonly name?: string;
  readonly version: string;
  readonly dev?: boolean;
  readonly inBundle?: boolean;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** The entries of the lock file by their paths. The path of binraft itself is empty. */
export function readLock(checkout: string): ReadonlyMap<string, LockedPackage> {
  const { packages } = JSON.parse(readFileSync(join(checkout, 'package-lock.json'), 'utf8'));
  return new Map(Object.entries<LockedPackage>(packages));
}

export function packageNameOf(path: string): string {
  return path.replace(/^.*node_modules\//, '');
}

/** The packages installed in `directory` that the lock file lacks, as `name@version`. */
export function unlockedPackages(checkout: string, directory: string): readonly string[] {
  const locked = [...readLock(checkout)].map(
    ([path, { name, version }]) => `${name ?? packageNameOf(path)}@${version}`,
  );
  return installedPackages(directory).filter((installed) => !locked.includes(installed));
}

function installedPackages(directory: string): readonly string[] {
  return globSync('node_modules/{*,@*/*}/package.json', { cwd: directory }).flatMap((file) => {
    const { name, version } = JSON.parse(readFileSync(join(directory, file), 'utf8'));
    return [`${name}@${version}`, ...installedPackages(join(directory, dirname(file)))];
  });
}

/** A sentence for each place that gives binraft another version than `version`. */
export function versionMismatches(checkout: string, version: string): readonly string[] {
  const chart = parseYaml(readFileSync(join(checkout, 'deploy/chart/Chart.yaml'), 'utf8'));
  const found: Readonly<Record<string, unknown>> = {
    'version in package-lock.json': readLock(checkout).get('')?.version,
    'version in deploy/chart/Chart.yaml': chart.version,
    'appVersion in deploy/chart/Chart.yaml': chart.appVersion,
  };
  return Object.entries(found)
    .filter(([, value]) => value !== version)
    .map(
      ([location, value]) => `${location} is ${value}; set it to ${version}, as in package.json`,
    );
}
