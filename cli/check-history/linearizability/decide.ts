import type { CheckLimits } from '../verdict.ts';
import type { Decision } from './decision.ts';
import { searchLinearization } from './search.ts';
import { sweep } from './sweep.ts';
import { anyState, at, sameState, type TransitionTable } from './transition-table.ts';

type Stage = (table: TransitionTable, limits: CheckLimits) => Decision;

/** The share of the steps for a first search, which soon succeeds if most orders are valid. */
const firstSearchShare = 0.01;
const sweepShare = 0.5;

/**
 * Decides whether the operations have an order that respects real time, and in which each finds the
 * state that it needs.
 *
 * Two algorithms take turns, because either may be fast where the other is not: a backtracking
 * search, and a sweep that tracks all possibilities. With only reads and writes, the sweep has
 * little to track, and goes first.
 */
export function decideLinearization(table: TransitionTable, limits: CheckLimits): Decision {
  const stages: readonly (readonly [Stage, number])[] = [
    ...(hasExchanges(table) ? [[searchLinearization, firstSearchShare] as const] : []),
    [sweep, sweepShare],
    [searchLinearization, 1],
  ];
  let steps = 0;
  let reason = '';
  for (const [stage, share] of stages) {
    const stepsMax = Math.min(limits.stepsMax - steps, Math.ceil(limits.stepsMax * share));
    const decision = stage(table, { ...limits, stepsMax });
    steps += decision.steps;
    if (decision.kind !== 'undecided') return { ...decision, steps };
    reason = decision.reason;
    if (steps >= limits.stepsMax) {
      reason = `no answer after ${limits.stepsMax} steps of the search for an order, --steps raises it`;
      break;
    }
  }
  return { kind: 'undecided', reason, steps };
}

function hasExchanges({ needs, makes }: TransitionTable): boolean {
  return needs.some((need, row) => need !== anyState && at(makes, row) !== sameState);
}
