import { parseArgs } from 'node:util';
import type { NemesisEntry } from '../../cli/fault-test/nemesis/variants.ts';
import { tickMsMax, tickMsMin } from '../../node/config/config-schema.ts';
import { workloadNames } from './load/workloads/registry.ts';
import { aimedNames, catalogue, killNemeses } from './nemesis/catalogue.ts';

/** The options of `npm run test:faults`. */
export interface FaultOptions {
  readonly nodes: 3 | 5;
  /** The duration of a timed run. Ignored if `rounds` is set. */
  readonly minutes: number;
  /**
   * How often the whole list of nemeses runs, however long that takes. Such a run checks no rates
   * or durations. Null means a timed run.
   */
  readonly rounds: number | null;
  readonly workloads: readonly string[];
  readonly nemeses: readonly NemesisEntry[];
  readonly ratePerSecond: number;
  readonly seed: number;
  /** Null means a temporary directory, which is printed at the end. */
  readonly out: string | null;
  readonly basePort: number;
  /** The Raft tick; null for the default. A busy machine needs a longer one. */
  readonly tickMs: number | null;
  /** Transactions are confirmed once, at their end: `proxy.confirmOnce`. */
  readonly confirmsOnce: boolean;
  /** A backup follows the run, and must outlive the cluster. */
  readonly withBackup: boolean;
  /** A consumer of changes follows the run, and must end with the cluster's tables. */
  readonly withChanges: boolean;
  /** A series such as 8.4, or the path of a mysqld. Null: the MySQL of the other tests. */
  readonly mysql: string | null;
  /** Null: namespaces where they can be made, link proxies elsewhere. */
  readonly network: 'namespaces' | 'link-proxies' | null;
}

export const usage: string = `usage: npm run test:faults -- [--nodes 3|5] [--minutes M | --rounds N] [--workload W,…|all] [--nemesis N,…|all|kills|aimed|none]
       [--rate R] [--seed S] [--out DIR] [--base-port P] [--network namespaces|link-proxies] [--tick-ms T]
       [--confirm-once] [--backup] [--changes] [--mysql SERIES|PATH]
--minutes ends on time and also judges rates; --rounds runs every nemesis N times and judges no speed
nemeses: ${catalogue.map(({ name }) => name).join(', ')}; one variant alone: partition:ring`;

const groups = new Map<string, readonly string[]>([
  ['kills', killNemeses],
  ['aimed', aimedNames],
]);
const minutesMax = 24 * 60;
const roundsMax = 100;
const rateMax = 10_000;
const basePortMax = 31_000;

/** Returns the options, or one line for each invalid one. */
export function parseOptions(
  args: readonly string[],
  knownWorkloads: readonly string[],
): FaultOptions | readonly string[] {
  let values: ReturnType<typeof readArgs>;
  try {
    values = readArgs(args);
  } catch (thrown) {
    return [thrown instanceof Error ? thrown.message : String(thrown)];
  }
  const faults: string[] = [];
  const number = (name: string, text: string, [low, high]: readonly [number, number]): number => {
    const value = Number(text);
    if (Number.isFinite(value) && value >= low && value <= high) return value;
    faults.push(`--${name} is ${text}; allowed: ${low} to ${high}`);
    return low;
  };
  const optional = (
    name: 'rounds' | 'tick-ms',
    range: readonly [number, number],
  ): number | null => {
    const text = values[name];
    return text === undefined ? null : Math.floor(number(name, text, range));
  };
  const workloads = values.workload === 'all' ? knownWorkloads : values.workload.split(',');
  for (const name of workloads.filter((each) => !knownWorkloads.includes(each))) {
    faults.push(`--workload has ${name}; allowed: ${knownWorkloads.join(', ')}, all`);
  }
  if (values.nodes !== '3' && values.nodes !== '5') {
    faults.push(`--nodes is ${values.nodes}; allowed: 3, 5`);
  }
  const network = networkNamed(values.network, faults);
  const nemeses = nemesesNamed(values.nemesis, faults);
  if (values.rounds !== undefined && values.minutes !== undefined) {
    faults.push('give either --minutes or --rounds, not both');
  }
  const options: FaultOptions = {
    nodes: values.nodes === '5' ? 5 : 3,
    minutes: number('minutes', values.minutes ?? '3', [0.5, minutesMax]),
    rounds: optional('rounds', [1, roundsMax]),
    workloads,
    nemeses,
    ratePerSecond: number('rate', values.rate, [1, rateMax]),
    seed: Math.floor(number('seed', values.seed ?? String(Date.now() % 2 ** 31), [0, 2 ** 32 - 1])),
    out: values.out ?? null,
    mysql: values.mysql ?? null,
    network,
    confirmsOnce: values['confirm-once'],
    withBackup: values.backup,
    withChanges: values.changes,
    basePort: Math.floor(number('base-port', values['base-port'], [1024, basePortMax])),
    tickMs: optional('tick-ms', [tickMsMin, tickMsMax]),
  };
  return faults.length > 0 ? faults : options;
}

