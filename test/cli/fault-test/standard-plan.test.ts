import { expect, test } from 'vitest';
import { standardPlan } from '../../../cli/fault-test/standard-plan.ts';

test('even the shortest run cuts off, kills and pauses the primary, and disrupts a clone', () => {
  expect(standardPlan(1, 10_000).map(({ nemesis, variant }) => `${nemesis} ${variant}`)).toEqual([
    'partition leader-in-minority',
    'kill leader-both',
    'pause leader-both',
    'clone donor-kill',
  ]);
});

test('a longer run adds faults that depend on the seed, never overlap, and end in time', () => {
  const plan = standardPlan(1, 600_000);
  expect(plan.length).toBeGreaterThan(25);
  expect(plan).toEqual(standardPlan(1, 600_000));
  expect(plan).not.toEqual(standardPlan(2, 600_000));
  expect(plan.filter(({ endMs }, at) => endMs >= (plan[at + 1]?.beginMs ?? 600_000))).toEqual([]);
});
