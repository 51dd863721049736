import { ReleasedProgram } from '../../test/support/released-program.ts';
import { lastRelease } from '../core/last-release.ts';
import { recoveryEvents } from '../core/recovery.ts';
import { metric } from '../core/sample.ts';
import { hotMebibytes, iops, recoveryTurn } from '../recovery/recovery-turn.ts';
import type { Comparison, ComparisonOptions } from './comparison.ts';

const ours = 'binraft';
const loadSeconds = 40;
/** The restart that empties the caches, and the event itself. */
const secondsPerEvent = 45;
const statistic = metric('recoverySeconds');

/** Measures how soon an application whose data must be cached has its throughput back. */
export function recoveryComparison(options: ComparisonOptions): Comparison {
  const { events, warmUpSeconds, recoveryRounds } = options;
  const plan = { events, steadySeconds: Math.ceil((warmUpSeconds * 2) / 3) };
  const turnSeconds = loadSeconds + events.length * (plan.steadySeconds + secondsPerEvent);
  return {
    name: 'recovery',
    title: `from the pause until 90% of the throughput; ${hotMebibytes} MiB hot, on disks of ${iops} IOPS`,
    tools: [],
    rounds: recoveryRounds,
    contenders: [
      {
        name: ours,
        title: 'binraft, 3 nodes; 32 sessions, half of them with prepared statements',
        isOurs: true,
        turnSeconds,
        run: (turn) => recoveryTurn(turn, plan),
      },
      {
        name: lastRelease.name,
        title: `binraft ${lastRelease.version}, from the history of this checkout, under the same load`,
        isOurs: false,
        turnSeconds,
        run: async (turn) => {
          using program = new ReleasedProgram(lastRelease.commit);
          await recoveryTurn(turn, { ...plan, main: program.main });
        },
      },
    ],
    bars: recoveryEvents.map((measure) => ({
      title: `${measure}: time until 90% of the throughput, against the last release`,
      subject: {
        kind: 'ratio',
        statistic,
        ours: { contender: ours, measure, x: 0 },
        theirs: { contender: lastRelease.name, measure, x: 0 },
      },
      limit: { kind: 'at most', value: 0.25 },
      unit: '',
    })),
    charts: [],
    table: { x: '', distribution: 'write gap', ratioOf: statistic },
  };
}
