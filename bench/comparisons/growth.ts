import type { Bar } from '../core/bars.ts';
import { metric } from '../core/sample.ts';
import { grownMeasure, grownTurn, grownWarmUp, payloadSizes, payloadTurn } from '../growth-turn.ts';
import { inSlices, type LoadPlan } from '../slices/loads.ts';
import { startBinraft } from '../systems/binraft.ts';
import type { Comparison, ComparisonOptions, Contender, TurnContender } from './comparison.ts';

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
    contenders: contenders(options),
    bars: [memoryBar],
    charts: [],
    table: { x: 'clients', distribution: 'latency', ratioOf: metric('throughput') },
  };
}

function contenders({ rounds, seconds }: ComparisonOptions): Comparison['contenders'] {
  const ours = (
    name: string,
    title: string,
    how: Pick<TurnContender, 'turnSeconds' | 'run'> | ReturnType<typeof inSlices>,
  ): Contender => ({ name, title, isOurs: true, ...how });
  const plan: Omit<LoadPlan, 'start'> = {
    loads: [{ test: insert, threads: insertThreads }],
    seconds,
    warmUpSeconds,
  };
  const cluster = (name: string, nodes: 3 | 5): Contender =>
    ours(
      name,
      `binraft, ${nodes} nodes, with MySQL`,
      inSlices(
        { ...plan, start: (turn) => startBinraft(turn, { nodes, reads: 'read-index' }) },
        rounds,
      ),
    );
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
