import { hash } from 'node:crypto';
import { copyFile, glob, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { OperationalError } from '../base/errors.ts';
import { packageVersion } from '../node/version.ts';
import {
  buildHostPackages,
  type HostPackage,
  type PackageChoice,
  programsFor,
} from './host-packages.ts';
import type { NodeSource } from './node-runtime.ts';
import { requirePrograms, run } from './programs.ts';
import { unlockedPackages, versionMismatches } from './versions.ts';

/** The absolute paths of what a release consists of. */
export interface Release {
  readonly packageFile: string;
  readonly hostPackages: readonly HostPackage[];
  /** The directory to give to `docker build`. Null if no archive was built. */
  readonly imageContext: string | null;
  readonly chartFile: string;
  readonly checksumFile: string;
}

const checkout = dirname(import.meta.dirname);

/** Builds a release of this checkout in `directory`. It publishes nothing. */
export async function buildRelease(
  directory: string,
  choice: PackageChoice,
  node: NodeSource,
): Promise<Release> {
  checkVersions();
  await requirePrograms(programsFor(choice));
  const out = resolve(directory);
  const name = `binraft-${packageVersion}.tgz`;
  const packageFile = join(out, name);
  await mkdir(out, { recursive: true });
  const options = ['--loglevel=error', '--ignore-scripts=false', `--pack-destination=${out}`];
  await run('npm', 'pack', ...options, checkout);

  const hostPackages = await buildHostPackages(packageFile, choice, node, out);
  const imageContext = await fillImageContext(join(out, 'image'), hostPackages);
  const chartFile = join(out, 'chart', name);
  await packChart(chartFile);

  const checksumFile = join(out, 'SHA256SUMS');
  const lines = [packageFile, ...hostPackages.map(({ file }) => file), chartFile].map(
    async (file) => `${hash('sha256', await readFile(file))}  ${relative(out, file)}\n`,
  );
  await writeFile(checksumFile, await Promise.all(lines));
  return { packageFile, hostPackages, imageContext, chartFile, checksumFile };
}

function checkVersions(): void {
  const faults = [
    ...versionMismatches(checkout, packageVersion),
    ...unlockedPackages(checkout, checkout).map(
      (name) => `${name} is installed, but is not in package-lock.json; run npm ci`,
    ),
  ];
  if (faults.length > 0) throw new OperationalError('RELEASE_VERSIONS', faults.join('\n'));
}

async function fillImageContext(
  context: string,
  packages: readonly HostPackage[],
): Promise<string | null> {
  const archives = packages.filter(({ format }) => format === 'archive');
  if (archives.length === 0) return null;
  await mkdir(context, { recursive: true });
  // The Dockerfile would also unpack the archive of an earlier version.
  for await (const earlier of glob('binraft-*', { cwd: context })) await rm(join(context, earlier));
  for (const { file } of archives) await copyFile(file, join(context, basename(file)));
  await copyFile(join(checkout, 'deploy/Dockerfile'), join(context, 'Dockerfile'));
  return context;
}

/** A packed chart is a tar file with one directory, which has the name of the chart. */
async function packChart(file: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  const layout = ['--transform=s/^chart/binraft/', '--sort=name', '--owner=0', '--group=0'];
  await run('tar', '-czf', file, ...layout, '-C', join(checkout, 'deploy'), 'chart');
}
