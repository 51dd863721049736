import { expect, test } from 'vitest';
import { plantedBugs, redundantRules } from './planted-bugs.ts';
import { reportOf } from './report.ts';
import { runBound } from './run-bound.ts';

// Checks that the exploration finds bugs. Each test removes one rule, from a copy of the source or
// from the model, and explores a part of the usual bounds. Loading fails if the source no longer
// has the text to replace.

const statesMax = 200_000;

test.for(plantedBugs)('found, as $property: $name', (bug) => {
  const { world, exploration } = runBound(bug.bound, { statesMax, bug });

  const { counterexample } = exploration;
  expect(counterexample?.violation.property).toBe(bug.property);
  expect(counterexample === null ? '' : reportOf(world, counterexample)).toContain('1. ');
});

test.for(redundantRules)('no harm alone, other rules back it up: $name', (bug) => {
  const { exploration } = runBound(bug.bound, { statesMax, bug });

  expect(exploration.counterexample).toBeNull();
  expect(exploration.outcome).toBe('complete');
});

test('the same bounds hold without a planted bug', () => {
  const bounds = new Map(plantedBugs.map(({ bound }) => [bound.name, bound]));

  const violated = [...bounds.values()].filter(
    (bound) => runBound(bound, { statesMax }).exploration.outcome !== 'complete',
  );

  expect(violated.map(({ name }) => name)).toEqual([]);
});
