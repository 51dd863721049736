import type { Bar } from '../core/bars.ts';
import { cutoverMeasure, cutoverSizes } from '../core/move-measures.ts';
import { p50, type Series } from '../core/sample.ts';
import { cutoverTurn } from '../move/cutover-turn.ts';
import type { Comparison, Contender } from './comparison.ts';

type Size = keyof typeof cutoverSizes;

/** How long `binraft cutover` pauses writes, with little data and with much. */
export function cutoverComparison(): Comparison {
  return {
    name: 'cutover',
    title: 'the pause of writes when a database moves into a cluster',
    tools: ['sysbench'],
    contenders: [contenderOf('large'), contenderOf('small')],
    bars: [
      pauseBar('large'),
      pauseBar('small'),
      {
        title: `pause with ${cutoverSizes.large} MB, against ${cutoverSizes.small} MB`,
        subject: {
          kind: 'ratio',
          statistic: p50,
          ours: seriesOf('large'),
          theirs: seriesOf('small'),
        },
        limit: { kind: 'at most', value: 2 },
        unit: '',
      },
    ],
    charts: [],
    table: { x: '', distribution: 'pause of writes', ratioOf: p50 },
  };
}

function contenderOf(size: Size): Contender {
  const megabytes = cutoverSizes[size];
  return {
    name: size,
    title: `a table of ${megabytes} MB`,
    isOurs: true,
    turnSeconds: 30 + megabytes / 8,
    run: (turn) => cutoverTurn(turn, megabytes),
  };
}

function seriesOf(size: Size): Series {
  return { contender: size, measure: cutoverMeasure, x: 0 };
}

function pauseBar(size: Size): Bar {
  return {
    title: `pause with ${cutoverSizes[size]} MB`,
    subject: { kind: 'worst', statistic: p50, ours: seriesOf(size) },
    limit: { kind: 'at most', value: 5000 },
    unit: 'ms',
  };
}
