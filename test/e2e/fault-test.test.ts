import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { FaultTestResult } from '../../cli/fault-test/report/result-text.ts';
import { kill, processesNaming } from '../../cli/scratch/processes.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp, runAsApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { until } from '../support/eventually.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));

interface RunningCommand extends AsyncDisposable {
  readonly directory: string;
  /** Signals the whole process group, as a terminal does. */
  signal(name: NodeJS.Signals): void;
  printed(pattern: RegExp): Promise<void>;
  exits(status: number): Promise<FaultTestResult>;
}

/** Runs the command in its own process group, and with its own temporary directory. */
function faultTest(...args: readonly string[]): RunningCommand {
  const scratch = temporaryDirectory();
  const child = spawn(process.execPath, [main, 'fault-test', '--json', ...args], {
    env: { ...process.env, TMPDIR: scratch.path },
    detached: true,
  });
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (chunk: Buffer) => {
      output[name] += chunk.toString();
    });
  const closed = once(child, 'close');
  return {
    directory: scratch.path,
    signal: (name: NodeJS.Signals) => process.kill(-Number(child.pid), name),
    async printed(pattern: RegExp): Promise<void> {
      await until(
        () => pattern.test(output.stderr) || child.exitCode !== null,
        `the command prints ${pattern}`,
      );
      expect(output.stderr).toMatch(pattern);
    },
    async exits(status: number): Promise<FaultTestResult> {
      await closed;
      expect(child.exitCode, output.stderr + output.stdout).toBe(status);
      return JSON.parse(output.stdout || 'null');
    },
    async [Symbol.asyncDispose](): Promise<void> {
      child.kill('SIGKILL');
      await closed;
      scratch[Symbol.dispose]();
    },
  };
}

function leftoversIn(directory: string): readonly (string | number)[] {
  return [
    ...processesNaming(`${directory}/`),
    ...readdirSync(directory).filter((name) => !name.startsWith('binraft-fault-test-')),
  ];
}

test.each([
  ['--nodes 4', /3, 5/],
  ['--until-stopped', /need --cluster/],
  ['--cluster db1', /HOST:PORT is needed/],
  ['--cluster 7101 --nodes 5', /cannot be used with/],
  ['--cluster 7101', /needs --password-file/],
  ['--cluster 7101 --read-only-as-linearizable', /needs --read-only/],
  ['--seconds 9000', /at most --seconds 5000/],
])('the options %s are refused', async (args, message) => {
  await using run = faultTest(...args.split(' '));
  await run.exits(2);
  await run.printed(message);
});

describe('on a scratch cluster', () => {
  test('a partition, a kill, a pause and a disrupted clone lose nothing, and only the report remains', async () => {
    await using run = faultTest('--seconds', '10', '--rate', '40', '--seed', '1');
    const result = await run.exits(0);

    expect(result).toMatchObject({
      verdict: 'passed',
      lostWrites: 0,
      staleReads: 0,
      faults: 4,
      seed: 1,
    });
    expect(result.copying?.clones).toBeGreaterThan(0);
    expect(result.copying?.compactions).toBeGreaterThan(0);
    expect(result.failovers).toBeGreaterThan(0);
    expect(readFileSync(result.report, 'utf8')).toMatch(/Partition: .*Kill: .*Pause: /s);
    expect(leftoversIn(run.directory)).toEqual([]);
  });

  test('Ctrl-C during the start leaves nothing', async () => {
    await using run = faultTest();
    await until(
      () => processesNaming(`--defaults-file=${run.directory}/`).length > 0,
      'a server runs',
    );
    run.signal('SIGINT');
    await run.exits(130);

    expect([...leftoversIn(run.directory), ...readdirSync(run.directory)]).toEqual([]);
  });

  test('paused nodes and their data are removed after the command is killed', async () => {
    await using run = faultTest();
    const nodes = (): number[] => processesNaming(`--config\0${run.directory}/`);
    await until(() => nodes().length >= 3, 'the nodes run');
    for (const pid of nodes()) kill(pid, 'SIGSTOP');
    run.signal('SIGKILL');

    await until(() => leftoversIn(run.directory).length === 0, 'nothing is left');
    expect(nodes()).toEqual([]);
  });
});

