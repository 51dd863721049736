import { p50, type Series } from '../core/sample.ts';
import { switchoverMeasure, switchoverTurn } from '../switchover-turn.ts';
import type { Comparison, ComparisonOptions } from './comparison.ts';

const ours = 'binraft';
const crowd = 2000;
const startSeconds = 25;
/** One switchover without idle sessions, and one until all of them have moved. */
const secondsPerPair = 28;
/** A pair takes long, so one is measured for this many faults of the other kinds. */
const faultsPerPair = 5;

/** Measures how much idle sessions lengthen the pause of a switchover. */
export function switchoverComparison(options: ComparisonOptions): Comparison {
  const times = Math.ceil(options.faults / options.rounds / faultsPerPair);
  const at = (x: number): Series => ({ contender: ours, measure: switchoverMeasure, x });
  return {
    name: 'switchover',
    title: 'the longest pause of writes, from a switchover until all idle sessions have moved',
    tools: [],
    contenders: [
      {
        name: ours,
        title: 'binraft, 3 nodes; 4 sessions write',
        isOurs: true,
        turnSeconds: startSeconds + times * secondsPerPair,
        run: (turn) => switchoverTurn(turn, { idleSessions: [0, crowd], times }),
      },
    ],
    bars: [
      {
        title: `write gap p50 with ${crowd} idle sessions, against none`,
        subject: { kind: 'ratio', statistic: p50, ours: at(crowd), theirs: at(0) },
        limit: { kind: 'at most', value: 2 },
        unit: '',
      },
    ],
    charts: [],
    table: { x: 'idle sessions', distribution: 'write gap', ratioOf: p50 },
  };
}
