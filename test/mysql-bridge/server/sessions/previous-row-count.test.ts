import { expect, test } from 'vitest';
import { readsPreviousRowCount } from '../../../../mysql-bridge/server/sessions/previous-row-count.ts';

test.each([
  'SELECT ROW_COUNT()',
  'SELECT `row_count` /* a */ ()',
  'GET DIAGNOSTICS n = ROW_COUNT',
  'IF a THEN DELETE FROM t; END IF; SELECT ROW_COUNT()',
  'IF a THEN DELETE FROM t; ELSE SELECT ROW_COUNT(); END IF',
  'IF a THEN DELETE FROM t; SELECT ROW_COUNT(); END IF; SELECT ROW_COUNT()',
  'CASE a WHEN 1 THEN DELETE FROM t; WHEN 2 THEN SELECT ROW_COUNT(); END CASE',
  'WHILE a DO DELETE FROM t; END WHILE; SELECT ROW_COUNT()',
  'b: BEGIN LEAVE b; DELETE FROM t; END; SELECT ROW_COUNT()',
  'DECLARE CONTINUE HANDLER FOR 1062 DELETE FROM t; SELECT ROW_COUNT()',
  'DECLARE c CURSOR FOR SELECT a FROM t FOR UPDATE; SELECT ROW_COUNT()',
  "SET a = CASE WHEN b THEN REPLACE(a, 'x', '') END; SELECT ROW_COUNT()",
  "SET a = '; DELETE FROM t;'; SELECT ROW_COUNT()",
  "SET a = 'it's'; SELECT ROW_COUNT(); SET a = 'it's'",
  'INSERT INTO t VALUES (ROW_COUNT())',
])('a program may read the previous row count with: %s', (code) => {
  expect(readsPreviousRowCount(`BEGIN ${code}; END`)).toBe(true);
});

test.each([
  'SELECT row_count FROM t',
  'UPDATE t SET a = 1; IF ROW_COUNT() = 0 THEN INSERT INTO t VALUES (1); END IF',
  'UPDATE t SET a = CASE WHEN a THEN 1 ELSE 2 END; GET DIAGNOSTICS n = ROW_COUNT',
  'IF a THEN DELETE FROM t; SET n = ROW_COUNT(); END IF',
  'REPEAT DELETE FROM t LIMIT 9; UNTIL ROW_COUNT() = 0 END REPEAT',
  'PREPARE s FROM @sql; EXECUTE s; SELECT ROW_COUNT()',
])('a program reads only its own row count with: %s', (code) => {
  expect(readsPreviousRowCount(`BEGIN ${code}; END`)).toBe(false);
});
