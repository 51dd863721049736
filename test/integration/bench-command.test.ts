import { type ChildProcess, execFile } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { commitStages } from '../../node/cluster/status/latency-report.ts';
import { eventually, until } from '../support/eventually.ts';
import { processesNaming } from '../support/processes.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const main = join(import.meta.dirname, '../../cli/main.ts');

interface Ended {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function bench(...args: readonly string[]): { child: ChildProcess; ended: Promise<Ended> } {
  const { promise, resolve } = Promise.withResolvers<Ended>();
  const line = [main, 'bench', '--warm-up=0', '--seconds=1', '--threads=1', ...args];
  const child = execFile(process.execPath, line, (_error, stdout, stderr) =>
    resolve({ status: child.exitCode, stdout, stderr }),
  );
  return { child, ended: promise };
}

test.each([
  ['--threads=1,0', 'from 1 to 1024'],
  ['--seconds=0', 'from 1 to 600'],
  ['--admin=7105', 'need --cluster'],
])('%s is refused before anything starts', async (option, reason) => {
  expect(await bench(option).ended).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(reason),
  });
});

test('a scratch cluster is measured, with every stage of a commit, and is then removed', async () => {
  using directory = temporaryDirectory();
  const { status, stdout, stderr } = await bench(
    '--threads=4,1',
    '--json',
    '--data-dir',
    directory.path,
  ).ended;
  expect(status, stderr).toBe(0);
  const { loads } = JSON.parse(stdout);
  expect(loads).toMatchObject([{ sessions: 1 }, { sessions: 4 }]);
  for (const { commitsPerSecond, latencyMs, nodes } of loads) {
    expect(commitsPerSecond).toBeGreaterThan(0);
    expect(latencyMs.max).toBeGreaterThanOrEqual(latencyMs.p50);
    expect(nodes).toHaveLength(3);
    const { stagesMs } = nodes.find(({ role }: { role: string }) => role === 'leader');
    for (const stage of commitStages) expect(stagesMs[stage].max, stage).toBeGreaterThan(0);
  }
  expect([...readdirSync(directory.path), ...processesNaming(directory.path)]).toEqual([]);
});

test('Ctrl-C removes a scratch cluster that is still starting', async () => {
  using directory = temporaryDirectory();
  const { child, ended } = bench('--seconds=600', '--data-dir', directory.path);
  await until(() => processesNaming(`${directory.path}/`).length >= 3, 'nodes have started');
  child.kill('SIGINT');
  expect(await ended).toMatchObject({ status: 130, stdout: '' });
  expect([...readdirSync(directory.path), ...processesNaming(directory.path)]).toEqual([]);
});

describe('with --cluster', () => {
  const started = new AsyncDisposableStack();
  let root: Connection;
  let target: readonly string[];
  const rows = async (sql: string): Promise<RowDataPacket[]> =>
    (await root.query<RowDataPacket[]>(sql))[0];
  const schemas = (): Promise<unknown> => rows("SHOW DATABASES LIKE 'binraft_bench%'");
  /** The session of the load, once it has inserted a row. */
  const loadSession = (): Promise<number> =>
    eventually(async () => {
      const sessions = await rows('SHOW PROCESSLIST');
      return sessions.find((each) => each['Info']?.startsWith('INSERT'))?.['Id'] ?? null;
    }, 'the load runs');

  beforeAll(async () => {
    const server = started.use(await StockMySql.start());
    root = started.use(await server.connect());
    await root.query("CREATE USER app IDENTIFIED BY 'bench-password'");
    await root.query('GRANT CREATE, DROP, INSERT ON *.* TO app');
    const file = join(started.use(temporaryDirectory()).path, 'password');
    writeFileSync(file, 'bench-password\n', { mode: 0o600 });
    // No admin port answers on MySQL's port.
    target = [`--cluster=${server.port}`, `--admin=${server.port}`, '--password-file', file];
  });

  afterAll(() => started.disposeAsync());

  test('every insert is counted once, and a missing admin port is only a note', async () => {
    const { status, stdout } = await bench(...target, '--threads=3', '--json').ended;
    const [inserts] = await rows("SHOW GLOBAL STATUS LIKE 'Com_insert'");
    expect(status).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({
      loads: [{ commits: Number(inserts?.['Value']), nodes: [] }],
      notes: [expect.stringContaining('--admin')],
    });
    expect(await schemas()).toEqual([]);
  });

  test('Ctrl-C drops the schema', async () => {
    const { child, ended } = bench(...target, '--seconds=600');
    await loadSession();
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ status: 130, stdout: '' });
    expect(await schemas()).toEqual([]);
  });

  test('a lost session ends the run without figures, and the schema is dropped', async () => {
    const { ended } = bench(...target, '--seconds=600', '--threads=2');
    await root.query(`KILL ${await loadSession()}`);
    expect(await ended).toMatchObject({
      status: 1,
      stdout: '',
      stderr: expect.stringContaining('BENCH_LOAD_FAILED'),
    });
    expect(await schemas()).toEqual([]);
  });
});
