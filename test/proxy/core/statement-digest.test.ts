import { expect, test } from 'vitest';
import { utf8 } from '../../../base/bytes.ts';
import { statementDigest } from '../../../proxy/core/statement-digest.ts';

const digestOf = (sql: string): string | null => statementDigest(utf8(sql), { hasEscapes: true });

test.each([
  ["SELECT * FROM t WHERE id = 7 AND name = 'x'", 'select * FROM t where ID=8 and name="it\'s"'],
  ['SELECT /* by a tool */ 1', 'SELECT 2 -- now'],
  ['SELECT a FROM t WHERE id IN (1, 2, 3)', 'SELECT a FROM t WHERE id IN (4)'],
  ['INSERT INTO t VALUES (1, 2), (3, 4), (5, 6)', "INSERT INTO t VALUES ('a', 'b')"],
])('%s and %s have the same digest', (one, other) => {
  expect(digestOf(one)).toBe(digestOf(other));
  expect(digestOf(one)).not.toBeNull();
});

test('other tables, columns or keywords give other digests', () => {
  const digests = ['SELECT a FROM t', 'SELECT b FROM t', 'SELECT a FROM u', 'SELECT a, b FROM t'];
  expect(new Set(digests.map(digestOf)).size).toBe(digests.length);
});

test.each(['COMMIT', ' /* end */ commit', 'ROLLBACK', 'BEGIN', 'START TRANSACTION', '', ';'])(
  '%s has no digest',
  (sql) => {
    expect(digestOf(sql)).toBeNull();
  },
);

test('statements that differ only after the truncated text have different digests', () => {
  const long = (end: string): string => `SELECT ${'column_name, '.repeat(80)} ${end}`;
  expect(digestOf(long('a'))).not.toBe(digestOf(long('b')));
  expect(digestOf(long('a'))?.length).toBeLessThan(520);
});
