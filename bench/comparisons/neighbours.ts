import { availableParallelism } from 'node:os';
import type { Bar } from '../core/bars.ts';
import { metric, type Series } from '../core/sample.ts';
import { neighbourMeasure, neighbourTurn } from '../neighbour-turn.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

/** The time to start the cluster, create the tables and warm up. */
const overheadSeconds = 9;

/** Measures one account's throughput while another account offers ten times the capacity. */
export function neighboursComparison(options: ComparisonOptions): Comparison {
  // Each session of the neighbour can keep one processor busy.
  const processors = availableParallelism();
  const share = Math.max(1, Math.floor(processors / 2));
  const flood = 10 * processors;
  // The flood comes first, so that a cluster which is still warming up cannot flatter the ratio.
  const plan = { seconds: options.seconds, sessions: [flood, share] };
  const turnSeconds = overheadSeconds + plan.sessions.length * (options.seconds + 0.7);
  const contender = (name: string, title: string, running: number | null): Contender => ({
    name,
    title,
    isOurs: true,
    turnSeconds,
    run: (turn) => neighbourTurn(turn, { ...plan, running }),
  });
  const at = (x: number): Series => ({ contender: 'limited', measure: neighbourMeasure, x });
  const bars: readonly Bar[] = [
    {
      title: 'with a limit: throughput beside a flood to that beside a polite neighbour',
      subject: {
        kind: 'ratio',
        statistic: metric('throughput'),
        ours: at(flood),
        theirs: at(share),
      },
      limit: { kind: 'at least', value: 0.8 },
      unit: '',
    },
  ];
  return {
    name: 'neighbours',
    title: 'transactions of one account, while another runs heavy queries',
    tools: [],
    contenders: [
      contender('limited', `binraft, the neighbour has running: ${share}`, share),
      contender('unlimited', 'binraft, the neighbour has no limit', null),
    ],
    bars,
    charts: [
      {
        kind: 'throughput',
        name: 'throughput',
        title: 'throughput beside a noisy neighbour',
        measure: neighbourMeasure,
      },
    ],
    table: {
      x: 'sessions of the neighbour',
      distribution: 'latency',
      ratioOf: metric('throughput'),
    },
  };
}
