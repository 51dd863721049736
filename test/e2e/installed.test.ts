import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { definitions } from '../../cli/command-list.ts';
import { defaultCacheDirectory } from '../../cli/find-mysql/find-mysql.ts';
import { localPorts } from '../../cli/setup/local-cluster.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { packageVersion } from '../../node/version.ts';
import { buildRelease } from '../../release/build.ts';
import { inlinedLibraries } from '../../release/libraries.ts';
import { inlinedPackages } from '../../release/licenses.ts';
import { unlockedPackages } from '../../release/versions.ts';
import { S3Mock } from '../node/backup/s3-mock.ts';
import { GrpcClient } from '../node/changes/grpc-client.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { patientDeadlines } from '../support/deadline-scale.ts';
import { eventually, until } from '../support/eventually.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { isBroken, linksOf } from '../support/page-links.ts';
import { isDead, kill, lifeOf, processesNaming } from '../support/processes.ts';
import { waitFor } from '../support/wait-for.ts';

// Tests the package as users get it: packed and installed with npm, and run by an ordinary user
// with the machine's Node.js. It is stopped by a signal to npm, which may not forward it. All four
// uses in the README must work, and no process may remain.

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const basePort = basePortOf('installed');
const statusArgs = ['status', '--admin', String(basePort + 105)];
const run = promisify(execFile);
const password = 'installed-password';
const stopped = 'stopped; the data stays where it is';
/** An arbitrary unprivileged user id. */
const plainUser = 54_321;
/** The PATH without the entries that npm adds for this test. */
const machinePath = (process.env['PATH'] ?? '')
  .split(':')
  .filter((each) => !each.includes('node_modules') && !each.includes('node-gyp-bin'))
  .join(':');
let scratch = '';

beforeAll(() => {
  scratch = mkdtempSync(join(tmpdir(), 'binraft-installed-'));
  chmodSync(scratch, 0o755);
});

afterAll(() => {
  for (const pid of processesNaming(scratch)) kill(pid, 'SIGKILL');
  rmSync(scratch, { recursive: true, force: true });
});

