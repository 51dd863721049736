import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { portsUsed } from '../../bench/ports.ts';
import { checkPortsFree } from '../../node/ports.ts';
import { benchBasePort } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { processesNaming } from '../support/processes.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { findSysbench } from '../support/sysbench.ts';

const program = fileURLToPath(new URL('../../bench/run.ts', import.meta.url));
/** The benchmark refuses an in-memory file system, which /tmp may be. */
const work = fileURLToPath(new URL('../../bench/work', import.meta.url));
const basePort = String(benchBasePort);
/** Half a minute on an idle machine; a busy one may take several times as long. */
const timeoutMs = 300_000;
const lacksTools = findSysbench() === null || spawnSync('cc', ['--version']).status !== 0;
let directory = '';

beforeAll(() => {
  mkdirSync(work, { recursive: true });
  directory = mkdtempSync(join(work, 'test-'));
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

test.skipIf(lacksTools)(
  'commits of this project and of a single server are compared, and nothing is left behind',
  async () => {
    const ended = await bench(['--peers', 'single', '--rounds', '1', '--seconds', '1']);

    expect(ended, ended.output).toMatchObject({ status: 0 });
    const results = join(directory, 'results');
    const text = readFileSync(join(results, 'commit.json'), 'utf8');
    const { samples, summary, failures } = JSON.parse(text);
    expect(failures).toEqual([]);
    expect(summary[0].headers).toEqual(['measure', 'threads', 'binraft', 'single']);
    const measured = samples.map((sample: { contender: string; measure: string }) =>
      [sample.contender, sample.measure].join(' '),
    );
    const local = ['oltp_insert', 'oltp_read_write'];
    const slowed = [
      ...local.map((name) => `${name}, 0.5 ms apart, 1 ms syncs`),
      ...local.map((name) => `${name}, 2 ms apart, 1 ms syncs`),
      'oltp_read_write, 2 ms apart',
    ];
    expect(measured).toEqual([
      ...[...local, ...slowed].map((measure) => `binraft ${measure}`),
      ...local.map((measure) => `single ${measure}`),
    ]);
    for (const sample of samples) expect(sample.metrics.throughput).toBeGreaterThan(0);
    expect(readdirSync(results)).toContain('commit-insert-latency-1.svg');
    expect(ended.output).toMatch(/Commit latency of one INSERT\n\n1 session\n {2}binraft +median/);
    expect(leftBehind()).toEqual({ directories: [], processes: [] });
  },
  timeoutMs,
);

test.skipIf(lacksTools)(
  "a killed benchmark's servers die with it, and the next run cleans up even if it is interrupted",
  async () => {
    const killed = await bench(['--peers', 'single'], { at: 'binraft: start', signal: 'SIGKILL' });
    expect(killed.status, killed.output).toBeNull();
    await eventually(
      async () => (leftBehind().processes.length === 0 ? true : null),
      'all processes are gone',
    );
    expect(leftBehind().directories).toHaveLength(1);

    const interrupted = await bench(['--peers', 'single'], {
      at: 'binraft: start',
      signal: 'SIGINT',
    });
    expect(interrupted).toMatchObject({ status: 130, output: expect.stringContaining('nothing') });
    expect(leftBehind()).toEqual({ directories: [], processes: [] });
  },
  timeoutMs,
);

test.skipIf(findSysbench() === null)(
  'a running server is measured in a database of its own, which is gone also after Ctrl-C',
  async () => {
    await using server = await StockMySql.start();
    await using root = await server.connect();
    const password = "it's #1, =x ";
    await root.query('CREATE USER app IDENTIFIED BY ?', [password]);
    await root.query('GRANT ALL ON *.* TO app');
    const databases = async (): Promise<unknown> => (await root.query('SHOW DATABASES'))[0];
    const before = await databases();
    const file = join(directory, 'password');
    const args = ['--quick', '--cluster', `127.0.0.1:${server.port}`, '--password-file', file];

    writeFileSync(file, 'wrong\n');
    const refused = await bench(args);
    expect(refused).toMatchObject({ status: 1, output: expect.stringContaining('Access denied') });

    writeFileSync(file, `${password}\n`);
    const measured = await bench([...args, '--seconds', '1']);
    expect(measured.output).toMatch(/your cluster +median +[\d.]+ ms +█/);
    expect(measured.status).toBe(0);
    expect(await databases()).toEqual(before);

    const endless = [...args, '--seconds', '600'];
    const interrupted = await bench(endless, { at: 'oltp_insert (1)', signal: 'SIGINT' });
    expect(interrupted.status).toBe(130);
    expect(await databases()).toEqual(before);
  },
  timeoutMs,
);

interface Ended {
  readonly status: number | null;
  readonly output: string;
}

/**
 * Runs `bench commit` with one thread; a signal is sent once, as soon as it has printed some text.
 */
async function bench(
  args: readonly string[],
  end?: { readonly at: string; readonly signal: NodeJS.Signals },
): Promise<Ended> {
  // A dying process releases its ports last.
  const ports = Array.from({ length: portsUsed }, (_, position) => Number(basePort) + position);
  await eventually(async () => {
    await checkPortsFree(
      '127.0.0.1',
      ports.map((port) => ({ port, purpose: 'benchmark' })),
    );
    return true;
  }, 'all ports are free');
  const positions = ['--data-dir', join(directory, 'data'), '--out', join(directory, 'results')];
  const child = spawn(
    process.execPath,
    [
      program,
      'commit',
      '--threads',
      '1',
      '--warm-up',
      '1',
      '--base-port',
      basePort,
      ...positions,
      ...args,
    ],
    { stdio: ['ignore', 'pipe', 'pipe'] },
  );
  let output = '';
  let isSignalled = false;
  const gather = (chunk: Buffer): void => {
    output += chunk.toString();
    if (end === undefined || isSignalled || !output.includes(end.at)) return;
    isSignalled = true;
    child.kill(end.signal);
  };
  child.stdout.on('data', gather);
  child.stderr.on('data', gather);
  const status = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  return { status, output };
}

function leftBehind(): { readonly directories: string[]; readonly processes: number[] } {
  const data = join(directory, 'data');
  return {
    directories: readdirSync(data).filter((name) => name.startsWith('run-')),
    processes: processesNaming(data).filter((pid) => pid !== process.pid),
  };
}
