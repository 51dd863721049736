import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../base/errors.ts';
import { createSchema, dropSchema, scratchSchemaName } from '../cli/scratch/scratch-schema.ts';
import { connectTo } from '../cli/scratch/sql-target.ts';
import type { Terminal } from '../cli/text/terminal.ts';
import { commitComparison, commitTests } from './comparisons/commit.ts';
import type { ComparisonOptions } from './comparisons/comparison.ts';
import type { ComparisonPlan } from './core/comparison.ts';
import type { TurnSample } from './core/sample.ts';
import { BenchError } from './errors.ts';
import type { ComparisonResult } from './runner.ts';
import { loadsOf } from './slices/loads.ts';
import { statementTimeoutMs } from './sql.ts';
import { type LoadEndpoint, prepareTables, runLoad, type SysbenchHost } from './sysbench.ts';

// `--cluster`: the loads of `commit` on a cluster that somebody already runs. Nothing is started or
// configured, and only a database of the benchmark's own is written to.

/** The read-write port of a running cluster, and an account that may create a database. */
export interface OwnCluster {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly passwordFile: string;
}

/** Replaces the machine report in the result file. */
export interface ClusterReport {
  readonly address: string;
  readonly mysql: string;
}

interface Surroundings extends Omit<SysbenchHost, 'directory'> {
  readonly terminal: Terminal;
  progress(doing: string, share: number): void;
}

const contender = 'your cluster';
const warmUpThreads = 16;

export function ownClusterPlan(options: ComparisonOptions, cluster: OwnCluster): ComparisonPlan {
  return {
    ...commitComparison(options),
    title: `commits of small transactions on ${addressOf(cluster)}`,
    contenders: [{ name: contender, title: addressOf(cluster), isOurs: true }],
    bars: [],
  };
}

/** The database is dropped again, also after a failure and when `signal` aborts. */
export async function measureOwnCluster(
  cluster: OwnCluster,
  options: ComparisonOptions,
  surroundings: Surroundings,
): Promise<{ readonly result: ComparisonResult; readonly report: ClusterReport }> {
  const endpoint = { ...cluster, password: await readPassword(cluster.passwordFile) };
  const target = { ...endpoint, addresses: [endpoint], authority: null };
  const { terminal } = surroundings;
  const refused = (cause: unknown): never => {
    const message = `${cluster.user} at ${addressOf(cluster)}: ${messageOf(cause)}`;
    throw new BenchError('BENCH_CLUSTER_REFUSED', message, { cause });
  };
  const mysql = await connectTo(endpoint, target).then(readVersion).catch(refused);
  const database = scratchSchemaName('bench');
  terminal.line(`Writing to the new database ${database}, which is dropped at the end.`);
  await createSchema(target, database, [], surroundings).catch(refused);
  try {
    const result = await runLoads({ endpoint, database }, options, surroundings);
    return { result, report: { address: addressOf(cluster), mysql } };
  } finally {
    await dropSchema(target, database, terminal);
  }
}

async function runLoads(
  { endpoint, database }: { readonly endpoint: LoadEndpoint; readonly database: string },
  options: ComparisonOptions,
  surroundings: Surroundings,
): Promise<ComparisonResult> {
  const { rounds, seconds } = options;
  await using directory = await mkdtempDisposable(join(tmpdir(), 'binraft-bench-'));
  const host = { ...surroundings, directory: directory.path };
  const target = { endpoints: [endpoint], database } as const;
  surroundings.progress('prepare', 0);
  await prepareTables(host, target);
  surroundings.progress('warm up', 0);
  const tests = commitTests(options);
  const warmUp = { threads: Math.min(warmUpThreads, Math.max(...options.threads)) };
  for (const test of tests) {
    const share = Math.ceil(options.warmUpSeconds / tests.length);
    await runLoad(host, target, { ...warmUp, test, seconds: share });
  }
  const loads = loadsOf(tests, options.threads);
  const samples: TurnSample[] = [];
  const notes: string[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    for (const { test, threads } of loads) {
      surroundings.progress(`${test} (${threads})`, samples.length / (rounds * loads.length));
      const report = await runLoad(host, target, { test, threads, seconds });
      if (report.reconnects > 0) notes.push(`${report.reconnects} sessions were lost in ${test}`);
      samples.push({
        contender,
        round,
        measure: test,
        x: threads,
        metrics: { throughput: report.transactionsPerSecond, ignoredErrors: report.ignoredErrors },
        distribution: report.latenciesMs,
      });
    }
  }
  return { samples, settings: new Map(), notes, failures: [] };
}

async function readPassword(path: string): Promise<string> {
  try {
    return (await readFile(path, 'utf8')).split(/\r?\n/)[0] ?? '';
  } catch (cause) {
    throw new BenchError('BENCH_OPTION', `--password-file: ${messageOf(cause)}`, { cause });
  }
}

async function readVersion(connection: Connection): Promise<string> {
  const [[server]] = await connection
    .query<RowDataPacket[]>({ sql: 'SELECT VERSION() AS version', timeout: statementTimeoutMs })
    .finally(() => connection.destroy());
  return String(server?.['version']);
}

function addressOf({ host, port }: Pick<OwnCluster, 'host' | 'port'>): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
