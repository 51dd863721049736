import fc from 'fast-check';
import { expect, test } from 'vitest';
import { latin1 } from '../../../../base/bytes.ts';
import { usualDialect } from '../../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { CommandReader, readStatements } from '../../../../proxy/core/audit/command-reader.ts';

const read = (sql: string) => readStatements(latin1(sql), usualDialect);

test.each([
  ['SELECT 1, -2.5e3, 0xFF, b\'1\', "a" FROM 1st.2nd', 'SELECT ?, -?, ..., b?, ... FROM 1st.2nd'],
  ['SELECT /*+ BKA(t) */ a -- why\n FROM `a``b` # no', 'SELECT a FROM `a``b`'],
  ['INSERT t VALUES (1), (2), (3), (NOW())', 'INSERT t VALUES (?), ..., (NOW())'],
  [
    'CREATE TABLE t (a DECIMAL(9,2) CHECK (a IN (7,8)))',
    'CREATE TABLE t (a DECIMAL(9,2) CHECK (a IN (?, ...)))',
  ],
  ["CREATE DEFINER = 'a'@'h' VIEW v AS SELECT 'x'", "CREATE DEFINER = 'a'@'h' VIEW v AS SELECT ?"],
  ["RENAME USER 'a'@'h' TO 'it''s'", "RENAME USER 'a'@'h' TO 'it''s'"],
  ['CREATE USER a IDENTIFIED WITH p AS 0x24, b', 'CREATE USER a IDENTIFIED WITH p AS ?, b'],
  ['CREATE USER a IDENTIFIED BY RANDOM PASSWORD', 'CREATE USER a IDENTIFIED BY RANDOM PASSWORD'],
  ["ALTER USER a IDENTIFIED BY 'x' REPLACE 'y'", 'ALTER USER a IDENTIFIED BY ? REPLACE ?'],
  ["SET PASSWORD FOR 'a' TO 'x'", "SET PASSWORD FOR 'a' TO ?"],
  ['SET GLOBAL a_bind_root_pwd = word', 'SET GLOBAL a_bind_root_pwd = ?'],
  ['SET GLOBAL long_query_time = 5, @pin = 1234', 'SET GLOBAL long_query_time = 5, @pin = ?'],
  [
    "CREATE SERVER s FOREIGN DATA WRAPPER w OPTIONS (PASSWORD 'x')",
    'CREATE SERVER s FOREIGN DATA WRAPPER w OPTIONS (PASSWORD ?)',
  ],
  ['KILL QUERY 42', 'KILL QUERY 42'],
])('%s is recorded as %s', (sql, text) => {
  expect(read(sql).map(({ texts }) => texts?.parsed)).toEqual([text]);
});

test.each([
  ['TRUNCATE t', true],
  ['SET a = 1, PERSIST b = 2', true],
  ['SET DEFAULT ROLE ALL TO a', true],
  ['FLUSH PRIVILEGES', true],
  ['drop\xa0table\xa0t', true],
  ['SET ROLE ALL', false],
  ['DROP TEMPORARY TABLE t', false],
  ['((SELECT 1))', false],
])('%s is a change: %s', (sql, isChange) => {
  expect(read(sql)).toMatchObject([{ isChange }]);
});

test('a name that sounds like a password does not cut a statement that has no place for one', () => {
  const sql = 'DROP TABLE IF EXISTS identified, password, orders';
  expect(read(sql)[0]?.texts?.unparsed).toBe(sql);
});

test('no form of a statement has the content of a string, wherever the bytes are cut', () => {
  const forms = fc.constantFrom(
    'CREATE USER a IDENTIFIED BY @@',
    'ALTER USER a IDENTIFIED WITH p BY @@ REPLACE @@ RETAIN CURRENT PASSWORD',
    'SET PASSWORD = @@',
    'SET @a = @@; DO 1',
    'START REPLICA USER = @@ PASSWORD = @@',
    'CREATE PROCEDURE p() BEGIN CREATE USER a IDENTIFIED BY @@; GRANT x TO a; DO @@; END',
    'SELECT AES_DECRYPT(a, @@) FROM t',
  );
  const content = fc.array(
    fc.constantFrom('hunter2', "''", "\\'", '\\\\', ';', '"', '/*', ' ', '@'),
  );
  fc.assert(
    fc.property(forms, content, fc.nat(), (form, parts, cut) => {
      const bytes = latin1(form.replaceAll('@@', `'${parts.join('')}'`));
      const reader = new CommandReader(usualDialect, { keepsAll: true });
      reader.push(bytes.subarray(0, cut % bytes.length));
      reader.push(bytes.subarray(cut % bytes.length));
      reader.end();
      expect(reader.statements).toEqual(readStatements(bytes, usualDialect));
      expect(JSON.stringify(reader.statements)).not.toContain('hunter2');
    }),
  );
});

test('the memory for a command has a maximum, and a cut statement says so', () => {
  const reader = new CommandReader(usualDialect, { keepsAll: false });
  reader.push(latin1(`DROP TABLE ${`${'n'.repeat(300)},`.repeat(20_000)} t; DROP TABLE u`));
  reader.end();
  expect(reader.isCut).toBe(true);
  expect(reader.statements).toMatchObject([{ isChange: true, isUnread: true }]);
  expect(reader.statements[0]?.texts?.parsed.length).toBeLessThan(4.1 * 1024 * 1024);
});
