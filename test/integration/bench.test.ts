import { spawn, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import type { Sample } from '../../bench/core/sample.ts';
import { grownTurn, payloadSizes, payloadTurn } from '../../bench/growth-turn.ts';
import { portsUsed } from '../../bench/ports.ts';
import { putTurn } from '../../bench/put-turn.ts';
import { startEtcd } from '../../bench/systems/etcd.ts';
import type { PutTurn, StartPutSystem } from '../../bench/systems/put-system.ts';
import { startRaftGroup } from '../../bench/systems/raft-group.ts';
import { findTools, type Tools } from '../../bench/tools.ts';
import { deathLauncher } from '../../mysql-bridge/server/process/launcher.ts';
import { checkPortsFree } from '../../node/ports.ts';
import { packageVersion } from '../../node/version.ts';
import { benchBasePort } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { lowPorts } from '../support/low-port.ts';
import { processesNaming } from '../support/processes.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { findSysbench } from '../support/sysbench.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const program = fileURLToPath(new URL('../../bench/run.ts', import.meta.url));
/** The benchmark refuses an in-memory file system, which /tmp may be. */
const work = fileURLToPath(new URL('../../bench/work', import.meta.url));
const basePort = String(benchBasePort);
/** Half a minute on an idle machine; a busy one may take several times as long. */
const timeoutMs = 300_000;
const lacksTools = findSysbench() === null || spawnSync('cc', ['--version']).status !== 0;
const hasEtcd = ['/usr/bin/etcd', '/usr/local/bin/etcd'].some((path) => existsSync(path));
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
    const { binraft, samples, summary, failures } = JSON.parse(text);
    expect(binraft).toMatchObject({ version: packageVersion, isChanged: expect.any(Boolean) });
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

// One short turn of each contender of the Raft benchmark, on real processes.

test('three Raft member processes accept puts, and are stopped afterwards', async () => {
  await expectPuts(startRaftGroup);
});

test.skipIf(!hasEtcd)('three etcd members accept puts from the same client', async () => {
  await expectPuts(startEtcd);
});

test('a filled log restarts and accepts puts, and its start time, memory and work are reported', async () => {
  using scratch = temporaryDirectory();
  const samples: Sample[] = [];
  const turn = await turnIn(scratch.path, samples);

  await grownTurn(turn, {
    members: 3,
    entries: 2000,
    seconds: 1,
    valueBytes: 512,
    warmUp: { clients: 4, seconds: 0.2 },
  });

  expect(samples).toMatchObject([{ measure: 'put after a start', x: 16 }]);
  const metrics: Sample['metrics'] = samples[0]?.metrics ?? {};
  for (const name of [
    'throughput',
    'startMs',
    'memoryMiB',
    'cpuMicroseconds',
    'writtenKiB',
  ] as const) {
    expect(metrics[name]).toBeGreaterThan(0);
  }
});

test('a real leader accepts the payloads of every size', async () => {
  using scratch = temporaryDirectory();
  const samples: Sample[] = [];

  await payloadTurn(await turnIn(scratch.path, samples), { seconds: 0.2, sizes: payloadSizes });

  expect(samples).toMatchObject(payloadSizes.map(({ measure }) => ({ measure })));
  for (const { metrics } of samples) expect(metrics.megabytesPerSecond).toBeGreaterThan(0);
});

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

async function expectPuts(start: StartPutSystem): Promise<void> {
  using scratch = temporaryDirectory();
  const samples: Sample[] = [];
  const turn = await turnIn(scratch.path, samples);

  await putTurn(turn, start, {
    clients: [1],
    seconds: 1,
    valueBytes: 512,
    warmUp: [{ clients: 4, seconds: 0.2 }],
  });

  expect(samples).toMatchObject([{ measure: 'put', x: 1 }]);
  expect(samples[0]?.metrics.throughput).toBeGreaterThan(0);
  expect(samples[0]?.distribution.length).toBeGreaterThan(0);
  expect(processesNaming(scratch.path).filter((pid) => pid !== process.pid)).toEqual([]);
}

async function turnIn(path: string, samples: Sample[]): Promise<PutTurn> {
  const ports = await lowPorts(6);
  return {
    clock: new SystemClock(),
    launcher: await deathLauncher(),
    tools: await toolsHere(),
    ports: {
      betweenNodes: [],
      binraftBase: 0,
      frontEnd: 0,
      server: (number) => ({
        mysql: ports[number - 1] ?? 0,
        admin: 0,
        group: ports[number + 2] ?? 0,
      }),
    },
    round: 1,
    directory: path,
    signal: new AbortController().signal,
    record: (sample) => samples.push(sample),
    note: () => undefined,
    doing: () => undefined,
  };
}

async function toolsHere(): Promise<Tools> {
  return await findTools(hasEtcd ? ['etcd'] : [], {
    machine: { platform: 'linux', architecture: 'amd64', family: null, codename: '' },
    cacheDirectory: '',
    searchPath: process.env['PATH'] ?? '',
    clock: new SystemClock(),
    logger: silentLogger,
  });
}
