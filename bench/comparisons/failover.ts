import type { Bar } from '../core/bars.ts';
import { p50 } from '../core/sample.ts';
import { type FailoverMeasure, failoverMeasures, failoverTurn } from '../failover-turn.ts';
import type { Comparison, ComparisonOptions } from './comparison.ts';

const ours = 'binraft';
const startSeconds = 12;
/**
 * One fault of each kind, with the return of the node that was hit; the loss of a follower takes
 * longer, and is seldomer.
 */
const secondsPerFault = 9.2;
const followerSeconds = 35;

/** How long nobody can write when a server goes away. */
export function failoverComparison(options: ComparisonOptions): Comparison {
  const times = Math.ceil(options.faults / options.rounds);
  return {
    name: 'failover',
    title: 'write gaps: from the last write acknowledged before a fault to the first one after it',
    tools: [],
    contenders: [
      {
        name: ours,
        title: 'binraft, 3 nodes; 4 sessions write, 32 more are idle during planned transfers',
        isOurs: true,
        turnSeconds: startSeconds + times * secondsPerFault + followerSeconds,
        run: (turn) => failoverTurn(turn, times),
      },
    ],
    // The medians of version 0.1.0 on two cores: failover must not become slower.
    bars: [
      gapBar('leader killed', 683),
      gapBar('mysqld killed', 111),
      gapBar('planned transfer', 69),
    ],
    charts: [
      {
        kind: 'distribution',
        name: 'write-gap',
        title: 'write gaps',
        curves: failoverMeasures.map((measure) => ({ measure, x: 0 })),
      },
    ],
    table: { x: '', distribution: 'write gap', ratioOf: p50 },
  };
}

function gapBar(measure: FailoverMeasure, medianMs: number): Bar {
  return {
    title: `${measure}: write gap p50`,
    subject: { kind: 'pooled', share: 0.5, ours: { contender: ours, measure, x: 0 } },
    limit: { kind: 'at most', value: medianMs },
    unit: 'ms',
  };
}
