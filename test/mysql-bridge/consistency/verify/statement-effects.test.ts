import { expect, test } from 'vitest';
import { effectsOf } from '../../../../mysql-bridge/consistency/verify/core/statement-effects.ts';

test.for<[string, (string | null)[]]>([
  ['ALTER TABLE t ADD INDEX (bal), ADD CONSTRAINT c CHECK (bal > 0), ENGINE = InnoDB', []],
  ["ALTER TABLE t COMMENT 'x, MODIFY bal INT', RENAME COLUMN a TO b, DROP c", []],
  ['ALTER TABLE s.t ADD gross DECIMAL(9, 2) AS (net * 2) AFTER net', ['gross']],
  [
    '/* m */ alter table `s` . `T` modify column `Größe` INT, CHANGE a `k``y` INT',
    ['größe', 'k`y'],
  ],
  ['ALTER TABLE t ADD (a INT, `index` DECIMAL(9, 2), INDEX (bal))', ['a', 'index']],
  ['CREATE TABLE t (a INT)', [null]],
  ['CREATE TABLE IF NOT EXISTS t (a INT)', []],
  ['OPTIMIZE TABLE t', []],
])('%s computes %j', ([sql, columns]) => {
  expect(effectsOf(sql)).toEqual(columns.map((column) => ({ table: 't', column })));
});
