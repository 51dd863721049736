import { expect, test } from 'vitest';
import { utf8 } from '../../../base/bytes.ts';
import { DumpReader } from '../../../cli/import/core/dump-reader.ts';
import { settingChange } from '../../../cli/import/core/dump-settings.ts';
import { findingLines } from '../../../cli/import/core/findings.ts';
import { textOfBytes } from '../../../cli/import/core/parsed-sql.ts';
import { ImportPlanner, type ImportStep } from '../../../cli/import/core/planner.ts';

function textOf({ sql }: ImportStep): string {
  return typeof sql === 'string' ? sql : textOfBytes(sql);
}

/** What a parallel load sends (`sql`), what a script runs (`script`), and what the user is told. */
function planned(
  input: string,
  options: {
    readonly only?: readonly string[];
    readonly definers?: readonly string[];
    readonly large?: readonly string[];
  } = {},
) {
  const planner = new ImportPlanner({
    only: options.only ?? [],
    definers: new Set(options.definers),
    large: new Set(options.large),
  });
  const reader = new DumpReader('a.sql');
  const parts = [...reader.push(utf8(input)), ...reader.end()];
  const all = [...parts.flatMap((part) => planner.plan(part)), ...planner.end()];
  const steps = all.filter(({ kind }) => kind !== 'framing');
  return {
    steps,
    sql: steps.map(textOf),
    script: all.map(textOf),
    survey: planner.survey,
    missing: findingLines(planner.findings.all, 'missing'),
    notes: findingLines(planner.findings.all, 'note'),
  };
}

test('a dump of everything brings all schemas but those that each server has for itself', () => {
  const { sql, notes } = planned(`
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
  expect(notes).toEqual([
    'schema mysql: skipped, because every server has its own',
    expect.stringMatching(/^accounts: not imported from a dump/),
  ]);
});

test('what a dump orders for GTIDs, binlogs and replication is left out', () => {
  const { script, missing } = planned(`
    SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN; SET @@SESSION.SQL_LOG_BIN= 0;
    SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'c0ffee00-0000-0000-0000-000000000000:1-5';
    CHANGE MASTER TO MASTER_LOG_FILE='a', MASTER_LOG_POS=4;
    SET @@SESSION.SQL_LOG_BIN = @MYSQLDUMP_TEMP_LOG_BIN;`);
  expect(script).toEqual(['SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN']);
  expect(missing).toEqual([]);
});

test('a table of another engine or server comes with what InnoDB and MySQL have', () => {
  const { sql, notes } = planned(
    `USE shop; CREATE TABLE \`a\` (
  \`grp\` int NOT NULL COMMENT 'ENGINE=MyISAM',
  \`id\` int NOT NULL AUTO_INCREMENT,
  \`u\` uuid DEFAULT uuid(),
  \`at\` timestamp NOT NULL DEFAULT current_timestamp(),
  \`day\` date DEFAULT (curdate() + interval 1 day),
  PRIMARY KEY (\`id\`,\`grp\`)
) ENGINE=Aria DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_uca1400_ai_ci ROW_FORMAT=PAGE PAGE_CHECKSUM=1 COMMENT='ENGINE=Aria';`,
  );
  expect(sql).toEqual([
    `CREATE TABLE \`a\` (
  \`grp\` int NOT NULL COMMENT 'ENGINE=MyISAM',
  \`id\` int NOT NULL AUTO_INCREMENT,
  \`u\` char(36) CHARACTER SET ascii DEFAULT (uuid()),
  \`at\` timestamp NOT NULL DEFAULT current_timestamp(),
  \`day\` date DEFAULT (curdate() + interval 1 day),
  PRIMARY KEY (\`id\`,\`grp\`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci COMMENT='ENGINE=Aria'`,
  ]);
  expect(notes).toHaveLength(3);
});

test.each([
  '(y INT, `Id` INT AUTO_INCREMENT, PRIMARY KEY (y, id)) ENGINE=MyISAM',
  '(y INT, id INT AUTO_INCREMENT, CONSTRAINT u UNIQUE (y, id)) ENGINE=Aria',
])('a table that numbers each group of rows is refused, with its rows: %s', (definition) => {
  const { sql, missing } = planned(
    `USE s; CREATE TABLE t ${definition}; INSERT INTO t VALUES (1, 1);`,
  );
  expect(sql).toEqual([]);
  expect(missing).toEqual([
    expect.stringMatching(/^table s.t: it numbers each group .* add a key/),
  ]);
});

