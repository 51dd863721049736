import { expect, test } from 'vitest';
import { wireText } from '../../../cli/import/cluster-connection.ts';
import { DumpReader } from '../../../cli/import/core/dump-reader.ts';
import { ImportPlanner, type PlannerOptions } from '../../../cli/import/core/planner.ts';

/** The statements that are sent for these files. `§` stands for the old default collation. */
function sent(files: readonly string[], options: Partial<PlannerOptions> = {}): readonly string[] {
  const planner = new ImportPlanner({ only: ['d'], definers: new Set(), ...options });
  return files.flatMap((text) => {
    const reader = new DumpReader('dump');
    return [...reader.push(Buffer.from(`DELIMITER ;;\n${text};;`)), ...reader.end()]
      .flatMap((part) => planner.plan(part))
      .map(({ sql }) => wireText(sql).replaceAll(' COLLATE utf8mb4_general_ci', '§'));
  });
}

test.each([
  'CREATE DATABASE d /*!40100 DEFAULT CHARACTER SET utf8mb4§ */',
  "ALTER DATABASE d CHARSET = 'utf8mb4'§",
  'CREATE TABLE t (a TEXT COLLATE utf8mb4_bin) DEFAULT CHARSET=utf8mb4§',
  "CREATE TABLE t (a ENUM('a') CHARSET utf8mb4§, b TEXT COLLATE ascii_bin) COLLATE ascii_bin",
  'CREATE TABLE t (a TEXT CHARSET utf8mb4 NOT NULL COLLATE utf8mb4_bin)',
  'CREATE TABLE t (a CHAR(1) BINARY CHARSET utf8mb4, b TEXT CHARSET utf8mb4 BINARY)',
  'CREATE TABLE text (a INT) COLLATE utf8mb4_bin CHARSET utf8mb4',
  'ALTER TABLE t CHARSET utf8mb4, COLLATE utf8mb4_bin',
  'ALTER TABLE t MODIFY a TEXT COLLATE ascii_bin, CONVERT TO CHARACTER SET utf8mb4§',
  'CREATE VIEW v AS SELECT CONVERT(a USING utf8mb4)§, CAST(a AS CHAR(2) CHARSET utf8mb4)§ FROM t',
  "CREATE VIEW v AS SELECT CONVERT(a USING utf8mb4) COLLATE utf8mb4_bin, 'CHARSET utf8mb4' FROM t",
  'CREATE FUNCTION f(a TEXT CHARSET utf8mb4§) RETURNS TEXT CHARSET utf8mb4§ RETURN a COLLATE utf8mb4_bin',
  'CREATE PROCEDURE p() BEGIN SET CHARACTER SET utf8mb4; CREATE TABLE t (a INT) CHARSET utf8mb4§; END',
])('the default collation of 5.7 is written out only where it applies: %s', (expected) => {
  const sql = expected.replaceAll('§', '');
  expect(sent([sql], { sourceVersion: '5.7.44' })).toEqual([expected]);
  expect(sent([sql], { sourceVersion: '8.0.33' })).toEqual([sql]);
});

test.each([
  '-- Server version\t5.7.20-log',
  '-- Server version: 10.3.39-MariaDB',
  '-- Adminer 4.8.1 MySQL 5.7.44 dump',
  '# Host: 127.0.0.1 (MySQL 5.6.51)',
])('the version in a header applies to its own file: %s', (header) => {
  const sql = 'ALTER DATABASE d CHARSET utf8mb4';
  expect(sent([`${header}\n${sql}`, sql])).toEqual([`${sql}§`, sql]);
});

test('a dump without a version is from an older server if a table lacks its collation', () => {
  const table = 'CREATE TABLE t (a INT) CHARSET=utf8mb4';
  const view = 'CREATE VIEW v AS SELECT CONVERT(1 USING utf8mb4)';
  expect(sent([view, table, view], { isDump: true })).toEqual([view, `${table}§`, `${view}§`]);
});

test.each([
  [
    '5.7.44',
    'CREATE TABLE t (a INT CHECK (a), CHECK (a), KEY (a DESC))',
    'CREATE TABLE t (a INT, KEY (a))',
  ],
  ['5.7.44', 'ALTER TABLE t ADD CONSTRAINT c CHECK (a), ADD b INT', 'ALTER TABLE t ADD b INT'],
  [
    '8.4.2',
    'ALTER TABLE t ADD a INT CHECK (a) REFERENCES p (a) FIRST',
    'ALTER TABLE t ADD a INT CHECK (a) FIRST',
  ],
  ['8.4.2', 'ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES p (a)', null],
  ['9.1.0', 'CREATE TABLE t (a INT REFERENCES p (a))', null],
])('what MySQL %s ignores is removed from %s', (sourceVersion, sql, expected) => {
  expect(sent([sql], { sourceVersion })).toEqual([expected ?? sql]);
});
