import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { latin1 } from '../../../../base/bytes.ts';
import { byteClassesOf } from '../../../../mysql-bridge/formats/sql/byte-classes.ts';
import { usualDialect } from '../../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { CommandReader, readStatements } from '../../../../proxy/core/audit/command-reader.ts';
import type { Reading } from '../../../../proxy/core/audit/session-reading.ts';

const usual = { dialect: usualDialect, unknown: [] };
const read = (sql: string, reading: Reading = usual) => readStatements(latin1(sql), reading);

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
  ['KILL (SELECT id FROM t WHERE pin = 1234)', 'KILL (SELECT id FROM t WHERE pin = ?)'],
  [
    "CREATE FUNCTION f() RETURNS TEXT LANGUAGE JAVASCRIPT AS $$ // don't share\n return 'Key123'; $$",
    'CREATE FUNCTION f() RETURNS TEXT LANGUAGE JAVASCRIPT AS ?',
  ],
  ['SELECT 1.25AND a, 1.e2x, .5e-7y, 12e3z', 'SELECT ? AND a, ? x, .?-? y, ? z'],
  [
    "UPDATE t SET definer = 'x', role = IF(a, 'y', 'z')",
    'UPDATE t SET definer = ?, role = IF(a, ?, ...)',
  ],
  [
    'CREATE VIEW v AS SELECT CHAR(83, 101), TIME(123456)',
    'CREATE VIEW v AS SELECT CHAR(?, ...), TIME(?)',
  ],
  [
    "ALTER USER a 2 FACTOR FINISH REGISTRATION SET CHALLENGE_RESPONSE AS 'x'",
    'ALTER USER a ? FACTOR FINISH REGISTRATION SET CHALLENGE_RESPONSE AS ?',
  ],
  [
    "CREATE PROCEDURE p() BEGIN CREATE USER 'a'@'h' IDENTIFIED BY 'x'; SET password = b; END",
    "CREATE PROCEDURE p() BEGIN CREATE USER 'a'@'h' IDENTIFIED BY ?; SET password = b; END",
  ],
  [
    "SET GLOBAL wait_timeout = (SELECT 1 FROM t WHERE a = 'x')",
    'SET GLOBAL wait_timeout = (SELECT ? FROM t WHERE a = ?)',
  ],
  [
    'SET GLOBAL wait_timeout = 5, SESSION wait_timeout = 6',
    'SET GLOBAL wait_timeout = 5, SESSION wait_timeout = ?',
  ],
])('%s is recorded as %s', (sql, text) => {
  expect(read(sql).map(({ texts }) => texts?.parsed)).toEqual([text]);
});

test.each([
  'SET GLOBAL slow_query_log = ON, long_query_time = 0.5',
  'SET @@global.long_query_time := .25, @@PERSIST.`tmp_table_size` = 64 * 1024',
  `SET PERSIST time_zone = "+01:00", sql_mode = CONCAT(@@sql_mode, ',ANSI')`,
  'SELECT app.1, app.1e5, @7, 0X1F FROM t',
  "GRANT SELECT ON secrets.* TO a@10.0.0.1, 'b'@'%' AS 'c'",
  "SHOW CREATE USER 'a'@'h'",
  "CREATE TABLE t (at TIMESTAMP(6), c CHAR(3) COLLATE 'utf8mb4_bin') ENGINE='InnoDB' CHARSET='latin1'",
  "SET NAMES 'utf8mb4'",
])('%s is recorded as it is, also without an answer', (sql) => {
  expect(read(sql)).toMatchObject([{ texts: { parsed: sql, unparsed: sql }, isPartial: false }]);
});

test.each<[string, Reading['unknown'], readonly string[]]>([
  ['DELETE FROM t WHERE "a" = 1; DO 1', ['sql_mode'], ['DELETE FROM t WHERE ...']],
  [String.raw`DO 'a\', b'`, ['sql_mode'], ['DO ...']],
  ["DO 'caf\xe9', a", ['character_set_client'], ['DO ...']],
  ["DO 'a', `b`; DO 2", ['sql_mode', 'character_set_client'], ['DO ?, `b`', 'DO ?']],
  [`PREPARE s FROM 'DO "a"'`, ['sql_mode'], ['PREPARE s FROM ...']],
  ['SET sql_mode = @m; DO "a"', [], ['SET sql_mode = @m', 'DO ...']],
  ['DO 1 --\xa0 hunter2', ['character_set_client'], ['DO ? -- ...']],
])('%s is cut where it depends on %j, or on an earlier statement', (sql, unknown, texts) => {
  const statements = read(sql, { dialect: usualDialect, unknown });
  expect(statements.map((one) => one.texts?.parsed)).toEqual(texts);
  expect(statements.map((one) => one.isPartial)).toEqual(texts.map((one) => one.endsWith('...')));
});

test('in latin1, a no-break space is a blank, and begins a comment after two dashes', () => {
  const dialect = { ...usualDialect, characterSet: byteClassesOf('latin1') };
  const statements = read('DO\xa04711 --\xa0 hunter2', { dialect, unknown: [] });
  expect(statements.map((one) => one.texts?.parsed)).toEqual(['DO ?']);
});

test('a statement after a dollar quote whose end is hard to find has its text', () => {
  const sql = "CREATE LIBRARY d.l LANGUAGE JAVASCRIPT AS $a$ $$a$ ' $a$; XA START 0x79; -- '";
  const texts = read(sql).map((one) => one.texts?.parsed);
  expect(texts).toEqual(['CREATE LIBRARY d.l LANGUAGE JAVASCRIPT AS ?', 'XA START ?']);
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

test('no form of a statement has the content of a string, wherever the bytes are cut', async () => {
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
  await fc.assert(
    fc.property(forms, content, fc.nat(), (form, parts, cut) => {
      const bytes = latin1(form.replaceAll('@@', `'${parts.join('')}'`));
      const reader = new CommandReader(usualDialect, { keepsAll: true });
      reader.push(bytes.subarray(0, cut % bytes.length));
      reader.push(bytes.subarray(cut % bytes.length));
      reader.end();
      const whole = new CommandReader(usualDialect, { keepsAll: true });
      whole.push(bytes);
      whole.end();
      expect(reader.statements).toEqual(whole.statements);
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