test.each([
  [
    'CREATE TABLE t (a INT) /*!50100 TABLESPACE `x` */ COMMENT "a"',
    'CREATE TABLE t (a INT) /*!50100 */ COMMENT "a"',
  ],
  [
    'CREATE TABLE t (a INT) PARTITION BY HASH (a) (PARTITION p TABLESPACE = innodb_system, PARTITION q)',
    'CREATE TABLE t (a INT) PARTITION BY HASH (a) (PARTITION p, PARTITION q)',
  ],
  [
    'ALTER TABLE t ADD tablespace INT, TABLESPACE x',
    'ALTER TABLE t ADD tablespace INT, TABLESPACE innodb_file_per_table',
  ],
  [
    'ALTER TABLE t ADD PARTITION (PARTITION r TABLESPACE = x)',
    'ALTER TABLE t ADD PARTITION (PARTITION r TABLESPACE = innodb_file_per_table)',
  ],
])('a table leaves its shared tablespace: %s', (given, sent) => {
  const { script, notes } = planned(`USE shop; ${given};`);
  expect(script.at(-1)).toBe(sent);
  expect(notes).toEqual([expect.stringContaining('a file of its own')]);
});

test('rows of what cannot come are left out with it, and each reason is told once', () => {
  const { sql, missing } = planned(`USE shop;
    CREATE TABLE \`s\` (a INT\n) ENGINE=InnoDB SEQUENCE=1; INSERT INTO \`s\` VALUES (1);
    CREATE TABLE \`f\` (a INT\n) ENGINE=FEDERATED CONNECTION='x'; INSERT INTO \`f\` VALUES (1);
    CREATE TABLE \`g\` (a INT\n) ENGINE=MRG_MyISAM UNION=(\`a\`);
    CREATE SEQUENCE \`q\` start with 1;
    CREATE VIEW \`v\` AS select geomfromtext('POINT(1 1)') AS \`g\`;
    CREATE TABLESPACE \`x\` ADD DATAFILE 'x.ibd';`);
  expect(sql).toEqual([]);
  expect(missing).toEqual([
    'table shop.s, sequence shop.q: MySQL has no sequences',
    'table shop.f: the engine FEDERATED stores no rows that could be imported',
    'table shop.g: the engine MRG_MyISAM stores no rows that could be imported',
    'view shop.v: calls GEOMFROMTEXT(), which MySQL does not have',
    'a.sql line 10: no account of a cluster may create tablespaces',
  ]);
});

