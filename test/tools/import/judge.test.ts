import { expect, test } from 'vitest';
import { fromUtf8, utf8 } from '../../../base/bytes.ts';
import { DumpReader } from '../../../tools/import/core/dump-reader.ts';
import { settingChange } from '../../../tools/import/core/dump-settings.ts';
import { findingLines } from '../../../tools/import/core/findings.ts';
import { DumpJudge, type ImportStep } from '../../../tools/import/core/judge.ts';

/** What the cluster gets of a dump, and what people are told. */
function judged(
  dump: string,
  options: {
    readonly only?: readonly string[];
    readonly definers?: readonly string[];
    readonly large?: readonly string[];
  } = {},
): {
  readonly sql: readonly string[];
  readonly missing: readonly string[];
  readonly notes: readonly string[];
  readonly judge: DumpJudge;
} {
  const judge = new DumpJudge({
    only: options.only ?? [],
    definers: new Set(options.definers),
    large: new Set(options.large),
  });
  const reader = new DumpReader();
  const sql = [...reader.push(utf8(dump)), ...reader.end()].flatMap((part) => {
    const steps = part.kind === 'statement' ? judge.judge(part.bytes) : [];
    return steps.map((step) => (typeof step.sql === 'string' ? step.sql : fromUtf8(step.sql)));
  });
  sql.push(...judge.end().map((step) => String(step.sql)));
  return {
    sql,
    judge,
    missing: findingLines(judge.findings, 'missing'),
    notes: findingLines(judge.findings, 'note'),
  };
}

test('a dump of everything brings all schemas but those that each server has for itself', () => {
  const { sql, notes } = judged(`
    CREATE DATABASE /*!32312 IF NOT EXISTS*/ \`mysql\`; USE \`mysql\`;
    DROP TABLE IF EXISTS \`user\`; CREATE TABLE \`user\` (a INT);
    LOCK TABLES \`user\` WRITE; INSERT INTO \`user\` VALUES ('root'); UNLOCK TABLES;
    CREATE DATABASE \`shop\`; USE \`shop\`;
    DROP TABLE IF EXISTS \`t\`; CREATE TABLE \`t\` (a INT);
    LOCK TABLES \`t\` WRITE; /*!40000 ALTER TABLE \`t\` DISABLE KEYS */; INSERT INTO \`t\` VALUES (1);`);
  expect(sql).toEqual([
    'CREATE DATABASE `shop`',
    'CREATE TABLE `t` (a INT)',
    'INSERT INTO `t` VALUES (1)',
  ]);
  expect(notes).toEqual([expect.stringMatching(/^stay behind, .*: accounts$/)]);
});

test('what a dump orders for GTIDs, binlogs and replication is left out', () => {
  const { sql, missing } = judged(`
    SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN; SET @@SESSION.SQL_LOG_BIN= 0;
    SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'c0ffee00-0000-0000-0000-000000000000:1-5';
    CHANGE MASTER TO MASTER_LOG_FILE='a', MASTER_LOG_POS=4;
    SET @@SESSION.SQL_LOG_BIN = @MYSQLDUMP_TEMP_LOG_BIN;`);
  expect({ sql, missing }).toEqual({ sql: [], missing: [] });
});

test('a table of another engine or server comes with what InnoDB and MySQL have', () => {
  const { sql, notes } = judged(
    `USE shop; CREATE TABLE \`a\` (
  \`grp\` int NOT NULL COMMENT 'ENGINE=MyISAM',
  \`id\` int NOT NULL AUTO_INCREMENT,
  \`u\` uuid DEFAULT uuid(),
  \`at\` timestamp NOT NULL DEFAULT current_timestamp(),
  \`day\` date DEFAULT (curdate() + interval 1 day),
  PRIMARY KEY (\`grp\`,\`id\`)
) ENGINE=Aria DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_uca1400_ai_ci ROW_FORMAT=PAGE PAGE_CHECKSUM=1 COMMENT='ENGINE=Aria';`,
  );
  expect(sql).toEqual([
    `CREATE TABLE \`a\` (
  \`grp\` int NOT NULL COMMENT 'ENGINE=MyISAM',
  \`id\` int NOT NULL AUTO_INCREMENT,
  \`u\` char(36) CHARACTER SET ascii DEFAULT (uuid()),
  \`at\` timestamp NOT NULL DEFAULT current_timestamp(),
  \`day\` date DEFAULT (curdate() + interval 1 day),
  PRIMARY KEY (\`grp\`,\`id\`),
  KEY (\`id\`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci COMMENT='ENGINE=Aria'`,
  ]);
  expect(notes).toHaveLength(4);
});

test('rows of what cannot come are left out with it, and each reason is told once', () => {
  const { sql, missing } = judged(`USE shop;
    CREATE TABLE \`s\` (a INT\n) ENGINE=InnoDB SEQUENCE=1; INSERT INTO \`s\` VALUES (1);
    CREATE TABLE \`f\` (a INT\n) ENGINE=FEDERATED CONNECTION='x'; INSERT INTO \`f\` VALUES (1);
    CREATE TABLE \`g\` (a INT\n) ENGINE=MRG_MyISAM UNION=(\`a\`);
    CREATE SEQUENCE \`q\` start with 1;
    CREATE VIEW \`v\` AS select geomfromtext('POINT(1 1)') AS \`g\`;
    CREATE TABLESPACE \`x\` ADD DATAFILE 'x.ibd';`);
  expect(sql).toEqual([]);
  expect(missing).toEqual([
    'MySQL has no sequences: table shop.s, sequence shop.q',
    'tables of FEDERATED hold no rows here: table shop.f',
    'tables of MRG_MyISAM hold no rows here: table shop.g',
    'it calls GEOMFROMTEXT(), which MySQL lacks: view shop.v',
    'statements of this kind are no part of an import: CREATE TABLESPACE `x`',
  ]);
});

