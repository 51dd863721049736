import { expect, test } from 'vitest';
import { comparisonCheck } from '../../../../cli/fault-test/checks/node-comparison.ts';
import type { CheckReport } from '../../../../mysql-bridge/consistency/compare/check-report.ts';

const equal: CheckReport = {
  outcome: 'equal',
  startedAt: '2026-01-01T00:00:00Z',
  endedAt: '2026-01-01T00:00:01Z',
  nodes: ['n1', 'n2', 'n3'],
  primary: 'n1',
  logIndex: 7,
  tables: [{ name: 'shop.orders', rows: 5, result: 'equal' }],
  differences: [],
  notCompared: [],
  rebuilds: [],
};

test('a difference between nodes is a violation, and so is an object that was not compared', () => {
  expect(comparisonCheck(equal)).toMatchObject({
    outcome: 'held',
    summary: '1 tables with 5 rows on n1, n2, n3',
  });
  const differs = comparisonCheck({
    ...equal,
    outcome: 'differ',
    differences: [
      {
        kind: 'table',
        name: 'shop.orders',
        what: 'rows',
        keys: '1 to 4',
        verdict: 'followers-odd',
        odd: ['n3'],
        seenAt: [6, 7],
      },
    ],
  });
  expect(differs).toMatchObject({
    outcome: 'violated',
    violations: ['table shop.orders differs in its rows on n3, keys 1 to 4'],
  });
  const silent = [{ name: null, node: 'n2', reason: 'it does not answer' }];
  expect(comparisonCheck({ ...equal, outcome: 'not-compared', notCompared: silent })).toMatchObject(
    { violations: ['not compared: n2: it does not answer'] },
  );
});
