import { expect, test } from 'vitest';
import { type SchemaChange, schemaChangeOf } from '../../../node/changes/decode/statements.ts';
import { TableChoice } from '../../../node/changes/table-choice.ts';

function changeOf(sql: string, tables = new TableChoice(['shop.t'])): SchemaChange | null {
  const statement = {
    text: Buffer.from(sql).toString('latin1'),
    schema: 'shop',
    sqlMode: 0n,
    clientCollation: 255,
    connectionCollation: 255,
    copiesTemporaryTable: false,
  };
  return schemaChangeOf(statement, tables);
}

test('under lower_case_table_names, DDL names its table as row events do', () => {
  const chosen = new TableChoice(['SHOP.Ärger'], true);
  expect(chosen.has('shop', 'ärger')).toBe(true);
  expect(changeOf('TRUNCATE Shop.`ÄRGER`', chosen)).toMatchObject({
    isTruncate: true,
    target: { schema: 'shop', table: 'ärger' },
  });
  expect(changeOf('TRUNCATE MySQL.time_zone', new TableChoice([], true))).toBeNull();
});

test('without lower_case_table_names, names that differ in case are different tables', () => {
  expect(changeOf('TRUNCATE Orders', new TableChoice(['shop.orders']))).toBeNull();
});

test('DDL in the versioned comments of a dump is recognised', () => {
  const change = changeOf('/*!40000 ALTER TABLE `orders` DISABLE KEYS */', new TableChoice([]));
  expect(change?.target).toEqual({ schema: 'shop', table: 'orders' });
});

test.each([
  'CREATE TABLE other (t INT)',
  'CREATE TABLE other LIKE t',
  'CREATE TABLE other (a INT, FOREIGN KEY (a) REFERENCES t (a))',
  'CREATE TABLE crm.t (a INT)',
  'CREATE TABLE t.other (a INT)',
  'CREATE INDEX t ON other (t)',
  'ALTER TABLE other RENAME COLUMN a TO t, RENAME INDEX t TO u',
  'ALTER TABLE other DROP PARTITION t',
  'CREATE VIEW v AS SELECT * FROM t',
  'CREATE PROCEDURE t() SELECT 1 FROM a JOIN b ON t',
  'CREATE TRIGGER t AFTER INSERT ON other FOR EACH ROW DELETE FROM t',
  'DROP EVENT t',
])('a consumer of t does not get %s', (sql) => {
  expect(changeOf(sql)).toBeNull();
  expect(changeOf(sql, new TableChoice([]))?.ddl).toBe(sql);
});

test.each([
  ['CREATE TABLE IF NOT EXISTS `t` LIKE other', 'none'],
  ['DROP INDEX i ON shop . t', 'none'],
  ['CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW SET @a = 1', 'none'],
  ['ALTER DATABASE CHARACTER SET latin1', 'none'],
  ["ALTER TABLE t RENAME COLUMN a TO b, COMMENT 'drop partition'", 'may-change'],
  ['ALTER TABLE t DROP truncate PARTITION BY KEY ()', 'may-change'],
  ['ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES shop.table (a)', 'may-change'],
  ['ALTER TABLE t REORGANIZE PARTITION p INTO (PARTITION q VALUES LESS THAN (9))', 'may-change'],
  ['ALTER TABLE t ADD PARTITION (PARTITION q VALUES IN (9))', 'may-change'],
  ['ALTER TABLE t REORGANIZE PARTITION p, q INTO (PARTITION r VALUES IN(1))', 'removes'],
  ['TRUNCATE t', 'removes'],
  ['DROP TABLE IF EXISTS t', 'removes'],
  ['DROP SCHEMA shop', 'removes'],
  ['RENAME TABLE t TO old, crm.new TO t', 'removes'],
  ['ALTER TABLE crm.other ADD a INT, RENAME AS t', 'removes'],
  ['ALTER TABLE t RENAME other', 'removes'],
  ['ALTER TABLE t TRUNCATE PARTITION ALL', 'removes'],
  ['ALTER TABLE t DROP PARTITION by$day', 'removes'],
  ['ALTER TABLE other EXCHANGE PARTITION p WITH TABLE t', 'removes'],
])('a consumer of t gets %s, whose effect on rows is: %s', (ddl, effect) => {
  expect(changeOf(ddl)).toMatchObject({ ddl, effect });
});

test.each([
  ['DROP TABLE `ä`,`t`,`crm`.`t` /* generated */', 'DROP TABLE `t`'],
  ['RENAME TABLE a TO b, t TO crm.u, c TO d, e TO t', 'RENAME TABLE t TO crm.u, e TO t'],
  ['RENAME TABLE a TO b /*!80000 , t TO u */', 'RENAME TABLE t TO u'],
])('other tables are left out of %s', (sql, ddl) => {
  expect(changeOf(sql)).toMatchObject({ ddl, target: { schema: 'shop', table: 't' } });
});

test('an account with only SELECT gets no text of views and stored programs', () => {
  const scope = { isGlobal: false, revokedSchemas: [], schemas: ['shop'], tables: [] };
  const statements = [
    'CREATE VIEW v AS SELECT 1',
    'CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW SET @a = 1',
    'CREATE PROCEDURE p() SELECT 1',
    'CREATE TABLE crm.secret LIKE t',
    'DROP TABLE crm.secret, t',
  ];
  const tables = new TableChoice([], false, scope);
  expect(statements.flatMap((sql) => changeOf(sql, tables)?.ddl ?? [])).toEqual(['DROP TABLE t']);
});