test('programs keep an owner that the cluster knows, and events come switched off', () => {
  const root = 'DEFINER=`root`@`localhost`';
  const ann = 'DEFINER=`ann`@`%`';
  const trigger = "/*!50003 TRIGGER a BEFORE INSERT ON t FOR EACH ROW SET @a = 'DEFINER=x' */";
  const procedure = `CREATE ${ann} PROCEDURE \`p\`() SELECT 1`;
  const event = (state: string): string =>
    `/*!50106 CREATE*/ /*!50117 ${ann}*/ /*!50106 EVENT \`e\` ON SCHEDULE EVERY 1 DAY ${state} DO SELECT 'ENABLE DO' */`;
  const { sql } = planned(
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
  expect(planned(unnamed)).toMatchObject({
    sql: [],
    missing: ['the input: it selects no schema; give the name of one after the file name'],
  });
  const named = planned(unnamed, { only: ['größe'] });
  expect(named.sql).toHaveLength(2);
  expect(named.survey.schemas.get('größe')).toMatchObject({ isAssumed: true });
  const both = 'USE a; INSERT INTO t VALUES (1); USE b; INSERT INTO t VALUES (2);';
  expect(planned(both, { only: ['b'] }).sql).toEqual(['INSERT INTO t VALUES (2)']);
});

test('each statement has the settings of its place, without modes that MySQL lacks', () => {
  const rows = 'INSERT INTO a.t VALUES (1);';
  const { steps } = planned(`${rows}
    /*!50503 SET NAMES utf8mb4 */;
    /*!40103 SET TIME_ZONE='+00:00' */;
    /*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */; ${rows}
    /*!50003 SET sql_mode = 'STRICT_TRANS_TABLES,NO_AUTO_CREATE_USER' */ ; ${rows}
    /*!40101 SET SQL_MODE=@OLD_SQL_MODE */; ${rows}`);
  const changes = steps.map((one, at, all) =>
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
  const { sql } = planned(dump, { large: ['table s.x', 'table s.y', 'table s.z'] });
  const heads = sql.map((one) => one.replaceAll(/ \([\s\S]*/g, ''));
  expect(heads).toEqual([
    ...['CREATE TABLE `x`', 'INSERT INTO `x` VALUES', 'INSERT INTO `x` VALUES'],
    ...['ALTER TABLE `x` ADD KEY `k`', 'CREATE TABLE `y`', 'INSERT INTO `y` VALUES'],
    ...['INSERT INTO `y` VALUES', 'CREATE TABLE `z`', 'INSERT INTO `z` VALUES'],
    ...['INSERT INTO `z` VALUES', 'ALTER TABLE `z` ADD KEY `k`'],
  ]);
  expect(sql[0]).toMatch(/PRIMARY KEY \(`a`\)\n\) ENGINE=InnoDB$/);
});

test('the keys of a table are not added later if that would round the default of a FLOAT', () => {
  const count = (fallback: string): number =>
    planned(`USE s; CREATE TABLE t (f float DEFAULT '${fallback}', KEY k (f));`, {
      large: ['table s.t'],
    }).sql.length;
  expect([count('0.5'), count('3.1415927')]).toEqual([2, 1]);
});

test('FLOAT values that a dump rounds are named', () => {
  const table = (name: string, type: string): string =>
    `CREATE TABLE \`${name}\` (\n  \`f\` ${type} DEFAULT NULL\n) ENGINE=InnoDB;`;
  const { notes } = planned(
    `-- MySQL dump 10.13\n${table('a', 'float')}${table('b', 'float(9,2)')}${table('c', 'double')}`,
    {
      only: ['s'],
    },
  );
  expect(notes).toEqual([expect.stringMatching(/^table s\.a: .*six digits/)]);
});

test('a question mark is refused where the character set of a dump may have lacked a character', () => {
  const tables = `/*!40101 SET character_set_client = utf8 */;
    CREATE TABLE a (v TEXT) CHARSET=utf8mb4; CREATE TABLE b (v TEXT) CHARSET=latin1;
    CREATE TABLE c (v TEXT) CHARSET=utf8mb4;
    INSERT INTO a VALUES ('?'); INSERT INTO b VALUES ('?'); INSERT INTO c VALUES ('!');`;
  const missingOf = (names: string): readonly string[] =>
    planned(`-- MySQL dump 10.13\nSET NAMES ${names};${tables}\n-- Dump completed\n`, {
      only: ['s'],
    }).missing;
  expect(missingOf('utf8')).toEqual([
    expect.stringMatching(/^table s\.a: the dump is in utf8,.*--accept-question-marks$/),
  ]);
  expect(missingOf('utf8mb4')).toEqual([]);
});

test.each([
  'CREATE TABLE t (id INT NOT NULL AUTO_INCREMENT, a INT, CONSTRAINT pk PRIMARY KEY (id))',
  'create table `t`\n(\n  `id` int AUTO_INCREMENT\n  , engine text -- ENGINE=MyISAM\n  , key(id)\n)',
  'CREATE TABLE t (a INT, password CHAR(9), KEY (password(3))) PARTITION BY HASH (a)',
  'CREATE TABLE t AS SELECT engine myisam FROM u',
  "ALTER TABLE t ADD engine TEXT, ADD CHECK (engine = 'csv')",
  'CREATE PROCEDURE p() INSERT INTO area(a) VALUES (1)',
  'CREATE EVENT e ON SCHEDULE EVERY 1 DAY ENABLE DO DO 1',
  "SET @ann = LAST_INSERT_ID(), @sql_log_bin = 'a,b'",
  'SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ WRITE',
])('a statement that the cluster accepts is sent as it was written: %s', (sql) => {
  expect(planned(`${sql}\n;`, { only: ['s'] })).toMatchObject({ script: [`${sql}\n`], notes: [] });
});

test.each([
  ['create table t(a int)engine myisam row_format fixed', 'create table t(a int)engine InnoDB'],
  [
    'CREATE TABLE t (id INT AUTO_INCREMENT, CONSTRAINT pk PRIMARY KEY (ID)) ENGINE = `MyISAM`',
    'CREATE TABLE t (id INT AUTO_INCREMENT, CONSTRAINT pk PRIMARY KEY (ID)) ENGINE = InnoDB',
  ],
  ['ALTER TABLE t ENGINE=MyISAM', 'ALTER TABLE t ENGINE=InnoDB'],
  [
    'ALTER TABLE t ENGINE=MyISAM, ADD a INT REFERENCES p (a) FIRST, ADD FOREIGN KEY (b) REFERENCES p (b)',
    'ALTER TABLE t ENGINE=InnoDB, ADD a INT FIRST, ADD KEY (b)',
  ],
  [
    'CREATE TABLE t (a INT REFERENCES p (a) ON DELETE CASCADE) ENGINE=MyISAM',
    'CREATE TABLE t (a INT) ENGINE=InnoDB',
  ],
  [
    "CREATE TABLE t (a TEXT NOT NULL DEFAULT 'none', b BLOB DEFAULT x'00', c TEXT DEFAULT NULL)",
    "CREATE TABLE t (a TEXT NOT NULL DEFAULT ('none'), b BLOB DEFAULT (x'00'), c TEXT DEFAULT NULL)",
  ],
  [
    'SET collation_connection = utf8mb4_uca1400_ai_ci',
    'SET collation_connection = utf8mb4_0900_ai_ci',
  ],
  [
    "SET NAMES utf8mb4 COLLATE 'utf8mb4_uca1400_as_cs'",
    'SET NAMES utf8mb4 COLLATE utf8mb4_0900_as_cs',
  ],
  ['SET sql_log_bin = 0, @a = 1, default_storage_engine = MyISAM', 'SET @a = 1'],
  [
    'CREATE DEFINER = root@10.0.0.1 VIEW v AS SELECT a COLLATE utf8mb3_uca1400_ai_ci',
    'CREATE DEFINER = CURRENT_USER VIEW v AS SELECT a COLLATE utf8mb3_unicode_ci',
  ],
])('only what the cluster would refuse is rewritten: %s', (sql, expected) => {
  expect(planned(`${sql};`, { only: ['s'] }).script).toEqual([expected]);
});

const dumpHead = `-- MySQL dump 10.13
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;
DROP TABLE IF EXISTS a; CREATE TABLE a (n INT); DROP TABLE IF EXISTS t; CREATE TABLE t (n INT); LOCK TABLES t WRITE;
`;

test.each([
  ['INSERT INTO t VALUES (1); INSERT INTO t (n) VALUES (2); UNLOCK TABLES;', null],
  ['SET @a = 1;', 4],
  ['INSERT INTO a VALUES (1);', 4],
  ['INSERT INTO t SELECT n FROM a;', 4],
  ['UPDATE t SET n = 1;', 4],
  ['SET foreign_key_checks = 1;\nINSERT INTO t VALUES (1);', 5],
  ['CREATE TRIGGER x BEFORE INSERT ON t FOR EACH ROW DO 1;\nINSERT INTO t VALUES (1);', 5],
  ['-- Dump completed\nINSERT INTO t VALUES (1);', 5],
])('a dump is loaded in parallel only if it was not edited into a script: %j', (more, line) => {
  const { survey } = planned(`${dumpHead}${more}\n-- Dump completed\n`, { only: ['s'] });
  expect(survey.firstScriptStatement).toBe(line && `a.sql line ${line}`);
});

test.each([
  dumpHead,
  `${dumpHead}${dumpHead}-- Dump completed\n`,
  "INSERT INTO t VALUES ('a",
  'DO 1; /* a',
  '/*!40111 SET @OLD_SQL_NOTES=@@SQL_NOTES */; SET @saved_cs_client = @@character_set_client;',
  '-- phpMyAdmin SQL Dump\nSTART TRANSACTION; CREATE TABLE t (n INT);',
])('a file that was cut off is recognised: %j', (text) => {
  expect(planned(text, { only: ['s'] }).missing).toEqual([expect.stringContaining('cut off')]);
});

test('names are read in the character set of their statement', () => {
  const { survey } = planned('CREATE TABLE à.Ärger (n INT); CREATE TABLE `商店`.`a``b` (n INT);');
  expect([...survey.objects]).toEqual(['table à.Ärger', 'table 商店.a`b']);
});
