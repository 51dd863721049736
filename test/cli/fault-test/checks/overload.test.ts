import { expect, test } from 'vitest';
import { overloadedNodes } from '../../../../cli/fault-test/checks/overload.ts';

test('only stalls that the pauses of the test do not explain count as an overload', () => {
  const pauses = [1000, 9000].map((atMs) => ({ atMs, nemesis: 'pause', phase: 'begin' }) as const);
  const samples = [
    { node: 'n1', atMs: 20_000, stalls: 3 },
    { node: 'n2', atMs: 20_000, stalls: 4 },
    { node: 'n3', atMs: 200_000, stalls: 3 },
  ];

  expect(overloadedNodes(samples, pauses)).toEqual(['n2', 'n3']);
});