test('programs keep an owner that the cluster knows, and events come switched off', () => {
  const root = 'DEFINER=`root`@`localhost`';
  const ann = 'DEFINER=`ann`@`%`';
  const trigger = "/*!50003 TRIGGER a BEFORE INSERT ON t FOR EACH ROW SET @a = 'DEFINER=x' */";
  const procedure = `CREATE ${ann} PROCEDURE \`p\`() SELECT 1`;
  const event = (state: string): string =>
    `/*!50106 CREATE*/ /*!50117 ${ann}*/ /*!50106 EVENT \`e\` ON SCHEDULE EVERY 1 DAY ${state} DO SELECT 'ENABLE DO' */`;
  const { sql } = judged(
    `USE shop; DELIMITER ;;
${[`/*!50003 CREATE*/ /*!50017 ${root}*/ ${trigger}`, procedure, event('ENABLE')].join(';;\n')}`,
    { definers: ['ann@%'] },
  );
  expect(sql).toEqual([
    `/*!50003 CREATE*/ /*!50017 DEFINER=CURRENT_USER*/ ${trigger}`,
    procedure,
    event('DISABLE'),
  ]);
});

test('a dump without the name of its schema needs one, and named schemas come alone', () => {
  const unnamed = 'CREATE TABLE `t` (a INT); INSERT INTO `t` VALUES (1);';
  expect(judged(unnamed)).toMatchObject({
    sql: [],
    missing: ['the dump does not name its schema: write the name behind the file: everything'],
  });
  const named = judged(unnamed, { only: ['größe'] });
  expect(named.sql).toHaveLength(2);
  expect(named.judge.unmadeSchemas).toEqual(['größe']);
  const both = 'USE a; INSERT INTO t VALUES (1); USE b; INSERT INTO t VALUES (2);';
  expect(judged(both, { only: ['b'] }).sql).toEqual(['INSERT INTO t VALUES (2)']);
});

test('each statement has the settings of its place, without modes that MySQL lacks', () => {
  const judge = new DumpJudge({ only: [], definers: new Set() });
  const step = (sql: string): ImportStep | undefined => judge.judge(utf8(sql)).at(-1);
  const rows = 'INSERT INTO a.t VALUES (1)';
  const first = step(rows);
  step('/*!50503 SET NAMES utf8mb4 */');
  step("/*!40103 SET TIME_ZONE='+00:00' */");
  step("/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */");
  const second = step(rows);
  step("/*!50003 SET sql_mode = 'STRICT_TRANS_TABLES,NO_AUTO_CREATE_USER' */ ");
  const third = step(rows);
  step('/*!40101 SET SQL_MODE=@OLD_SQL_MODE */');
  const fourth = step(rows);
  const changes = [first, second, third, fourth].map((one, at, all) =>
    settingChange(all[at - 1]?.settings ?? new Map(), one?.settings ?? new Map()),
  );
  expect(changes).toEqual([
    null,
    "SET character_set_client = utf8mb4, character_set_results = utf8mb4, character_set_connection = utf8mb4, time_zone = '+00:00', sql_mode = 'NO_AUTO_VALUE_ON_ZERO'",
    "SET sql_mode = 'STRICT_TRANS_TABLES'",
    'SET sql_mode = DEFAULT',
  ]);
});

test('a large table gets its keys behind its rows, but for those that something needs', () => {
  const table = (name: string, more = ''): string => `CREATE TABLE \`${name}\` (
  \`id\` int NOT NULL AUTO_INCREMENT,
  \`a\` int DEFAULT NULL,
  UNIQUE KEY \`u\` (\`a\`),
  KEY \`id\` (\`id\`),
  PRIMARY KEY (\`a\`),
  KEY \`k\` (\`a\`)${more}
) ENGINE=InnoDB;
INSERT INTO \`${name}\` VALUES (1,1);INSERT INTO \`${name}\` VALUES (2,2);`;
  const foreign = ',\n  CONSTRAINT `f` FOREIGN KEY (`a`) REFERENCES `x` (`a`)';
  const dump = `USE s;${table('x')}${table('y', foreign)}${table('z')}`;
  const { sql } = judged(dump, { large: ['table s.x', 'table s.y', 'table s.z'] });
  const heads = sql.map((one) => one.replaceAll(/ \([\s\S]*/g, ''));
  expect(heads).toEqual([
    ...['CREATE TABLE `x`', 'INSERT INTO `x` VALUES', 'INSERT INTO `x` VALUES'],
    ...['ALTER TABLE `x` ADD KEY `k`', 'CREATE TABLE `y`', 'INSERT INTO `y` VALUES'],
    ...['INSERT INTO `y` VALUES', 'CREATE TABLE `z`', 'INSERT INTO `z` VALUES'],
    ...['INSERT INTO `z` VALUES', 'ALTER TABLE `z` ADD KEY `k`'],
  ]);
  expect(sql[0]).toMatch(/PRIMARY KEY \(`a`\)\n\) ENGINE=InnoDB$/);
});

test('FLOAT values that a dump rounds are named', () => {
  const table = (name: string, type: string): string =>
    `CREATE TABLE \`${name}\` (\n  \`f\` ${type} DEFAULT NULL\n) ENGINE=InnoDB;`;
  const { notes } = judged(table('a', 'float') + table('b', 'float(9,2)') + table('c', 'double'), {
    only: ['s'],
  });
  expect(notes).toEqual([expect.stringMatching(/six digits.*: table s\.a$/)]);
});
