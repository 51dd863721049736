import { expect, test } from 'vitest';
import {
  cutOver,
  endWayBack,
  goBack,
  type MoveAction,
  type MoveProcedure,
  type MoveStep,
  type StepResult,
  settle,
} from '../../../cli/import/core/cutover-steps.ts';
import type { MovePhase } from '../../../mysql-bridge/formats/protocol/move-phase.ts';

// Runs the procedures against a model of both servers, with every combination of up to three faults
// in one run, and any number of runs. Applications write to whichever side is open.

interface Sides {
  readonly phase: MovePhase;
  readonly isSourceOpen: boolean;
  readonly isClusterOpen: boolean;
  readonly hasChannel: boolean;
  readonly hasAccount: boolean;
  readonly sourceLacksWrites: boolean;
  readonly clusterLacksWrites: boolean;
  /** Steps without an answer, which may take effect in this order until the next take-over. */
  readonly pending: readonly MoveStep[];
}

const following: Sides = {
  phase: 'following',
  isSourceOpen: true,
  isClusterOpen: false,
  hasChannel: false,
  hasAccount: false,
  sourceLacksWrites: false,
  clusterLacksWrites: true,
  pending: [],
};
const faultsMax = 3;

const effects: Partial<Record<MoveAction, Partial<Sides>>> = {
  'prepare-way-back': { hasChannel: true, hasAccount: true },
  'fence-source': { isSourceOpen: false },
  'catch-up': { clusterLacksWrites: false },
  'open-cluster': { isClusterOpen: true },
  'fence-cluster': { isClusterOpen: false },
  'drain-way-back': { sourceLacksWrites: false },
  'remove-channel': { hasChannel: false },
  'open-source': { isSourceOpen: true },
  'drop-account': { hasAccount: false },
};

function applied(sides: Sides, step: MoveStep): Sides {
  if (step.kind === 'take-over') return { ...sides, pending: [] };
  if (step.kind === 'record')
    return sides.phase === step.from ? { ...sides, phase: step.to } : sides;
  const next = { ...sides, ...effects[step.action] };
  return {
    ...next,
    sourceLacksWrites: next.sourceLacksWrites || next.isClusterOpen,
    clusterLacksWrites: next.clusterLacksWrites || next.isSourceOpen,
  };
}

function resultOf({ phase }: Sides, step: MoveStep): StepResult {
  if (step.kind === 'take-over') return { phase };
  return step.kind === 'record' && step.from !== phase ? 'unknown' : 'done';
}

/** Every state that a run passes is also one in which it can be killed, and another can begin. */
function reachableStates(procedures: readonly (() => MoveProcedure)[]): readonly Sides[] {
  const states = new Map([[JSON.stringify(following), following]]);
  const visited = new Set<string>();
  const visit = (
    start: () => MoveProcedure,
    results: readonly StepResult[],
    sides: Sides,
  ): void => {
    const key = JSON.stringify([start.name, results, sides]);
    if (visited.has(key)) return;
    visited.add(key);
    states.set(JSON.stringify(sides), sides);
    const [late, ...pending] = sides.pending;
    if (late !== undefined) visit(start, results, applied({ ...sides, pending }, late));
    const run = start();
    const { done, value: step } = results.reduce((_, result) => run.next(result), run.next());
    if (done) return;
    visit(start, [...results, resultOf(sides, step)], applied(sides, step));
    if (results.filter((result) => result === 'unknown').length >= faultsMax) return;
    const unanswered = step.kind === 'take-over' ? sides.pending : [...sides.pending, step];
    visit(start, [...results, 'unknown'], { ...sides, pending: unanswered });
  };
  for (const sides of states.values()) for (const start of procedures) visit(start, [], sides);
  return [...states.values()];
}

function runToEnd(
  run: MoveProcedure,
  first: Sides,
  fails = (_: MoveStep, __: Sides) => false,
): Sides {
  let sides = first;
  for (let next = run.next(); !next.done;) {
    const result = fails(next.value, sides) ? 'unknown' : resultOf(sides, next.value);
    if (result !== 'unknown') sides = applied(sides, next.value);
    next = run.next(result);
  }
  return sides;
}

function isUnsafe(sides: Sides): boolean {
  return (
    (sides.isSourceOpen && sides.sourceLacksWrites) ||
    (sides.isClusterOpen && sides.clusterLacksWrites)
  );
}

const states = reachableStates([cutOver, goBack, endWayBack, settle]);

test('the two sides are never both writable, and a writable side has every write', () => {
  expect(new Set(states.map(({ phase }) => phase)).size).toBe(10);
  expect(states.filter((sides) => sides.isSourceOpen && sides.isClusterOpen)).toEqual([]);
  expect(states.filter(isUnsafe)).toEqual([]);
});

test('after any interruption, the next run opens one side and keeps the way back only if it is in use', () => {
  for (const interrupted of states) {
    const sides = runToEnd(settle(), interrupted);
    expect(sides).toMatchObject({
      isSourceOpen: ['following', 'returned'].includes(sides.phase),
      isClusterOpen: !sides.isSourceOpen,
      hasChannel: sides.phase === 'switched',
      hasAccount: sides.phase === 'switched',
    });
  }
});

test('the source is writable again if the cluster goes down before the decision', () => {
  let isDown = false;
  const sides = runToEnd(cutOver(), following, (step, { isSourceOpen }) => {
    isDown ||= !isSourceOpen;
    return isDown && !(step.kind === 'act' && step.action === 'open-source');
  });
  expect(sides).toMatchObject({ phase: 'fencing', isSourceOpen: true });
});

test('the search finds the fault in a procedure that takes an unknown decision for a failed one', () => {
  function* careless(): MoveProcedure {
    const run = cutOver();
    for (let next = run.next(); !next.done;) {
      const step = next.value;
      const result = yield step;
      if (result === 'unknown' && step.kind === 'record' && step.to === 'opening')
        yield { kind: 'act', action: 'open-source', isTimed: false };
      next = run.next(result);
    }
    return null;
  }
  expect(reachableStates([careless]).some(isUnsafe)).toBe(true);
});
