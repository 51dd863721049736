import { binraftChangesTurn, zongjiChangesTurn } from '../changes/changes-turn.ts';
import { changesMeasures } from '../core/changes-measures.ts';
import { metric } from '../core/sample.ts';
import type { Comparison, ComparisonOptions } from './comparison.ts';

const backlog = { contender: 'binraft', measure: changesMeasures.backlog, x: 1 };

/** The change stream beside a binlog client for Node.js that reads a plain MySQL. */
export function changesComparison({ seconds }: ComparisonOptions): Comparison {
  return {
    name: 'changes',
    title: 'decoded row changes for a consumer',
    tools: ['sysbench'],
    contenders: [
      {
        name: 'binraft',
        title: 'gRPC with TLS, from a follower of three nodes',
        isOurs: true,
        turnSeconds: 34 + 7 * seconds,
        run: (turn) => binraftChangesTurn(turn, seconds),
      },
      {
        name: 'zongji',
        title: 'zongji without TLS, from one MySQL',
        isOurs: false,
        turnSeconds: 8 + 2 * seconds,
        run: (turn) => zongjiChangesTurn(turn, seconds),
      },
    ],
    bars: [
      {
        title: 'rows per second, against zongji',
        subject: {
          kind: 'ratio',
          statistic: metric('throughput'),
          ours: backlog,
          theirs: { ...backlog, contender: 'zongji' },
        },
        limit: { kind: 'at least', value: 1 },
        unit: '',
      },
      {
        title: 'memory of the decoding process, or of the consumer',
        subject: { kind: 'worst', statistic: metric('memoryMiB'), ours: backlog },
        limit: { kind: 'at most', value: 256 },
        unit: 'MiB',
      },
    ],
    charts: [],
    table: { x: 'consumers', distribution: 'latency', ratioOf: metric('throughput') },
  };
}
