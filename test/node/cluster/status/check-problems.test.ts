import { expect, test } from 'vitest';
import type { CheckSummary } from '../../../../mysql-bridge/consistency/compare/check-report.ts';
import { checkProblems } from '../../../../node/cluster/status/check-problems.ts';
import type { NodeStatus } from '../../../../node/cluster/status/node-status.ts';
import { nodeStatus } from '../../../support/node-status.ts';

const orders = {
  kind: 'table',
  name: 'shop.orders',
  what: 'rows',
  keys: 'id > 4 and id <= 6',
  seenAt: [7, 8],
} as const;

function after(minute: number, change: Partial<CheckSummary>): NodeStatus {
  const at = new Date(minute * 60_000).toISOString();
  const last: CheckSummary = {
    outcome: 'equal',
    startedAt: at,
    endedAt: at,
    nodes: ['n1', 'n2', 'n3'],
    primary: 'n1',
    logIndex: 8,
    tableCount: 1,
    rowCount: 1,
    differences: [],
    notCompared: [],
    rebuilds: [],
    ...change,
  };
  return { ...nodeStatus(), check: { isRunning: false, last } };
}

test('a diverged primary is a problem until a later comparison finds no difference', () => {
  const odd = after(1, { differences: [{ ...orders, verdict: 'primary-odd', odd: ['n1'] }] });
  expect(checkProblems([odd])).toMatchObject([
    {
      code: 'nodes-differ',
      nodes: ['n1'],
      text: 'most nodes differ from it in the rows of shop.orders',
      command: 'binraft repair',
    },
  ]);
  expect(checkProblems([odd, after(2, {}), nodeStatus()])).toEqual([]);
});

test('a diverged follower is a problem only if it refuses to be rebuilt', () => {
  const differences = [{ ...orders, verdict: 'followers-odd', odd: ['n2'] }] as const;
  const problemsWith = (refusal: string | null): unknown =>
    checkProblems([after(1, { differences, rebuilds: [{ node: 'n2', refusal }] })]);
  expect(problemsWith(null)).toEqual([]);
  expect(problemsWith('it was rebuilt for shop.orders before')).toMatchObject([{ nodes: ['n2'] }]);
});

test('a table that was not compared is a problem, unless the cause is an unreachable node', () => {
  const notCompared = [
    { name: 'shop.orders', node: null, reason: 'it is locked' },
    { name: null, node: 'n3', reason: 'n3 does not answer' },
  ];
  expect(checkProblems([after(1, { notCompared })])).toMatchObject([
    { code: 'not-compared', text: 'shop.orders could not be compared: it is locked' },
  ]);
});
