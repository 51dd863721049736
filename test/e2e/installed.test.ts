import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { defaultCacheDirectory } from '../../tools/install/find-mysql.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { until } from '../support/eventually.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { isDead, kill, lifeOf, processesNaming } from '../support/processes.ts';

// The program as people get it and end it: packed and installed with npm, run by an ordinary user
// with whatever Node the machine has, and ended by a signal to npm, which need not pass it on.
// Goal: it runs its main job, and no process stays.

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const basePort = basePortOf('installed');
const statusArgs = ['status', '--admin', String(basePort + 105)];
const stopped = 'stopped; the data stays where it is';
/** Nobody in particular. */
const plainUser = 54_321;
/** As in a shell of the machine: without what npm puts in front for this test. */
const machinePath = (process.env['PATH'] ?? '')
  .split(':')
  .filter((each) => !each.includes('node_modules') && !each.includes('node-gyp-bin'))
  .join(':');
let folder = '';

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'binraft-installed-'));
  chmodSync(folder, 0o755);
});

afterAll(() => {
  for (const pid of processesNaming(folder)) kill(pid, 'SIGKILL');
  rmSync(folder, { recursive: true, force: true });
});

test('the packed program, installed in an empty folder, runs a cluster for an ordinary user', async () => {
  const binraft = join(installPackage(), 'node_modules/.bin/binraft');
  const home = await homeOfPlainUser();
  const environment = { PATH: machinePath, HOME: home };
  await using cluster = new Started(
    [...asPlainUser(), binraft, 'up', '--nodes', '1', '--data-dir', join(home, 'data')],
    { cwd: home, environment },
  );
  await cluster.serves();
  expect(cluster.output).toContain('`npx binraft status');
  const status = execFileSync(binraft, statusArgs, { env: environment, encoding: 'utf8' });
  expect(status).toMatch(/n1 +leader/);
  const [url = ''] = /http:\S+/.exec(cluster.output.split('The web page')[1] ?? '') ?? [];
  expect(await (await fetch(url)).text()).toContain('src="page/main.js"');
  expect(await (await fetch(`${url}page/main.js`)).text()).toContain("from './store.js'");
  for (const file of ['store.js', 'base.css', 'icon.svg', 'preact-hooks.js', 'uplot.js'])
    expect((await fetch(`${url}page/${file}`, { method: 'HEAD' })).status, file).toBe(200);

  kill(cluster.pid, 'SIGTERM');
  await cluster.leavesNothing();
  expect(cluster.output).toContain(stopped);
});

test('npm pack fails in a checkout that cannot build the program, and says what to do', () => {
  const fresh = join(folder, 'fresh');
  mkdirSync(fresh);
  copyFileSync(join(checkout, 'package.json'), join(fresh, 'package.json'));
  const { status, stderr } = spawnSync('npm', ['pack'], { cwd: fresh, encoding: 'utf8' });
  expect(status).toBe(1);
  expect(stderr).toContain('binraft: run npm ci first');
  expect(readdirSync(fresh)).toEqual(['package.json']);
});

test('a cluster that npm started stops in order with it, whatever ended npm; under nohup it lives on', async () => {
  const data = join(folder, 'data');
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

  // The name is what bash and zsh add when somebody types it.
  await using cluster = start(['env', '_=/usr/bin/nohup', 'nohup']);
  await cluster.serves();
  const npm = lifeOf(cluster.pid);
  // As the terminal does that is closed.
  process.kill(-cluster.pid, 'SIGHUP');
  await until(() => isDead(npm), 'npm is gone');
  const command = ['run', '--silent', 'binraft', '--', ...statusArgs];
  expect(execFileSync('npm', command, { cwd: checkout, encoding: 'utf8' })).toMatch(/n1 +leader/);
  process.kill(-cluster.pid, 'SIGTERM');
  await cluster.leavesNothing();
  expect(cluster.output).toContain(stopped);
});

/** As `npm install FILE` does it, with the dependencies that are here: no registry is needed. */
function installPackage(): string {
  const app = join(folder, 'app');
  execFileSync('npm', ['pack', '--silent', '--pack-destination', folder], { cwd: checkout });
  const [file = ''] = readdirSync(folder).filter((name) => name.endsWith('.tgz'));
  mkdirSync(app);
  writeFileSync(join(app, 'package.json'), '{}');
  execFileSync('cp', ['-a', join(checkout, 'node_modules'), app]);
  const args = ['install', '--offline', '--ignore-scripts', '--silent', join(folder, file)];
  execFileSync('npm', args, { cwd: app });
  return app;
}

/**
 * With the MySQL that was fetched for these tests, if one was: in the cache of this user nobody
 * else may look.
 */
async function homeOfPlainUser(): Promise<string> {
  const home = join(folder, 'home');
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

/**
 * A command that runs a cluster, as the head of a process group of its own, and all that it
 * printed.
 */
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

  /** No process of the cluster is left, and all that they printed is here. */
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
