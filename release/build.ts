import { execFile, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { copyFile, glob, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { promisify } from 'node:util';
import { OperationalError } from '../base/errors.ts';
import {
  libraryName,
  librarySource,
} from '../mysql-bridge/replication/server/process/client-address.ts';
import { packageVersion } from '../node/version.ts';
import { compilers } from './compilers.ts';
import { unlockedPackages, versionMismatches } from './versions.ts';

/** The absolute paths of what a release consists of. */
export interface Release {
  readonly packageFile: string;
  /** The directory to give to `docker build`. */
  readonly imageContext: string;
  readonly chartFile: string;
  readonly checksumFile: string;
}

const checkout = dirname(import.meta.dirname);
const run = promisify(execFile);

/** Builds a release of this checkout in `directory`. It publishes nothing. */
export async function buildRelease(directory: string): Promise<Release> {
  checkVersions();
  const out = resolve(directory);
  const name = `binraft-${packageVersion}.tgz`;
  const packageFile = join(out, name);
  await mkdir(out, { recursive: true });
  await run(
    'npm',
    ['pack', '--loglevel=error', '--ignore-scripts=false', '--pack-destination', out],
    { cwd: checkout },
  );
  checkLibraries();

  const imageContext = join(out, 'image');
  await mkdir(imageContext, { recursive: true });
  // The Dockerfile would also copy the package of an earlier version.
  for await (const earlier of glob('binraft-*.tgz', { cwd: imageContext }))
    await rm(join(imageContext, earlier));
  await copyFile(packageFile, join(imageContext, name));
  await copyFile(join(checkout, 'deploy/Dockerfile'), join(imageContext, 'Dockerfile'));

  const chartFile = join(out, 'chart', name);
  await packChart(chartFile);

  const checksumFile = join(out, 'SHA256SUMS');
  const lines = [packageFile, chartFile].map(
    async (file) => `${hash('sha256', await readFile(file))}  ${relative(out, file)}\n`,
  );
  await writeFile(checksumFile, await Promise.all(lines));
  return { packageFile, imageContext, chartFile, checksumFile };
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

/** A build succeeds without a compiler, but the users of a release must not need one. */
function checkLibraries(): void {
  const directory = join(checkout, 'dist', relative(checkout, dirname(librarySource)));
  for (const [architecture, compiler] of Object.entries(compilers)) {
    const name = libraryName(architecture);
    if (existsSync(join(directory, name))) continue;
    // A cross compiler is optional, but one that is installed must work.
    if (architecture !== process.arch && spawnSync(compiler, ['--version']).status !== 0) continue;
    const message = `${compiler} did not build ${name}; install gcc and libc6-dev for ${architecture}`;
    throw new OperationalError('RELEASE_LIBRARY', message);
  }
}

/** A packed chart is a tar file with one directory, which has the name of the chart. */
async function packChart(file: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  const layout = ['--transform=s/^chart/binraft/', '--sort=name', '--owner=0', '--group=0'];
  await run('tar', ['-czf', file, ...layout, 'chart'], { cwd: join(checkout, 'deploy') });
}