/** The command that repeats this run. */
export function commandLine(options: FaultOptions): string {
  const { nodes, minutes, workloads, nemeses, ratePerSecond, seed, network, tickMs } = options;
  const named = nemeses.map(({ name, variants }) => {
    const known = catalogue.find((entry) => entry.name === name);
    return known?.variants.length === variants.length ? name : `${name}:${variants.join()}`;
  });
  const isAll = nemeses.length === catalogue.length && named.every((name) => !name.includes(':'));
  const length = options.rounds === null ? `--minutes ${minutes}` : `--rounds ${options.rounds}`;
  return [
    'npm run test:faults --',
    `--nodes ${nodes} ${length} --rate ${ratePerSecond} --seed ${seed}`,
    `--workload ${workloads.length === workloadNames.length ? 'all' : workloads.join()}`,
    `--nemesis ${isAll ? 'all' : named.join() || 'none'}`,
    ...(network === null ? [] : [`--network ${network}`]),
    ...(tickMs === null ? [] : [`--tick-ms ${tickMs}`]),
    ...(options.mysql === null ? [] : [`--mysql ${options.mysql}`]),
    ...(options.confirmsOnce ? ['--confirm-once'] : []),
    ...(options.withBackup ? ['--backup'] : []),
    ...(options.withChanges ? ['--changes'] : []),
  ].join(' ');
}

function readArgs(args: readonly string[]): {
  readonly nodes: string;
  readonly minutes?: string;
  readonly rounds?: string;
  readonly workload: string;
  readonly nemesis: string;
  readonly rate: string;
  readonly seed?: string;
  readonly out?: string;
  readonly 'base-port': string;
  readonly mysql?: string;
  readonly network?: string;
  readonly 'tick-ms'?: string;
  readonly 'confirm-once': boolean;
  readonly backup: boolean;
  readonly changes: boolean;
} {
  return parseArgs({
    args: [...args],
    options: {
      nodes: { type: 'string', default: '3' },
      minutes: { type: 'string' },
      rounds: { type: 'string' },
      workload: { type: 'string', default: 'all' },
      nemesis: { type: 'string', default: 'all' },
      rate: { type: 'string', default: '200' },
      seed: { type: 'string' },
      out: { type: 'string' },
      mysql: { type: 'string' },
      network: { type: 'string' },
      'tick-ms': { type: 'string' },
      'confirm-once': { type: 'boolean', default: false },
      backup: { type: 'boolean', default: false },
      changes: { type: 'boolean', default: false },
      'base-port': { type: 'string', default: '24000' },
    },
  }).values;
}

function networkNamed(text: string | undefined, faults: string[]): FaultOptions['network'] {
  const network = (['namespaces', 'link-proxies'] as const).find((kind) => kind === text);
  if (network === undefined && text !== undefined) {
    faults.push(`--network is ${text}; allowed: namespaces, link-proxies`);
  }
  return network ?? null;
}

/** `all`, `none`, or groups and names, the latter also with one variant: `kill,partition:ring`. */
function nemesesNamed(text: string, faults: string[]): readonly NemesisEntry[] {
  if (text === 'none') return [];
  if (text === 'all') return catalogue;
  const names = text.split(',').flatMap((name) => groups.get(name) ?? [name]);
  return names.flatMap((named) => {
    const [name = '', variant] = named.split(':');
    const entry = catalogue.find((known) => known.name === name);
    if (entry === undefined) {
      const allowed = catalogue.map((known) => known.name).join(', ');
      faults.push(`--nemesis has ${name}; allowed: ${allowed}, all, kills, aimed, none`);
      return [];
    }
    if (variant === undefined) return [entry];
    if (entry.variants.includes(variant)) return [{ ...entry, variants: [variant] }];
    faults.push(`--nemesis has ${named}; variants of ${name}: ${entry.variants.join(', ')}`);
    return [];
  });
}