describe("on the user's cluster", () => {
  /** The totals show at least 300 writes. By then, every kind of operation has succeeded. */
  const enoughWrites = /… (?:[3-9]\d\d|[\d,]{5,}) writes/;
  let cluster: BinraftCluster;
  let passwordFile: string;
  beforeAll(async () => {
    cluster = await BinraftCluster.start({ basePort: basePortOf('fault-test'), isPatient: true });
    // `killEverything` would kill a command that names a file in the cluster's directory.
    const scratch = temporaryDirectory();
    passwordFile = join(scratch.path, 'password');
    writeFileSync(passwordFile, cluster.appPassword);
    return () => scratch[Symbol.dispose]();
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  const load = (...args: readonly string[]): RunningCommand =>
    faultTest(
      '--cluster',
      `localhost:${cluster.node('n1').readWritePort}`,
      '--password-file',
      passwordFile,
      '--until-stopped',
      ...args,
    );

  async function query(sql: string): Promise<unknown> {
    await using app = await connectApp(cluster, cluster.node('n1').readWritePort);
    return (await app.query(sql))[0];
  }

  test('a wrong account and an existing schema are refused', async () => {
    await query('CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY)');
    await using stranger = load('--user', 'stranger');
    await stranger.printed(/TARGET_REFUSED: .* check --user/);
    await using existing = load('--schema', 'shop');
    await existing.exits(1);
    await existing.printed(/shop already exists/);
    expect(await query('SHOW TABLES IN shop')).toHaveLength(1);
  });

  test('a locked account is refused at once', async () => {
    const administrator = await createConnection({
      host: '127.0.0.1',
      port: cluster.node('n1').readWritePort,
      user: 'administrator',
      password: readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim(),
    });
    await administrator
      .query('CREATE USER locked IDENTIFIED BY ? ACCOUNT LOCK', [cluster.appPassword])
      .finally(() => administrator.destroy());
    await using locked = load('--user', 'locked');
    await locked.printed(/TARGET_REFUSED: .*Account is locked.* check --user/);
  });

  test('the load outlasts a total outage, and Ctrl-C gives a verdict and drops the schema', async () => {
    const schemas = await query('SHOW DATABASES');
    await using run = load();
    await run.printed(enoughWrites);
    await cluster.killEverything();
    await run.printed(/No write has been acknowledged(?!.*acknowledged again)/s);
    await cluster.up();
    await run.printed(/acknowledged again(?!.*No write)/s);
    run.signal('SIGINT');
    const result = await run.exits(0);

    expect(result).toMatchObject({ verdict: 'passed', lostWrites: 0, faults: null });
    expect(result.longestPauseMs).toBeGreaterThan(1000);
    expect(await query('SHOW DATABASES')).toEqual(schemas);
  });

  test('deleted rows are lost writes, and the read-only port is not linearizable', async () => {
    const readOnly = cluster.nodes.map(({ readOnlyPort }) => readOnlyPort).join();
    await using run = load(
      '--schema',
      'probe',
      '--read-only',
      readOnly,
      '--read-only-as-linearizable',
    );
    await run.printed(enoughWrites);
    await query('DELETE FROM probe.elements ORDER BY id LIMIT 7');
    run.signal('SIGTERM');
    const result = await run.exits(1);

    expect(result).toMatchObject({
      verdict: 'failed',
      lostWrites: 7,
      problems: [{ check: 'set' }, { check: 'prefix' }],
    });
    expect(result.staleReads).toBeGreaterThan(0);
  });

  test('a schema that vanishes fails the test', async () => {
    await using run = load('--schema', 'probe');
    await run.printed(/The load is running/);
    await runAsApp(cluster, ['DROP DATABASE IF EXISTS probe']);
    run.signal('SIGTERM');

    expect((await run.exits(1)).problems[0]?.text).toContain('schema is gone');
  });
});
