import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { codeOf, messageOf } from '../base/errors.ts';
import type { ComparisonOptions } from './comparisons/comparison.ts';
import { comparisons, usualComparisons } from './comparisons/registry.ts';
import { type RecoveryEvent, recoveryEvents } from './core/recovery.ts';
import { BenchError } from './errors.ts';
import type { OwnCluster } from './own-cluster.ts';
import { defaultBasePort, portsUsed } from './ports.ts';

export interface BenchOptions extends ComparisonOptions {
  /** Names of comparisons, in their order. */
  readonly chosen: readonly string[];
  /** Null: the benchmark starts what it measures. */
  readonly cluster: OwnCluster | null;
  /** Null: all. */
  readonly peers: readonly string[] | null;
  /** The only contender that runs; without it, `peers` decides. */
  readonly alone: string | undefined;
  /** Whether the minimal programs in `limits/` run too. */
  readonly withLimits: boolean;
  readonly out: string;
  /** False if the results go to another directory than the one that the manual shows. */
  readonly updatesPage: boolean;
  readonly dataDirectory: string;
  readonly basePort: number;
  /** Null means the mysqld that `binraft up` would find. */
  readonly mysqld: string | null;
}

const here = fileURLToPath(new URL('.', import.meta.url));
export const defaultOut: string = resolve(here, 'results');
/** Ad-hoc and failed runs write here, so that they do not replace the results in the manual. */
const ownOut = resolve(here, 'work', 'results');
const threadsMax = 1024;
const secondsMax = 600;
const roundsMax = 100;
const faultsMax = 10_000;
/** The start of Linux's ephemeral port range. */
const outgoingPorts = 32_768;

const defaults = {
  whole: { threads: '1,16,64', seconds: '2', rounds: '3', peers: null },
  quick: { threads: '1,16', seconds: '5', rounds: '1', peers: ['group-replication', 'single'] },
} as const;
const usualRecoveryRounds = '5';

export const usage: string = `npm run bench -- [${[...comparisons.keys()].join('|')} ...] [options]

What to measure:
  --quick                 only the commit latency of inserts, in two minutes
  --cluster HOST:PORT     a running cluster, through this read-write port; nothing is started
  --user app              the account for --cluster; it must be allowed to create a database
  --password-file FILE    the file with that account's password
  --loopback              imitate neither distance nor slow syncs; needs no C compiler
  --peers a,b             only these beside our own contenders
  --alone NAME            only this contender, such as binraft or last-release
  --events a,b            only these in recovery: ${recoveryEvents.join(', ')}
  --limits                also what Node alone can reach, to see what is ours to improve

How much:
  --threads 1,16,64       sessions of each load
  --clients 1,16,64,256   clients of each load on Raft alone
  --seconds 2             length of each load in each round
  --warm-up 90            seconds of load before commit measures binraft; repeated while its rate rises.
                          recovery has two thirds of it before each event
  --rounds 3              how often each contender is measured; ${usualRecoveryRounds} by default in recovery
  --faults 12             how often each kind of failover is measured, over all rounds

Where:
  --out FOLDER            results (default: bench/results, which also updates the manual;
                          for release, --quick, --cluster, --alone and --events: bench/work/results)
  --data-dir FOLDER       the servers' data; its disk is what is measured (default: bench/work)
  --base-port ${defaultBasePort}       the first of ${portsUsed} ports on loopback
  --mysqld PATH           the server that everybody runs (default: as binraft up finds it)

Examples:
  npm run bench -- commit --quick
  npm run bench -- commit --quick --cluster 10.0.0.1:7101 --password-file app.password`;

/** BENCH_OPTION names what is wrong, and what is allowed. */
export function readOptions(
  args: readonly string[],
  mysqldOfUser: string | undefined,
): BenchOptions {
  const { values, positionals } = parsed(args);
  const unknown = positionals.find((name) => !comparisons.has(name));
  if (unknown !== undefined) {
    const names = [...comparisons.keys()].join(', ');
    throw new BenchError('BENCH_OPTION', `there is no comparison ${unknown}; there are: ${names}`);
  }
  const cluster = clusterOf(values);
  const isCommitOnly = values.quick || cluster !== null;
  const out = resolve(values.out ?? usualOut(values, positionals));
  if (isCommitOnly) checkCommitOnly(positionals, out);
  const named = isCommitOnly ? ['commit'] : positionals.flatMap(withParts);
  const usual = values.quick ? defaults.quick : defaults.whole;
  return {
    chosen:
      named.length === 0
        ? usualComparisons
        : [...comparisons.keys()].filter((name) => named.includes(name)),
    cluster,
    isQuick: values.quick,
    isLoopbackOnly: values.loopback || values.quick,
    threads: (values.threads ?? usual.threads)
      .split(',')
      .map((text) => wholeNumber('--threads', text, { min: 1, max: threadsMax })),
    clients: values.clients
      .split(',')
      .map((text) => wholeNumber('--clients', text, { min: 1, max: threadsMax })),
    seconds: wholeNumber('--seconds', values.seconds ?? usual.seconds, { min: 1, max: secondsMax }),
    warmUpSeconds: wholeNumber('--warm-up', values['warm-up'] ?? usualWarmUp(values), {
      min: 1,
      max: secondsMax,
    }),
    rounds: roundsOf(values.rounds, usual.rounds),
    recoveryRounds: roundsOf(values.rounds, usualRecoveryRounds),
    faults: wholeNumber('--faults', values.faults, { min: 1, max: faultsMax }),
    peers: values.peers?.split(',').filter((name) => name !== '') ?? usual.peers,
    alone: values.alone,
    events: eventsOf(values.events),
    withLimits: values.limits,
    out,
    updatesPage: out === defaultOut,
    dataDirectory: resolve(values['data-dir'] ?? resolve(here, 'work')),
    basePort: wholeNumber('--base-port', values['base-port'], {
      min: 1024,
      max: outgoingPorts - portsUsed,
    }),
    mysqld: values.mysqld ?? mysqldOfUser ?? null,
  };
}

