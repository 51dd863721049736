import { expect, test } from 'vitest';
import { readHistogramStatement } from '../../../../mysql-bridge/server-state/histograms/histogram-statement.ts';

const usual = { buckets: 100, isAutomatic: false };

test.each([
  ['ANALYZE TABLE t UPDATE HISTOGRAM ON a', [['shop', 't', 'a', usual]]],
  [
    '/* x */ analyze tables `A b`.`drop` update histogram on auto, `ä``` with 7 buckets',
    [
      ['A b', 'drop', 'auto', { ...usual, buckets: 7 }],
      ['A b', 'drop', 'ä`', { ...usual, buckets: 7 }],
    ],
  ],
  [
    'ANALYZE TABLE t UPDATE HISTOGRAM ON a WITH 8 BUCKETS AUTO UPDATE',
    [['shop', 't', 'a', { buckets: 8, isAutomatic: true }]],
  ],
  ["ANALYZE TABLE t UPDATE HISTOGRAM ON a USING DATA 'auto'", [['shop', 't', 'a', usual]]],
  ['ANALYZE TABLE t DROP HISTOGRAM ON a', [['shop', 't', 'a', null]]],
  ['ANALYZE TABLE histogram, t', []],
  ['ALTER TABLE t DROP histogram', []],
])('%s is read as its changes', (sql, expected) => {
  const changes = readHistogramStatement(sql, { schema: 'shop', sqlMode: 0n });

  expect(changes.map((change) => Object.values(change))).toEqual(expected);
});
