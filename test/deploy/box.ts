import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { closeSync, cpSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { homedir, hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { lastRelease } from '../../bench/core/last-release.ts';
import { packageVersion } from '../../node/version.ts';
import { architectures } from '../../release/architectures.ts';
import type { PackageFormat } from '../../release/host-packages.ts';
import { packNode } from '../release/node-archives.ts';
import { extractCommit } from '../support/released-program.ts';

// Runs a test program in closed namespaces, where it may start Kubernetes, Docker or systemd.

export const checkout: string = join(import.meta.dirname, '../..');
/** The address of the box on its bridge `pods`, whose network is 10.244.0.0/24. */
export const boxAddress = '10.244.0.1';
export const boxHostname = 'binraft-box';

/** Read-only directories in a box. */
export const boxPaths = {
  /** A root file system of Debian with systemd. */
  debianRoot: '/run/tools/root',
  /** The same with a kernel, for a virtual machine. */
  machineRoot: '/run/tools/machine',
  /** MySQL 8.4 and its clients. */
  mysql: '/run/tools/mysql',
  /** Stands in for MySQL 9.7, of which conda-forge has no build. */
  mysql9: '/run/tools/mysql-9',
  /** Packages that a host may install. */
  hostTools: '/run/tools/host-tools',
  networkPlugins: '/run/tools/debian/usr/lib/cni',
  /** The files of a checkout that `docker compose` reads. */
  deploy: '/run/package/checkout/deploy',
  /** What `npm run release` writes, for amd64. */
  release: '/run/package/checkout/build',
  /** The prefix of `npm install --global --ignore-scripts` of the npm package. */
  installed: '/run/package/installed',
  /** The source of the last release with its dependencies, and its npm package. */
  lastRelease: '/run/package/last-release',
  npmCache: '/run/package/npm',
} as const;

export interface BoxOptions {
  /** The directory in `test-results/` for the box's /var/log. The default is the box's name. */
  readonly results?: string;
  /** The packages that the box needs. The default is the archive, from which the image is built. */
  readonly formats?: readonly PackageFormat[];
  readonly hasVirtualMachine?: boolean;
  readonly hasLastRelease?: boolean;
}

/**
 * Call this first. Outside a box, it installs the tools, builds a release, runs the calling program
 * again in a new box, and exits with its status. In the box it returns at once. Boxes with the same
 * name share their images.
 */
export function enterBox(name: string, options: BoxOptions = {}): void {
  const { results = name, formats = ['archive'], hasVirtualMachine = false } = options;
  if (hostname() === boxHostname) return;
  if (process.getuid?.() !== 0) throw new Error('this test needs root, to create namespaces');
  const tools = join(homedir(), '.cache', 'binraft-test-deploy');
  const directory = join(tools, 'boxes', name);
  const wanted = hasVirtualMachine ? [tools, '--virtual-machine'] : [tools];
  execFileSync(join(import.meta.dirname, 'install.sh'), wanted, { stdio: 'inherit' });
  pack(join(directory, 'package'), formats);
  if (options.hasLastRelease) packLastRelease(join(directory, 'package'));

  const programs = ['debian/usr/bin', 'debian/usr/sbin', 'conda/bin'].map((at) => join(tools, at));
  const path = [dirname(process.execPath), ...programs, process.env['PATH']].join(':');
  const { status } = spawnSync(
    join(import.meta.dirname, 'box.sh'),
    [tools, directory, join(checkout, 'test-results', results), ...process.argv],
    { stdio: 'inherit', env: { PATH: path } },
  );
  process.exit(status ?? 1);
}

function pack(directory: string, formats: readonly PackageFormat[]): void {
  process.stdout.write('Packing and installing binraft\n');
  const [copy, installed] = [join(directory, 'checkout'), join(directory, 'installed')];
  for (const old of [copy, installed]) rmSync(old, { recursive: true, force: true });
  cpSync(join(checkout, 'deploy'), join(copy, 'deploy'), { recursive: true });
  const out = join(copy, 'build');
  const nodes = architectures
    .filter(({ debian }) => debian === 'amd64')
    .map((architecture) => `--node-archive=${packNode(directory, architecture, process.execPath)}`);
  const options = [`--out=${out}`, '--arch=amd64', ...nodes, '--format', ...formats];
  npm(checkout, 'run', 'release', '--', ...options);
  install(directory, join(out, `binraft-${packageVersion}.tgz`), installed);
}

/** Its dependencies have other versions than today's, so it is built from its own lock file. */
function packLastRelease(directory: string): void {
  process.stdout.write(`Packing version ${lastRelease.version}\n`);
  const source = join(directory, basename(boxPaths.lastRelease));
  rmSync(source, { recursive: true, force: true });
  mkdirSync(source);
  extractCommit(lastRelease.commit, source);
  npm(source, 'ci', '--prefer-offline');
  npm(source, 'pack');
  install(directory, join(source, `binraft-${lastRelease.version}.tgz`), join(source, 'installed'));
}

/** The installation also fills npm's cache, from which hosts install without a network. */
function install(directory: string, packed: string, prefix: string): void {
  const options = ['--ignore-scripts', '--prefer-offline', '--cache', join(directory, 'npm')];
  npm(checkout, 'install', '--global', '--prefix', prefix, ...options, packed);
}

function npm(cwd: string, ...args: readonly string[]): void {
  execFileSync('npm', ['--loglevel=error', ...args], { cwd });
}

/** Returns the standard output of a command. If it fails, the error has its standard error. */
export async function run(
  [program = '', ...args]: readonly string[],
  input?: string,
): Promise<string> {
  const limits = { maxBuffer: 256 * 1024 ** 2, timeout: 15 * 60_000 };
  const running = promisify(execFile)(program, args, limits);
  running.child.stdin?.end(input);
  return (await running).stdout.trimEnd();
}

/** Starts a program that runs until the box ends, with its output in /var/log/NAME.log. */
export function startDaemon(
  [program = '', ...args]: readonly string[],
  name: string = basename(program),
): ChildProcess {
  if (hostname() !== boxHostname) throw new Error(`${name} may run only in a box`);
  const log = openSync(`/var/log/${name}.log`, 'a');
  const daemon = spawn(program, args, { stdio: ['ignore', log, log], cwd: '/var/lib' });
  closeSync(log);
  daemon.unref();
  return daemon;
}
