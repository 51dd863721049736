import type { Bar } from '../core/bars.ts';
import { metric } from '../core/sample.ts';
import { grownMeasure, grownTurn, grownWarmUp, payloadSizes, payloadTurn } from '../growth-turn.ts';
import { type LoadPlan, loadTurn } from '../load-turn.ts';
import { startBinraft } from '../systems/binraft.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const entries = 1_000_000;
const valueBytes = 512;
const insert = 'oltp_insert';
const insertThreads = 16;
/** The time to start the members, elect a leader and warm up. */
const overheadSeconds = 5;
/** The time for three starts and elections, and one warm-up. */
const startsSeconds = 9;
const fillSeconds = 12;
/** The time to finish the largest puts that are still in flight when a load ends. */
const largestSeconds = 2;
/** The time to start the nodes with MySQL and create the tables, by cluster size. */
const clusterSeconds = { 3: 13, 5: 17 } as const;
const warmUpSeconds = 2;

const [grown, empty, payloads] = ['raft-million', 'raft-empty', 'raft-payloads'] as const;
const [three, five] = ['three-nodes', 'five-nodes'] as const;

/** What a member of version 0.1.0 needs, and 64 MiB more. */
const memoryBar: Bar = {
  title: 'log of 1,000,000 entries: memory of a member under load',
  subject: {
    kind: 'worst',
    statistic: metric('memoryMiB'),
    ours: { contender: grown, measure: grownMeasure, x: 16 },
  },
  limit: { kind: 'at most', value: 97 + 64 },
  unit: 'MiB',
};

/** Measures speed, memory and start time as the log, its entries or the cluster grow. */
export function growthComparison(options: ComparisonOptions): Comparison {
  return {
    name: 'growth',
    title: 'longer logs, larger entries, more nodes; all on one machine',
    tools: ['sysbench'],
    contenders: contenders(options.seconds),
    bars: [memoryBar],
    charts: [],
    table: { x: 'clients', distribution: 'latency', ratioOf: metric('throughput') },
  };
}

function contenders(seconds: number): Comparison['contenders'] {
  const ours = (
    name: string,
    title: string,
    how: Pick<Contender, 'turnSeconds' | 'run'>,
  ): Contender => ({ name, title, isOurs: true, ...how });
  const plan: LoadPlan = {
    loads: [{ test: insert, threads: insertThreads }],
    seconds,
    warmUpSeconds,
    awaitsFollowers: true,
  };
  const cluster = (name: string, nodes: 3 | 5): Contender =>
    ours(name, `binraft, ${nodes} nodes, with MySQL`, {
      turnSeconds: clusterSeconds[nodes] + warmUpSeconds + seconds,
      run: (turn) =>
        loadTurn(
          turn,
          (at) => startBinraft(at, { nodes, reads: 'read-index', load: 'writes' }),
          plan,
        ),
    });
  const put = { seconds, valueBytes, warmUp: grownWarmUp };
  return [
    ours(grown, 'Raft of this project, 3 members, a log of 1,000,000 entries of 100 bytes', {
      turnSeconds: fillSeconds + startsSeconds + seconds,
      run: (turn) => grownTurn(turn, { ...put, members: 3, entries }),
    }),
    ours(empty, 'the same with an empty log', {
      turnSeconds: startsSeconds + seconds,
      run: (turn) => grownTurn(turn, { ...put, members: 3, entries: 0 }),
    }),
    ours(payloads, 'Raft of this project, 3 members, payloads of many sizes', {
      turnSeconds: overheadSeconds + payloadSizes.length * seconds + largestSeconds,
      run: (turn) => payloadTurn(turn, { seconds, sizes: payloadSizes }),
    }),
    ours('raft-five', 'Raft of this project, 5 members, an empty log', {
      turnSeconds: startsSeconds + seconds,
      run: (turn) => grownTurn(turn, { ...put, members: 5, entries: 0 }),
    }),
    cluster(three, 3),
    cluster(five, 5),
  ];
}
