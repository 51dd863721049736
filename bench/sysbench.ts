import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { failureOf, runProgram } from '../mysql-bridge/server/process/run-program.ts';
import { parseSysbench, type SysbenchReport } from './core/sysbench-report.ts';
import type { Turn } from './environment.ts';
import { BenchError } from './errors.ts';
import type { SqlEndpoint } from './sql.ts';

/** Load programs of Debian's sysbench package. */
export const sysbenchTests = ['oltp_insert', 'oltp_read_write', 'oltp_point_select'] as const;
export type SysbenchTest = (typeof sysbenchTests)[number];
/** How the sessions of a load reach their server. */
export type Link = 'plain' | 'tls';

/** Where sysbench runs. */
export type SysbenchHost = Pick<Turn, 'directory' | 'launcher' | 'signal' | 'tools'>;

/** On this machine, unless it names a host. */
export interface LoadEndpoint extends SqlEndpoint {
  readonly host?: string;
}

/** Sessions go to the endpoints in turn. All have the host and the account of the first. */
export interface LoadTarget {
  readonly endpoints: readonly [LoadEndpoint, ...LoadEndpoint[]];
  readonly database: string;
}

/** All contenders get the same tables. They fit in the buffer pool, so disk reads do not count. */
const tables = 4;
const rowsPerTable = 10_000;
const prepareTimeoutMs = 120_000;
/** Extra time before a run is given up, because its last transactions may wait for a slow disk. */
const graceMs = 60_000;
/** The number of output lines that are quoted when a load fails. */
const reasonLines = 3;

export async function prepareTables(turn: SysbenchHost, target: LoadTarget): Promise<void> {
  await sysbench(turn, target, {
    args: ['oltp_insert', 'prepare'],
    timeoutMs: prepareTimeoutMs,
  });
}

/**
 * Rejects with BENCH_LOAD_FAILED when a session fails for anything but a deadlock or a lock wait.
 */
export async function runLoad(
  turn: SysbenchHost,
  target: LoadTarget,
  load: {
    readonly test: SysbenchTest;
    readonly threads: number;
    readonly seconds: number;
  },
): Promise<SysbenchReport> {
  const args = [
    `--threads=${load.threads}`,
    `--time=${load.seconds}`,
    '--histogram=on',
    load.test,
    'run',
  ];
  const timeoutMs = load.seconds * 1000 + graceMs;
  const output = await sysbench(turn, target, { args, timeoutMs });
  const parsed = parseSysbench(output);
  if (parsed.kind === 'report') return parsed.report;
  const message = `sysbench ${load.test} printed no ${parsed.missing}: ${output.slice(-500)}`;
  throw new BenchError('BENCH_LOAD_FAILED', message);
}

/** The command line of sysbench for this target, without the test. */
export async function sysbenchCommand(
  turn: SysbenchHost,
  { endpoints, database }: LoadTarget,
): Promise<readonly string[]> {
  const [{ host = '127.0.0.1', user, password }] = endpoints;
  // Every user of the machine can read a command line.
  const secrets = join(turn.directory, 'sysbench.conf');
  await writeFile(secrets, `mysql-password=${quoted(password)}\n`, { mode: 0o600 });
  return [
    // sysbench reads its TLS files from its working directory.
    ...['env', `--chdir=${turn.directory}`],
    ...turn.launcher,
    ...turn.tools.find('sysbench').command,
    '--db-driver=mysql',
    `--config-file=${secrets}`,
    `--mysql-host=${host}`,
    `--mysql-port=${endpoints.map(({ port }) => port).join(',')}`,
    `--mysql-user=${user}`,
    `--mysql-db=${database}`,
    `--tables=${tables}`,
    `--table-size=${rowsPerTable}`,
  ];
}

async function sysbench(
  turn: SysbenchHost,
  target: LoadTarget,
  run: { readonly args: readonly string[]; readonly timeoutMs: number },
): Promise<string> {
  const command = [...(await sysbenchCommand(turn, target)), ...run.args];
  const result = await runProgram(command, { timeoutMs: run.timeoutMs, signal: turn.signal });
  turn.signal.throwIfAborted();
  if (result.status === 0) return result.stdout;
  // The first errors give the cause. The later ones only report each failed session.
  const words = new Set(result.stdout.split('\n').filter((line) => /FATAL|error/i.test(line)));
  const reason = [failureOf(result), ...[...words].slice(0, reasonLines)].join(' / ');
  throw new BenchError('BENCH_LOAD_FAILED', `sysbench ${run.args.join(' ')}: ${reason}`);
}

/** A value in sysbench's configuration file, which knows no escapes. */
function quoted(password: string): string {
  const quote = ["'", '"'].find((mark) => !password.includes(mark));
  if (quote !== undefined) return `${quote}${password}${quote}`;
  const message = 'sysbench cannot take a password with both kinds of quotes; use another account';
  throw new BenchError('BENCH_OPTION', message);
}
