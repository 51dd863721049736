import { ReleasedProgram } from '../../test/support/released-program.ts';
import type { Bar } from '../core/bars.ts';
import { lastRelease } from '../core/last-release.ts';
import { p50 } from '../core/sample.ts';
import {
  failoverMeasures,
  failoverTurn,
  type LeaderMeasure,
  leaderMeasures,
} from '../failover-turn.ts';
import type { Comparison, ComparisonOptions } from './comparison.ts';

const ours = 'binraft';
const startSeconds = 12;
/**
 * The time for one fault of each kind, including the node's recovery. The loss of a follower takes
 * longer, and is measured less often.
 */
const secondsPerFault = 9.2;
const followerSeconds = 35;
/** The targets, as shares of the last release's write gaps. */
const gapRatiosMax: Readonly<Record<LeaderMeasure, number>> = {
  'leader killed': 0.7,
  'mysqld killed': 1,
  'planned transfer': 0.75,
};

/** Measures how long writes are unavailable when a server fails. */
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
        run: (turn) => failoverTurn(turn, { times, measures: failoverMeasures }),
      },
      {
        name: lastRelease.name,
        title: `binraft ${lastRelease.version}, from the history of this checkout, under the same load`,
        isOurs: false,
        turnSeconds: startSeconds + times * secondsPerFault,
        run: async (turn) => {
          using program = new ReleasedProgram(lastRelease.commit);
          await failoverTurn(turn, { times, measures: leaderMeasures, main: program.main });
        },
      },
    ],
    bars: leaderMeasures.map(gapBar),
    charts: [
      {
        kind: 'distribution',
        name: 'write-gap',
        title: 'write gaps',
        curves: leaderMeasures.map((measure) => ({ measure, x: 0 })),
      },
    ],
    table: { x: '', distribution: 'write gap', ratioOf: p50 },
  };
}

function gapBar(measure: LeaderMeasure): Bar {
  return {
    title: `${measure}: write gap p50, against the last release`,
    subject: {
      kind: 'ratio',
      statistic: p50,
      ours: { contender: ours, measure, x: 0 },
      theirs: { contender: lastRelease.name, measure, x: 0 },
    },
    limit: { kind: 'at most', value: gapRatiosMax[measure] },
    unit: '',
  };
}
