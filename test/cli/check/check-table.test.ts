import { expect, test } from 'vitest';
import { renderCheck } from '../../../cli/check/check-table.ts';
import type { CheckReport } from '../../../mysql-bridge/consistency/compare/check-report.ts';

const report: CheckReport = {
  outcome: 'differ',
  startedAt: '',
  endedAt: '',
  nodes: ['n1', 'n2', 'n3'],
  primary: 'n1',
  logIndex: 48_811,
  tables: [
    { name: 'shop.orders', rows: 81_205, result: 'differs' },
    { name: 'shop.items', rows: 12, result: 'equal' },
  ],
  differences: [
    {
      kind: 'table',
      name: 'shop.orders',
      what: 'rows',
      keys: 'id > 443 and id <= 444',
      verdict: 'followers-odd',
      odd: ['n2'],
      seenAt: [7, 8],
    },
  ],
  notCompared: [{ name: 'shop.log', node: null, reason: 'Lock wait timeout exceeded' }],
  rebuilds: [{ node: 'n2', refusal: null }],
};

test('each difference is printed with its consequence, within 80 columns', () => {
  expect(renderCheck(report, { colours: false }).split('\n')).toEqual([
    'table          rows',
    'shop.orders  81,205  differs',
    'shop.items       12  equal',
    '',
    'NOT EQUAL: 2 tables with 81,217 rows on n1, n2, n3, up to log index 48811',
    '  table shop.orders: other rows on n2',
    '    first at id > 443 and id <= 444',
    '    n2: differs from the primary and from most nodes',
    '  not compared: shop.log: Lock wait timeout exceeded',
    '  n2 rebuilds its server; its old data is kept in mysql/data.previous',
  ]);
});

test('many equal tables are counted, not listed', () => {
  const tables = Array.from({ length: 60 }, (_, position) => {
    return { name: `shop.t${position}`, rows: 1, result: 'equal' as const };
  });
  const none = { differences: [], notCompared: [], rebuilds: [] };
  const text = renderCheck({ ...report, ...none, outcome: 'equal', tables }, { colours: false });
  expect(text).toBe('EQUAL: 60 tables with 60 rows on n1, n2, n3, up to log index 48811');
});
