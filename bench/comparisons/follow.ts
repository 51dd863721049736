import type { Bar } from '../core/bars.ts';
import { followMeasures } from '../core/move-measures.ts';
import { metric } from '../core/sample.ts';
import { importFollowTurn, replicaFollowTurn } from '../move/follow-turn.ts';
import type { Comparison, ComparisonOptions } from './comparison.ts';

/** `binraft import --follow` beside a stock replica. */
export function followComparison({ seconds }: ComparisonOptions): Comparison {
  return {
    name: 'follow',
    title: 'applying the backlog of another server',
    tools: ['sysbench'],
    contenders: [
      {
        name: 'binraft',
        title: 'import --follow into three nodes',
        isOurs: true,
        turnSeconds: 50 + 15 * seconds,
        run: (turn) => importFollowTurn(turn, seconds),
      },
      {
        name: 'replica',
        title: 'one stock replica with four applier threads',
        isOurs: false,
        turnSeconds: 25 + 20 * seconds,
        run: (turn) => replicaFollowTurn(turn, seconds),
      },
    ],
    bars: Object.values(followMeasures).flatMap(barsOf),
    charts: [],
    table: { x: '', distribution: 'latency', ratioOf: metric('throughput') },
  };
}

function barsOf(measure: string): readonly Bar[] {
  const ours = { contender: 'binraft', measure, x: 0 };
  const theirs = { ...ours, contender: 'replica' };
  return [
    {
      title: `${measure}, against a stock replica`,
      subject: { kind: 'ratio', statistic: metric('throughput'), ours, theirs },
      limit: { kind: 'at least', value: 0.5 },
      unit: '',
    },
    {
      title: `${measure}, memory of the import`,
      subject: { kind: 'worst', statistic: metric('memoryMiB'), ours },
      limit: { kind: 'at most', value: 256 },
      unit: 'MiB',
    },
  ];
}