describe.each([
  {
    source: 'the packed file, with --global and without scripts',
    install: installFile,
    typed: 'binraft',
    nodes: '3',
  },
  { source: 'a git URL', install: installGitUrl, typed: 'npx binraft', nodes: '5' },
])('installed from $source', ({ install, typed, nodes }) => {
  let installed: Installation;
  let how: { readonly cwd: string; readonly environment: NodeJS.ProcessEnv };
  const command = (...args: readonly string[]): string[] => [
    ...asPlainUser(),
    installed.program,
    ...args,
  ];
  const binraft = async (...args: readonly string[]): Promise<string> => {
    const [program = '', ...rest] = command(...args);
    return (await run(program, rest, { cwd: how.cwd, env: how.environment })).stdout;
  };

  beforeAll(async () => {
    installed = await install();
    const home = await homeOfPlainUser();
    how = { cwd: home, environment: { PATH: machinePath, HOME: home } };
  });

  test('every dependency has its tested version', () => {
    expect(unlockedPackages(checkout, installed.directory)).toEqual([]);
  });

  test('it brings no Node, and has the license of each library in its bundle', () => {
    expect(globSync('**/bin/node', { cwd: installed.directory })).toEqual([]);
    const libraries = inlinedPackages(join(installed.directory, 'node_modules/binraft'));
    expect(libraries.map(({ name }) => name)).toEqual(
      expect.arrayContaining([...inlinedLibraries, 'asn1js', 'find-my-way']),
    );
    for (const { directory } of libraries)
      expect(readdirSync(directory).join(), directory).toMatch(/licen[cs]e|readme/i);
  });

  test('a stack trace names functions, and lines that can be read', () => {
    const fault = join(scratch, 'fault.cjs');
    writeFileSync(fault, "process.stdout.write = () => { throw new Error('planted'); };");
    const env = { ...how.environment, NODE_OPTIONS: `--require=${fault}` };
    const { stderr } = spawnSync(installed.program, ['--version'], { env, encoding: 'utf8' });
    const [, file = '', line] = /at \S*\.line \(file:..(\S+):(\d+):/.exec(stderr) ?? [];
    expect(file, stderr).toContain('/dist/');
    const before = readFileSync(file, 'utf8').split('\n').slice(0, Number(line));
    expect(before.at(-1)).toMatch(/^.{0,100}\.write\(.{0,100}$/);
    expect(before.findLast((text) => /^\/\/ \S+\.ts$/.test(text))).toMatch(/^\/\/ (?:cli|base)\//);
  });

  test('every command loads', async () => {
    for (const [[name = '']] of definitions)
      expect(await binraft(name, '--help')).toContain(`Usage: binraft ${name}`);
  });

  test('every link in the manual works', () => {
    const cwd = join(installed.directory, 'node_modules/binraft');
    const pages = globSync('**/*.md', { cwd, exclude: ['node_modules'] });
    const links = pages.flatMap((page) => linksOf(join(cwd, page)));
    expect(links.length).toBeGreaterThan(100);
    expect(links.filter(isBroken)).toEqual([]);
  });

  test(`an ordinary user runs ${nodes} nodes, connects to both ports, and measures commits`, async () => {
    const data = join(how.cwd, `data-${nodes}`);
    await using cluster = new Started(
      command('up', '--nodes', nodes, '--app-password', password, '--data-dir', data),
      { ...how, environment: { ...how.environment, ...patientDeadlines } },
    );
    await cluster.serves();
    expect(cluster.output).toContain(`\`${typed} status`);
    expect(await binraft(...statusArgs)).toMatch(/n\d +leader/);

    const [readWrite, readOnly] = [basePort + 101, basePort + 102];
    await query(readWrite, 'CREATE DATABASE shop');
    await waitFor(async () =>
      expect(await query(readOnly, "SHOW DATABASES LIKE 'shop'")).toHaveLength(1),
    );

    const passwordFile = join(scratch, 'app.password');
    writeFileSync(passwordFile, password);
    const target = ['--cluster', `127.0.0.1:${readWrite}`, '--password-file', passwordFile];
    const measured = await binraft('bench', ...target, '--threads=1', '--seconds=1', '--warm-up=0');
    expect(measured).toMatch(/1 session +median +[\d.]+ ms +█.*propose → quorum +[1-9]/s);

    const [url = ''] = /http:\S+/.exec(cluster.output.split('The web page')[1] ?? '') ?? [];
    expect(await (await fetch(url)).text()).toContain('src="page/main.js"');
    expect(await (await fetch(`${url}page/main.js`)).text()).toMatch(/from .preact.;/);
    for (const file of ['base.css', 'icon.svg', 'preact-hooks.js', 'uplot.js'])
      expect((await fetch(`${url}page/${file}`, { method: 'HEAD' })).status, file).toBe(200);

    kill(cluster.pid, 'SIGTERM');
    await cluster.leavesNothing();
    expect(cluster.output).toContain(stopped);
  });

  test('a node finds the programs and files that it loads late', async () => {
    await using store = await S3Mock.start({ clock: new SystemClock(), hasTls: false });
    const data = join(how.cwd, `late-${nodes}`);
    const settings = 'mysql: { clientAddresses: true }\nbackup: { target: s3://backups/shop }';
    const write = `mkdir -p -m 700 ${data}/n1; echo '${settings}' > ${data}/n1/node.yaml`;
    execFileSync('env', [...asPlainUser(), 'sh', '-ec', write]);
    chmodSync(dirname(store.file('ca.pem')), 0o755);
    await using cluster = new Started(
      command('up', '--nodes=1', '--app-password', password, '--data-dir', data),
      { ...how, environment: { ...how.environment, ...patientDeadlines, ...store.variables } },
    );
    await cluster.serves();
    const { nodes: members } = JSON.parse(await binraft(...statusArgs, '--json'));
    const maps = readFileSync(`/proc/${members[0].status.mysql.pid}/maps`, 'utf8');
    expect(maps).toMatch(/node_modules\/binraft\/dist\/.*client-address/);

    await query(basePort + 101, 'CREATE DATABASE shop');
    await binraft('install-once', 'shop', ...statusArgs.slice(1));
    expect(await query(basePort + 101, "SHOW TABLES FROM shop LIKE 'once%'")).not.toEqual([]);

    using grpc = new GrpcClient(data, localPorts(basePort, 1).grpc);
    expect((await eventually(() => grpc.status(), 'gRPC answers')).state.primary).toBe('n1');
    await until(() => store.objects.size > 0, 'the backup has written to S3');

    kill(cluster.pid, 'SIGTERM');
    await cluster.leavesNothing();
  });

  test('an ordinary user runs a fault test', async () => {
    // Outside `scratch`, so that the report and the nodes' logs outlive a failure.
    const out = `${scratch}-report`;
    const locations = [`--base-port=${basePort}`, `--out=${out}`];
    const result = await binraft('fault-test', '--seconds=10', '--json', ...locations);
    expect(JSON.parse(result)).toMatchObject({ verdict: 'passed' });
    rmSync(out, { recursive: true });
  });
});

test('npm cannot install a git URL with --global, and the command that the error names works', async () => {
  const url = gitUrl();
  const global = ['install', '--global', '--prefix', join(scratch, 'from-git')];
  await expect(runNpm(scratch, ...global, url)).rejects.toThrow('Run `npm pack URL`');
  await runNpm(scratch, 'pack', url);
  await runNpm(scratch, ...global, `./binraft-${packageVersion}.tgz`);
  const { stdout } = await run(join(scratch, 'from-git/bin/binraft'), ['--help']);
  expect(stdout).toContain('fault-test');
});

test('npm pack fails in a checkout that cannot build the program, and says what to do', () => {
  const fresh = join(scratch, 'fresh');
  mkdirSync(fresh);
  copyFileSync(join(checkout, 'package.json'), join(fresh, 'package.json'));
  const { status, stderr } = spawnSync('npm', ['pack'], { cwd: fresh, encoding: 'utf8' });
  expect(status).toBe(1);
  expect(stderr).toContain('binraft: run npm ci first');
  expect(readdirSync(fresh)).toEqual(['package.json']);
});

test('a cluster started by npm stops gracefully however npm ends, except under nohup', async () => {
  const data = join(scratch, 'data');
  const start = (launcher: readonly string[] = []): Started =>
    new Started([...launcher, 'npm', 'start', '--', '--nodes', '1', '--data-dir', data], {
      cwd: checkout,
      environment: { ...process.env, PATH: machinePath },
    });
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) {
    await using cluster = start();
    await cluster.serves();
    kill(cluster.pid, signal);
    await cluster.leavesNothing();
    expect(cluster.output, signal).toContain(stopped);
  }

  // bash and zsh set `_` to the path of the command.
  await using cluster = start(['env', '_=/usr/bin/nohup', 'nohup']);
  await cluster.serves();
  const npm = lifeOf(cluster.pid);
  // A terminal sends this when it is closed.
  process.kill(-cluster.pid, 'SIGHUP');
  await until(() => isDead(npm), 'npm is gone');
  const command = ['run', '--silent', 'binraft', '--', ...statusArgs];
  expect(execFileSync('npm', command, { cwd: checkout, encoding: 'utf8' })).toMatch(/n1 +leader/);
  process.kill(-cluster.pid, 'SIGTERM');
  await cluster.leavesNothing();
  expect(cluster.output).toContain(stopped);
});

interface Installation {
  readonly program: string;
  /** Its `node_modules` holds the package. */
  readonly directory: string;
}

async function installFile(): Promise<Installation> {
  const onlyNpm = { formats: [], architectures: [] };
  const { packageFile } = await buildRelease(join(scratch, 'release'), onlyNpm, { archives: [] });
  const prefix = join(scratch, 'global');
  await runNpm(scratch, 'install', '--global', '--ignore-scripts', '--prefix', prefix, packageFile);
  return { program: join(prefix, 'bin/binraft'), directory: join(prefix, 'lib') };
}

async function installGitUrl(): Promise<Installation> {
  const directory = join(scratch, 'app');
  mkdirSync(directory);
  writeFileSync(join(directory, 'package.json'), '{}');
  await runNpm(directory, 'install', gitUrl());
  return { program: join(directory, 'node_modules/.bin/binraft'), directory };
}

/** A new repository with the files of this checkout, including changes that are not committed. */
function gitUrl(): string {
  const repository = mkdtempSync(join(scratch, 'git-'));
  execFileSync('git', ['init', '--quiet', '--bare', repository]);
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  const git = [`--git-dir=${repository}`, `--work-tree=${checkout}`, ...author];
  execFileSync('git', [...git, 'add', '--all']);
  execFileSync('git', [...git, 'commit', '--quiet', '--no-gpg-sign', '--message=test']);
  return `git+file://${repository}`;
}

/** Runs npm with the Node of the machine. It asks the registry only for what its cache lacks. */
async function runNpm(cwd: string, ...args: readonly string[]): Promise<void> {
  const options = ['--prefer-offline', '--no-audit', '--allow-git=all', '--loglevel=error'];
  await run('npm', [...args, ...options], { cwd, env: { ...process.env, PATH: machinePath } });
}

async function query(port: number, sql: string): Promise<unknown> {
  await using connection = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'app',
    password,
  });
  return (await connection.query(sql))[0];
}

