import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempDisposableSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { renderTable } from '../../cli/text/table.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { packageVersion } from '../../node/version.ts';
import { eventually } from '../../test/support/eventually.ts';
import { chosenMysqld } from '../../test/support/mysql-server.ts';
import { processorSecondsOf } from '../../test/support/processes.ts';
import { extractCommit } from '../../test/support/released-program.ts';
import { lastRelease } from '../core/last-release.ts';
import { median, spreadOf } from '../core/statistics.ts';

// Installs the npm packages of this checkout and of the last release, and compares their size and
// the processor time of their starts, in turns. It needs the npm registry.
// `node bench/programs/start-up.ts [--rounds 5] [--base-port 16000] [--keep DIRECTORY]`
// With `--keep`, the packages are installed in that directory, unless they are there already.

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    'base-port': { type: 'string', default: '16000' },
    keep: { type: 'string' },
  },
});
const basePort = Number(values['base-port']);
const checkout = join(import.meta.dirname, '../..');
const password = 'start-up';
const commandsPerRound = 3;
/** The largest ratios to the last release. */
const bars = {
  '--help, ms': 0.25,
  'status, ms': 0.35,
  'a node until it serves, ms': 0.6,
  'size on disk, MiB': 1 / 3,
} as const;
type Measure = keyof typeof bars;

interface Contender {
  readonly program: string;
  readonly data: string;
  readonly samples: Map<Measure, number[]>;
}

/** A user's environment, without the compile cache of the tests. */
const env = {
  PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
  HOME: homedir(),
  ...(chosenMysqld && { BINRAFT_MYSQLD: chosenMysqld }),
};
const run = promisify(execFile);
using scratch = mkdtempDisposableSync(join(tmpdir(), 'binraft-start-up-'));

const ours = await install('checkout', packageVersion, async () => checkout);
const theirs = await install(lastRelease.commit, lastRelease.version, async () => {
  const source = join(scratch.path, 'source');
  mkdirSync(source);
  extractCommit(lastRelease.commit, source);
  await npm(source, 'ci', '--ignore-scripts');
  return source;
});
for (let round = 0; round < Number(values.rounds); round += 1)
  for (const contender of round % 2 === 0 ? [ours, theirs] : [theirs, ours])
    await measure(contender);
report();

async function install(
  name: string,
  version: string,
  source: () => Promise<string>,
): Promise<Contender> {
  const prefix = resolve(values.keep ?? scratch.path, name);
  if (!existsSync(`${prefix}.complete`)) {
    process.stdout.write(`Installing ${name}\n`);
    rmSync(prefix, { recursive: true, force: true });
    await npm(await source(), 'pack', `--pack-destination=${scratch.path}`);
    await npm(scratch.path, 'install', '--global', '--prefix', prefix, `./binraft-${version}.tgz`);
    writeFileSync(`${prefix}.complete`, '');
  }
  const { stdout } = await run('du', ['--summarize', '--block-size=1K', prefix]);
  return {
    program: join(prefix, 'bin/binraft'),
    data: join(scratch.path, `data-${name}`),
    samples: new Map([['size on disk, MiB', [Number.parseInt(stdout, 10) / 1024]]]),
  };
}

async function npm(cwd: string, ...args: readonly string[]): Promise<void> {
  await run('npm', [...args, '--prefer-offline', '--loglevel=error'], { cwd });
}

/** Restarts a cluster of one node. Its time includes all threads, but not that of mysqld. */
async function measure({ program, data, samples }: Contender): Promise<void> {
  const record = (name: Measure, ms: number): void => void samples.getOrInsert(name, []).push(ms);
  if (!existsSync(data)) {
    const options = ['--nodes=1', `--base-port=${basePort}`, `--app-password=${password}`];
    await using _ = await serving([program, 'up', ...options, '--data-dir', data]);
  }
  const cwd = join(data, 'n1');
  await using node = await serving([program, 'node', '--config', join(cwd, 'node.yaml')]);
  record('a node until it serves, ms', 1000 * (processorSecondsOf(node.pid) ?? Number.NaN));
  for (let count = 0; count < commandsPerRound; count += 1) {
    record('--help, ms', await processorMs([program, '--help'], cwd));
    record('status, ms', await processorMs([program, 'status'], cwd));
  }
}

/** Starts a command, and returns when its cluster has committed a write. */
async function serving([program = '', ...args]: readonly string[]): Promise<
  AsyncDisposable & { readonly pid: number }
> {
  const child = spawn(program, args, { env, stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill();
    await exited;
  };
  try {
    await eventually(async () => {
      const login = { host: '127.0.0.1', port: basePort + 101, user: 'app', password };
      await using app = await createConnection(login);
      return await app.query('CREATE DATABASE IF NOT EXISTS shop');
    }, `binraft ${args[0]} serves`);
  } catch (thrown) {
    await stop();
    throw thrown;
  }
  return { pid: child.pid ?? 0, [Symbol.asyncDispose]: stop };
}

/** Includes the launcher. Rejects if the command fails. */
async function processorMs(command: readonly string[], cwd: string): Promise<number> {
  const script = 'TIMEFORMAT="%3U %3S"; time "$@" > /dev/null 2>&1';
  const { stderr } = await run('bash', ['-c', script, '-', ...command], { cwd, env });
  return stderr.split(' ').reduce((sum, seconds) => sum + 1000 * Number(seconds), 0);
}

function report(): void {
  const rows = [...ours.samples].map(([name, own]) => {
    const other = theirs.samples.get(name) ?? [];
    const ratio = spreadOf(own.map((value, at) => value / (other[at] ?? Number.NaN)));
    const isMet = ratio !== null && ratio.median <= bars[name];
    if (!isMet) process.exitCode = 1;
    return [
      name,
      ...[own, other].map((samples) => median(samples)?.toFixed(0) ?? ''),
      `${ratio?.median.toFixed(2)} (${ratio?.min.toFixed(2)}-${ratio?.max.toFixed(2)})`,
      `${bars[name].toFixed(2)}, ${isMet ? 'met' : 'missed'}`,
    ];
  });
  const heads = ['', 'this checkout', lastRelease.version, 'ratio (range)', 'target'];
  process.stdout.write(`${renderTable(heads, rows, { colours: false })}\n`);
}