/** The options for saving a comparison. An incomplete one must not replace the manual's figures. */
export function savingOptions(
  options: BenchOptions,
  {
    failures,
    samples,
  }: { readonly failures: readonly string[]; readonly samples: readonly unknown[] },
): BenchOptions {
  if (!options.updatesPage || (failures.length === 0 && samples.length > 0)) return options;
  return { ...options, out: ownOut, updatesPage: false };
}

function usualOut(values: RawOptions['values'], named: readonly string[]): string {
  const { quick, cluster, alone, events } = values;
  const isPartial = quick || (cluster ?? alone ?? events) !== undefined;
  return isPartial || named.join() === 'release' ? ownOut : defaultOut;
}

/** `growth` includes another comparison, which has results of its own. */
function withParts(name: string): readonly string[] {
  return name === 'growth' ? [name, 'data-growth'] : [name];
}

function roundsOf(text: string | undefined, usual: string): number {
  return wholeNumber('--rounds', text ?? usual, { min: 1, max: roundsMax });
}

function eventsOf(text: string | undefined): readonly RecoveryEvent[] {
  const named = text?.split(',') ?? recoveryEvents;
  const events = recoveryEvents.filter((event) => named.includes(event));
  if (events.length === named.length) return events;
  throw new BenchError(
    'BENCH_OPTION',
    `--events is ${text}; allowed: ${recoveryEvents.join(', ')}`,
  );
}

function checkCommitOnly(named: readonly string[], out: string): void {
  const other = named.find((name) => name !== 'commit');
  if (other !== undefined) {
    throw new BenchError('BENCH_OPTION', `--quick and --cluster measure commit, not ${other}`);
  }
  if (out === defaultOut) {
    const message = `--out: ${defaultOut} is for whole runs, because the manual shows what is in it`;
    throw new BenchError('BENCH_OPTION', message);
  }
}

function clusterOf(values: RawOptions['values']): OwnCluster | null {
  const { cluster, user, 'password-file': passwordFile } = values;
  if (cluster === undefined) {
    if (user === undefined && passwordFile === undefined) return null;
    throw new BenchError('BENCH_OPTION', '--user and --password-file need --cluster');
  }
  const [, ipv6, name, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d+)$/i.exec(cluster) ?? [];
  const host = ipv6 ?? name;
  if (host === undefined || port === undefined) {
    const message = `--cluster is ${cluster}; allowed: HOST:PORT of a read-write port`;
    throw new BenchError('BENCH_OPTION', message);
  }
  if (passwordFile === undefined) {
    throw new BenchError('BENCH_OPTION', '--cluster needs --password-file');
  }
  return {
    // MySQL's client library would take `localhost` for the socket of another server.
    host: host === 'localhost' ? '127.0.0.1' : host,
    port: wholeNumber('the port of --cluster', port, { min: 1, max: 65_535 }),
    user: user ?? 'app',
    passwordFile,
  };
}

function parsed(args: readonly string[]): ReturnType<typeof parse> {
  try {
    return parse(args);
  } catch (cause) {
    if (!(codeOf(cause) ?? '').startsWith('ERR_PARSE_ARGS')) throw cause;
    throw new BenchError('BENCH_OPTION', messageOf(cause), { cause });
  }
}

interface RawOptions {
  readonly values: {
    readonly quick: boolean;
    readonly loopback: boolean;
    readonly cluster?: string | undefined;
    readonly user?: string | undefined;
    readonly 'password-file'?: string | undefined;
    readonly threads?: string | undefined;
    readonly clients: string;
    readonly seconds?: string | undefined;
    readonly 'warm-up'?: string;
    readonly rounds?: string | undefined;
    readonly faults: string;
    readonly peers?: string | undefined;
    readonly alone?: string | undefined;
    readonly events?: string | undefined;
    readonly limits: boolean;
    readonly out?: string | undefined;
    readonly 'data-dir'?: string | undefined;
    readonly 'base-port': string;
    readonly mysqld?: string | undefined;
  };
  readonly positionals: readonly string[];
}

function parse(args: readonly string[]): RawOptions {
  return parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      quick: { type: 'boolean', default: false },
      loopback: { type: 'boolean', default: false },
      cluster: { type: 'string' },
      user: { type: 'string' },
      'password-file': { type: 'string' },
      threads: { type: 'string' },
      clients: { type: 'string', default: '1,16,64,256' },
      seconds: { type: 'string' },
      'warm-up': { type: 'string' },
      rounds: { type: 'string' },
      faults: { type: 'string', default: '12' },
      peers: { type: 'string' },
      alone: { type: 'string' },
      events: { type: 'string' },
      limits: { type: 'boolean', default: false },
      out: { type: 'string' },
      'data-dir': { type: 'string' },
      'base-port': { type: 'string', default: String(defaultBasePort) },
      mysqld: { type: 'string' },
    },
  });
}

function wholeNumber(
  option: string,
  text: string,
  allowed: { readonly min: number; readonly max: number },
): number {
  const value = /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= allowed.min && value <= allowed.max) return value;
  const range = `whole numbers from ${allowed.min} to ${allowed.max}`;
  throw new BenchError('BENCH_OPTION', `${option} is ${text}; allowed: ${range}`);
}

/** A quick run, and one on a cluster that is already running, do not wait for all compiling. */
function usualWarmUp(values: {
  readonly quick?: boolean;
  readonly cluster?: string | undefined;
}): string {
  return values.quick === true || values.cluster !== undefined ? '20' : '90';
}