/**
 * Creates a home directory with the downloaded MySQL, if any, because other users cannot read this
 * user's cache.
 */
async function homeOfPlainUser(): Promise<string> {
  const home = join(scratch, 'home');
  mkdirSync(join(home, '.cache'), { recursive: true });
  const { origin } = await testInstallation();
  if (origin === 'fetched') {
    const xdgCacheHome = process.env['XDG_CACHE_HOME'];
    const cache = defaultCacheDirectory({ xdgCacheHome, home: homedir() });
    execFileSync('cp', ['-a', cache, join(home, '.cache')]);
  }
  if (isRoot()) execFileSync('chown', ['-R', `${plainUser}:${plainUser}`, home]);
  return home;
}

function asPlainUser(): readonly string[] {
  const id = String(plainUser);
  return isRoot() ? ['setpriv', '--reuid', id, '--regid', id, '--clear-groups'] : [];
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

/** A command that runs a cluster in its own process group, with its output. */
class Started implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #dataDirectory: string;
  output = '';

  constructor(
    [program = '', ...args]: readonly string[],
    how: { readonly cwd: string; readonly environment: NodeJS.ProcessEnv },
  ) {
    this.#dataDirectory = args.at(-1) ?? '';
    this.#child = spawn(program, [...args, '--base-port', String(basePort)], {
      cwd: how.cwd,
      env: how.environment,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const read = (chunk: Buffer): void => {
      this.output += chunk.toString();
    };
    this.#child.stdout?.on('data', read);
    this.#child.stderr?.on('data', read);
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  async serves(): Promise<void> {
    await until(() => {
      const { exitCode } = this.#child;
      return exitCode !== null || this.output.includes('Ctrl-C stops the cluster');
    }, 'the cluster serves');
    expect(this.#child.exitCode, this.output).toBeNull();
  }

  /** Waits until all processes of the cluster have exited, and their output is complete. */
  async leavesNothing(): Promise<void> {
    const isClosed = (): boolean => this.#child.stdout?.closed === true;
    await until(
      () => processesNaming(this.#dataDirectory).length === 0 && isClosed(),
      'nothing is left',
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const dying = processesNaming(this.#dataDirectory).map(lifeOf);
    for (const { pid } of dying) kill(pid, 'SIGKILL');
    await until(() => dying.every(isDead), 'every process is gone');
  }
}
