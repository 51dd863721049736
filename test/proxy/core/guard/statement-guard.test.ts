import { expect, test } from 'vitest';
import { latin1, utf8 } from '../../../../base/bytes.ts';
import { keyChangeOf } from '../../../../mysql-bridge/formats/sql/key-change.ts';
import { sessionSettings } from '../../../../proxy/core/guard/session-settings.ts';
import { StatementGuard } from '../../../../proxy/core/guard/statement-guard.ts';

type Access = 'read-write' | 'read-only';

function guardOf(access: Access, schema = 'shop'): StatementGuard {
  const guard = new StatementGuard({ access, reservedUsers: ['binraft', 'binraft-replica'] });
  guard.learn({ serverVersion: 90_704 });
  guard.chooseSchema(schema);
  guard.answered(false);
  return guard;
}

function codeOf(sql: string, options: { access?: Access; schema?: string } = {}): string | null {
  const guard = guardOf(options.access ?? 'read-write', options.schema);
  return guard.begin(utf8(sql), { isWhole: true, hasEscapes: true })?.code ?? null;
}

const refused = {
  PROXY_STATEMENT_REFUSED: [
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'h'",
    "CHANGE MASTER TO MASTER_HOST = 'h'",
    'CHANGE REPLICATION FILTER REPLICATE_DO_DB = (a)',
    'STOP REPLICA',
    'start slave sql_thread',
    'RESET REPLICA ALL',
    'RESET BINARY LOGS AND GTIDS',
    'RESET MASTER',
    "PURGE BINARY LOGS TO 'binlog.000002'",
    'SHUTDOWN',
    'RESTART',
    "CLONE LOCAL DATA DIRECTORY = '/tmp/x'",
    'ALTER INSTANCE DISABLE INNODB REDO_LOG',
    // The spelling of a statement does not matter.
    '  \n\tShutdown ;',
    '/* a */ -- b\n SHUTDOWN',
    '/*!80000 SHUTDOWN */',
    '/*!80000 RESET*/ /*!MASTER*/',
    'SELECT 1; SHUTDOWN',
    "INSERT INTO t VALUES ('a;b', ';'); SHUTDOWN",
    "SELECT '\\'; SHUTDOWN; ' ; SHUTDOWN",
    "PREPARE s FROM 'STOP REPLICA'",
    'PREPARE s FROM "STOP REPLICA"',
    "CALL sys.execute_prepared_stmt('STOP REPLICA')",
    "SET @a = 'SELECT 1', @s = 'STOP REPLICA'; PREPARE s FROM @s",
    "SET @s := CONCAT('STOP ', @x, 'REPLICA'); PREPARE s FROM @S",
    "CREATE PROCEDURE p() BEGIN SET @s = 'STOP REPLICA'; PREPARE s FROM @s; END",
    'CREATE PROCEDURE p() BEGIN SELECT 1; STOP REPLICA; END',
    'CREATE PROCEDURE p() STOP REPLICA',
    "CREATE PROCEDURE p(a INT) COMMENT 'x' IF a THEN STOP REPLICA; END IF",
    'CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO STOP REPLICA',
    'CREATE PROCEDURE p() l: BEGIN DECLARE EXIT HANDLER FOR NOT FOUND, 1062 RESTART; END l',
    "CREATE PROCEDURE p() BEGIN DECLARE EXIT HANDLER FOR SQLSTATE VALUE '23000' RESTART; END",
    'CREATE PROCEDURE p(do INT) NOT DETERMINISTIC SQL SECURITY INVOKER WHILE do < 1 DO RESTART; END WHILE',
    'CREATE PROCEDURE p(end INT) IF CASE WHEN end THEN end ELSE 0 END THEN RESTART; END IF',
    'CREATE PROCEDURE p(a INT) CASE a WHEN 1 THEN SELECT 1; WHEN 2 THEN SELECT 2; ELSE RESTART; END CASE',
    'CREATE PROCEDURE p() REPEAT RESTART; UNTIL 1 END REPEAT',
    'CREATE FUNCTION f() RETURNS CHAR(1) CHARACTER SET utf8mb4 BEGIN RESTART; RETURN 1; END',
    'CREATE TRIGGER t BEFORE INSERT ON a FOR EACH ROW FOLLOWS u RESTART',
    'CREATE PROCEDURE p() BEGIN END; RESTART',
    "SET @s = IF(@n, 'SELECT 1', CONCAT('RE', 'START')); PREPARE s FROM @s",
    "SET sql_mode = 'NO_BACKSLASH_ESCAPES'; SELECT 'C:\\'; RESTART",
    'GRANT SELECT ON `shop\\_%`.* TO a',
    "PREPARE s FROM 'GRANT SELECT ON `x\\_dev`.* TO a'",
    '/*!50106 CREATE*/ /*!50117 DEFINER=`a`@`b`*/ /*!50106 EVENT e ON SCHEDULE EVERY 1 DAY DO STOP REPLICA */',
  ],
  PROXY_ACCOUNT_PROTECTED: [
    "DROP USER 'binraft'@'localhost', 'binraft'@'127.0.0.1'",
    'DROP USER IF EXISTS shop, binraft@localhost',
    'DROP ROLE `binraft`@localhost',
    "DROP USER 'mysql.infoschema'@'localhost'",
    "ALTER USER binraft@localhost IDENTIFIED BY 'x'",
    'ALTER USER IF EXISTS binraft@localhost ACCOUNT LOCK',
    'RENAME USER a TO b, binraft@localhost TO c',
    'RENAME USER a TO binraft@localhost',
    "CREATE USER 'binraft-replica'@'%'",
    "SET PASSWORD FOR 'binraft'@'localhost' = 'x'",
    'SET DEFAULT ROLE ALL TO binraft@localhost',
    'REVOKE ALL PRIVILEGES, GRANT OPTION FROM binraft@localhost',
    'GRANT SELECT ON shop.* TO binraft@localhost',
    'GRANT PROXY ON binraft@localhost TO a',
    'GRANT binraft@localhost TO a',
    'CREATE DEFINER = binraft@localhost PROCEDURE p() SELECT 1',
    'CREATE DEFINER=`binraft`@`localhost` VIEW v AS SELECT 1',
  ],
  PROXY_SYSTEM_TABLE: [
    'DROP TABLE mysql.slave_worker_info',
    'DROP TABLE IF EXISTS a, `mysql` . `user`',
    'TRUNCATE mysql.gtid_executed',
    "INSERT INTO mysql.user VALUES ('a')",
    'REPLACE mysql.db SELECT * FROM x',
    "UPDATE mysql.user SET Host = '%'",
    'UPDATE LOW_PRIORITY a JOIN mysql.user SET b = 1',
    "DELETE FROM mysql.user WHERE User = ''",
    'DELETE QUICK FROM mysql.db',
    'UPDATE t JOIN mysql.user AS u ON u.user = t.a SET t.b = 1, u.host = 2',
    'DELETE u FROM t JOIN mysql.user u ON u.user = t.a',
    'DELETE FROM mysql.user USING t JOIN mysql.user',
    'ALTER TABLE mysql.user ENGINE = InnoDB',
    'CREATE TABLE IF NOT EXISTS mysql.x (a INT)',
    'RENAME TABLE mysql.user TO mysql.user2',
    'CREATE INDEX i ON mysql.user (host)',
    'LOCK TABLES a READ, mysql.user WRITE',
    "LOAD DATA LOCAL INFILE 'x' IGNORE INTO TABLE mysql.user",
    'DROP DATABASE mysql',
    'DROP SCHEMA IF EXISTS `mysql`',
    'WITH a AS (SELECT 1) DELETE FROM mysql.user',
    'USE mysql; DROP TABLE user',
    'SELECT 1; USE `mysql`; TRUNCATE db',
    "UPDATE performance_schema.setup_consumers SET ENABLED = 'NO'",
    "UPDATE performance_schema.setup_consumers SET ENABLED = 'NO' WHERE ENABLED = 'YES'",
    'LOCK TABLES performance_schema.threads WRITE',
    'DELETE FROM performance_schema.setup_actors',
    "CALL sys.ps_setup_disable_consumer('statements')",
  ],
  PROXY_SETTING_REFUSED: [
    'SET GLOBAL max_connections = 5',
    "SET PERSIST_ONLY sql_mode = ''",
    'SET GLOBAL wait_timeout = 5, max_connections = 5',
    'SET GLOBAL wait_timeout = 5, SESSION wait_timeout = 5',
    'SET GLOBAL wait_timeout = 5, @a = 1',
    'SET GLOBAL wait_timeout = 5; SELECT 1',
    'SELECT 1; SET GLOBAL wait_timeout = 5',
    "PREPARE s FROM 'SET GLOBAL wait_timeout = 5'",
    'CREATE PROCEDURE p() SET GLOBAL wait_timeout = 5',
    'SET PERSIST_ONLY sync_binlog = 0',
    'SET @@GLOBAL.max_connections = 5',
    'SET @@persist.max_connections := 5',
    'SET @a = 1, GLOBAL max_connections = 5',
    'SET GLOBAL local_infile = 1, max_connections = 5',
    'SET GLOBAL TRANSACTION ISOLATION LEVEL SERIALIZABLE',
    'SET GLOBAL validate_password.length = 4',
    'SET GLOBAL event_scheduler = OFF',
    'SET sql_log_bin = 0',
    'SET @@SESSION.SQL_LOG_BIN= 0',
    'SET SESSION sql_mode = DEFAULT, `sql_log_bin` := @x',
    'SET @@sql_log_bin = (SELECT 0)',
    "SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1-5'",
    "SET gtid_next = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1'",
    'SET default_week_format = 3',
    'SELECT /*+ SET_VAR(div_precision_increment = 20) */ a FROM t',
    'insert /*+ NO_ICP(t) set_var(`DIV_PRECISION_INCREMENT`=20) */ into t values (1)',
    "PREPARE s FROM 'SELECT /*+ SET_VAR(div_precision_increment = 20) */ 1'",
    'CREATE PROCEDURE p() BEGIN SET sql_log_bin = 0; END',
  ],
  PROXY_NOT_REPLICATED: [
    "CREATE TABLE t (a INT, b BLOB AS (AES_ENCRYPT(a, 'k')) STORED)",
    "CREATE INDEX i ON t ((AES_DECRYPT(a, 'k')))",
    'ALTER TABLE t ADD r CHAR(99) DEFAULT (CURRENT_ROLE())',
    "CREATE TABLE t (a INT) PARTITION BY HASH (a) (PARTITION p DATA DIRECTORY '/srv')",
    "CREATE TABLE t (a INT) DATA DIRECTORY = '/srv'",
    "CREATE TABLESPACE s ADD DATAFILE '/srv/s.ibd'",
    "INSTALL PLUGIN x SONAME 'x.so'",
    "UNINSTALL COMPONENT 'file://x'",
    "CREATE SERVER s FOREIGN DATA WRAPPER mysql OPTIONS (HOST 'h')",
    'CREATE RESOURCE GROUP g TYPE = USER',
    "CREATE FUNCTION f RETURNS STRING SONAME 'x.so'",
    'ALTER TABLE t IMPORT TABLESPACE',
    'ALTER TABLE t DISCARD TABLESPACE',
  ],
  PROXY_XA_REFUSED: ["XA START 'x'", "xa begin 'x'", 'XA/**/RECOVER', "/*!XA START 'x' */"],
} as const;

const passing = [
  '',
  ';',
  'SELECT 1',
  "SELECT 'a; SHUTDOWN'",
  '(SELECT 1) UNION (SELECT 2);',
  'SELECT * FROM mysql.user',
  'SHOW REPLICA STATUS',
  'XATTR',
  '-- SHUTDOWN',
  '/* SHUTDOWN',
  '/*!100100 SHUTDOWN */',
  'START TRANSACTION WITH CONSISTENT SNAPSHOT',
  'BEGIN; INSERT INTO t VALUES (1); COMMIT',
  'INSERT INTO user (name) VALUES (1)',
  'INSERT INTO t SELECT User FROM mysql.user',
  'DELETE FROM t WHERE a IN (SELECT User FROM mysql.user)',
  "CREATE USER shop@'%' IDENTIFIED BY 'binraft'",
  "CREATE USER IF NOT EXISTS shop@'%' IDENTIFIED WITH caching_sha2_password BY 'x' DEFAULT ROLE r",
  "ALTER USER USER() IDENTIFIED BY 'new'",
  'GRANT ALL ON *.* TO boss WITH GRANT OPTION',
  'GRANT SELECT ON binraft.* TO shop',
  'GRANT SELECT (binraft) ON shop.t TO shop',
  'REVOKE SELECT ON binraft.t FROM shop',
  "SET PASSWORD = 'x'",
  "SET PASSWORD FOR shop = 'x'",
  'SET NAMES utf8mb4',
  'SET CHARACTER SET utf8mb4',
  "SET SESSION sql_mode = 'ANSI_QUOTES', time_zone = '+00:00'",
  'SET SESSION TRANSACTION READ ONLY',
  'SET TRANSACTION ISOLATION LEVEL READ COMMITTED',
  'SET autocommit=0, @a := (SELECT 1, 2)',
  'SET @global = 1',
  'SET sql_log_bin = 1',
  "SET gtid_next = 'AUTOMATIC'",
  'SET default_week_format = DEFAULT',
  'SET GLOBAL log_bin_trust_function_creators = 1',
  'SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN',
  'SET ROLE ALL',
  'ANALYZE TABLE t',
  'FLUSH PRIVILEGES',
  'FLUSH TABLES WITH READ LOCK',
  'LOCK TABLES mysql.user READ, t WRITE',
  'USE mysql',
  'CREATE DATABASE IF NOT EXISTS mysql',
  'CREATE TABLE t (user INT, server INT, `mysql` INT)',
  'CREATE TABLE user (id INT)',
  'CREATE TEMPORARY TABLE t (a INT)',
  'ALTER TABLE t ADD INDEX (a), ALGORITHM = INPLACE',
  'ALTER DATABASE shop READ ONLY = 1',
  'TRUNCATE TABLE mysql.time_zone',
  'UPDATE mysql.server_cost SET cost_value = 0.2',
  "UPDATE performance_schema.setup_consumers SET ENABLED = 'YES'",
  'TRUNCATE performance_schema.events_statements_summary_by_digest',
  'CREATE PROCEDURE restart() BEGIN DECLARE shutdown INT; SET shutdown = 1; SELECT shutdown; END',
  'CREATE FUNCTION f(a INT) RETURNS INT DETERMINISTIC RETURN a + 1',
  'CREATE TRIGGER t BEFORE INSERT ON a FOR EACH ROW SET NEW.b = 1',
  'CREATE DEFINER=`shop`@`%` VIEW v AS SELECT * FROM binraft',
  "PREPARE s FROM 'SELECT ?'",
  "SET @s = 'STOP REPLICA'; SET @s = 'SELECT 1'; PREPARE s FROM @s",
  "SET @sql = IF(@n > 0, 'ALTER TABLE t ADD a INT', 'SELECT 1'); PREPARE s FROM @sql",
  'CALL shop.p(1)',
  'KILL 5',
  'SELECT 1; ALTER TABLE t ADD id INT AUTO_INCREMENT PRIMARY KEY',
  "PREPARE s FROM 'ALTER TABLE t ADD id SERIAL'",
  'SET sql_generate_invisible_primary_key = ON',
  'SELECT /*+ SET_VAR(div_precision_increment = 4) SET_VAR(sort_buffer_size = 1M) */ 1',
  "SELECT '/*+ SET_VAR(div_precision_increment = 20) */'",
  'GRANT SELECT ON `x\\_dev`.* TO a',
  'GRANT SELECT ON `100\\%`.* TO a',
  'REVOKE SELECT ON `x%`.* FROM a',
  // Keywords in names and data are not statements.
  'CREATE PROCEDURE p() SELECT CASE WHEN id > 0 THEN restart ELSE shutdown END FROM dev',
  "CREATE PROCEDURE p() BEGIN SELECT COUNT(*) restart, 'a' clone, data xa FROM dev; END",
  'CREATE PROCEDURE p() restart: LOOP IF (1) THEN ITERATE restart; END IF; END LOOP restart',
  'CREATE PROCEDURE p(a INT) IF CASE a WHEN 1 THEN restart END THEN SELECT 1; END IF',
  'CREATE FUNCTION f(soname INT, restart INT) RETURNS INT RETURN CASE WHEN soname THEN restart END',
  'CREATE EVENT restart ON SCHEDULE EVERY 1 DAY DO DO shutdown()',
  "SET @s = CONCAT('SELECT ', 'restart', ' FROM dev'); PREPARE s FROM @s",
  "SET @s = IF(@x = 'restart', 'SELECT 1', 'SELECT 2'); PREPARE s FROM @s",
  "SET sql_mode = ''; SELECT 'a\\'; RESTART'",
  'ALTER TABLE t ADD INDEX directory (a), CHANGE data directory TEXT',
  'CREATE INDEX directory ON t (a)',
  'ALTER TABLE t CHANGE import tablespace INT',
  "ALTER TABLE t ADD datafile TEXT COMMENT '/srv'",
  'CREATE VIEW v AS SELECT definer, binraft FROM t',
  'CREATE DEFINER = user@localhost VIEW v AS SELECT a FROM binraft',
  'UPDATE t JOIN mysql.user u ON u.user = t.a SET t.b = u.host',
  'DELETE t FROM t JOIN mysql.user u ON u.user = t.a',
];

test.each(Object.entries(refused).flatMap(([code, all]) => all.map((sql) => [sql, code] as const)))(
  '%s is refused: %s',
  (sql, code) => {
    expect(codeOf(sql)).toBe(code);
  },
);

test.each(passing)('%s passes', (sql) => {
  expect(codeOf(sql)).toBe(null);
});

const maintenance = [
  ['REPAIR TABLE t', 'REPAIR LOCAL TABLE t'],
  ['ANALYZE TABLE t UPDATE HISTOGRAM ON a', 'ANALYZE NO_WRITE_TO_BINLOG TABLE t'],
  ['OPTIMIZE TABLE t', 'OPTIMIZE LOCAL TABLE t'],
  ['ALTER TABLE t ANALYZE PARTITION ALL', 'ALTER TABLE t ANALYZE PARTITION LOCAL ALL'],
  ['ALTER TABLE t LOCK = NONE, REPAIR PARTITION p', 'ALTER TABLE t DROP repair'],
  ['FLUSH TABLES', 'FLUSH TABLES WITH READ LOCK'],
  ['FLUSH STATUS', 'FLUSH LOCAL STATUS'],
  ['FLUSH ENGINE LOGS', 'FLUSH BINARY LOGS'],
  ['FLUSH LOGS, STATUS', 'FLUSH LOGS'],
] as const;

test.each(maintenance)('on a read-only port %s is refused, and %s passes', (writing, other) => {
  expect(codeOf(writing, { access: 'read-only' })).toBe('PROXY_READ_ONLY');
  expect(codeOf(other, { access: 'read-only' })).toBe(null);
  expect(codeOf(writing)).toBe(null);
});

test('LOCK INSTANCE is refused on the read-only port alone', () => {
  expect(codeOf('LOCK INSTANCE FOR BACKUP')).toBe(null);
  expect(codeOf('LOCK INSTANCE FOR BACKUP', { access: 'read-only' })).toBe(
    'PROXY_STATEMENT_REFUSED',
  );
});

test('unqualified names belong to the selected schema, if the server accepted the selection', () => {
  expect(codeOf('DROP TABLE user', { schema: 'mysql' })).toBe('PROXY_SYSTEM_TABLE');
  expect(codeOf('DROP TABLE IF EXISTS user', { schema: 'mysql' })).toBe('PROXY_SYSTEM_TABLE');
  expect(codeOf('DROP TABLE IF EXISTS app.t', { schema: 'mysql' })).toBeNull();
  const guard = guardOf('read-write');
  const codeIn = (sql: string): string | undefined =>
    guard.begin(utf8(sql), { isWhole: true, hasEscapes: true })?.code;

  codeIn('USE mysql');
  guard.answered(true);
  expect(codeIn('DROP TABLE user')).toBe(undefined);
  guard.answered(false);
  codeIn('USE mysql');
  guard.answered(false);
  expect(codeIn('DROP TABLE user')).toBe('PROXY_SYSTEM_TABLE');
  expect(codeIn('USE shop; SHUTDOWN')).toBe('PROXY_STATEMENT_REFUSED');
  expect(codeIn('DROP TABLE user')).toBe('PROXY_SYSTEM_TABLE');
});

test('a long statement is checked by its beginning, and so is each later statement of the command', () => {
  const insert = utf8(`INSERT INTO t VALUES ('${'x;'.repeat(20_000)}'); DROP TABLE mysql.user`);
  const guard = guardOf('read-write');
  const goOn = (from: number, to: number): string | undefined =>
    guard.goOn(insert.subarray(from, to), { isLast: to >= insert.length })?.code;

  expect(guard.begin(insert.subarray(0, 1000), { isWhole: false, hasEscapes: true })).toBe(null);
  expect(goOn(1000, 30_000)).toBe(undefined);
  expect(goOn(30_000, insert.length)).toBe('PROXY_SYSTEM_TABLE');

  const user = utf8(`INSERT INTO mysql.user VALUES ('${'x'.repeat(20_000)}')`);
  const early = guard.begin(user.subarray(0, 1000), { isWhole: false, hasEscapes: true });
  expect(early?.code).toBe('PROXY_SYSTEM_TABLE');
});

test('while a file of mysqldump is loaded, system tables are left out, and only then', () => {
  const guard = guardOf('read-write');
  const isLeftOut = (sql: string): boolean | null => {
    const refusal = guard.begin(utf8(sql), { isWhole: true, hasEscapes: true });
    const isOut = refusal === null ? null : guard.mayLeaveOut(refusal);
    guard.answered(false);
    return isOut;
  };

  expect(isLeftOut('DROP TABLE mysql.user')).toBe(false);
  isLeftOut('/*!40103 SET @OLD_TIME_ZONE=@@TIME_ZONE */;');
  expect(isLeftOut('/*!50606 SET GLOBAL INNODB_STATS_AUTO_RECALC=OFF */;')).toBe(true);
  isLeftOut('/*!40014 SET @OLD_UNIQUE_CHECKS=@@UNIQUE_CHECKS, UNIQUE_CHECKS=0 */;');
  isLeftOut('USE `mysql`;');
  expect(isLeftOut('DROP TABLE IF EXISTS `user`;')).toBe(true);
  expect(isLeftOut('LOCK TABLES `user` WRITE;')).toBe(true);
  expect(isLeftOut("CREATE USER 'binraft'@'localhost'")).toBe(true);
  expect(isLeftOut('CREATE DATABASE /*!32312 IF NOT EXISTS*/ `shop`;')).toBe(null);
  expect(isLeftOut('CREATE DATABASE /*!32312 IF NOT EXISTS*/ `mysql`;')).toBe(true);
  expect(isLeftOut("CREATE USER IF NOT EXISTS 'shop'@'%'")).toBe(null);
  expect(isLeftOut('SHUTDOWN')).toBe(false);
  expect(isLeftOut('SET @@SESSION.SQL_LOG_BIN= 0;')).toBe(false);
  isLeftOut('USE `sys`;');
  const trigger = 'TRIGGER t BEFORE INSERT ON sys_config FOR EACH ROW BEGIN SET @a = 1; END';
  expect(isLeftOut(`/*!50003 CREATE*/ /*!50017 DEFINER=a*/ /*!50003 ${trigger} */;`)).toBe(true);
  isLeftOut('USE `shop`;');
  expect(isLeftOut('CREATE PROCEDURE p() BEGIN SELECT 1; DELETE FROM mysql.user; END')).toBe(false);
  expect(isLeftOut('CREATE TABLE `user` (a INT)')).toBe(null);
  isLeftOut('USE `mysql`;');
  expect(isLeftOut('DROP TABLE `user`')).toBe(true);
  isLeftOut('/*!40111 SET SQL_NOTES=@OLD_SQL_NOTES */;');
  expect(isLeftOut('DROP TABLE `user`')).toBe(false);
  isLeftOut('SET @OLD_SQL_NOTES = @@SQL_NOTES');
  guard.restart(0);
  expect(isLeftOut('DROP TABLE `user`')).toBe(false);
});

test('each restricted setting is listed once, with its harmless values and an error text', () => {
  const names = sessionSettings.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  for (const { name, standard, reason, instead } of sessionSettings) {
    expect(name).toMatch(/^[a-z_0-9]+$/);
    expect(`${reason}${instead}`).not.toMatch(/[.;]$/);
    expect(codeOf(`SET ${name} = '${standard}'`)).toBe(null);
    expect(codeOf(`SET SESSION ${name} = 'something else'`)).toBe('PROXY_SETTING_REFUSED');
  }
});

const whole = { isWhole: true, hasEscapes: true };

/** In each of these character sets, the two bytes are one character that ends like a backslash. */
test.each([
  ['sjis', 13, '\x95\\'],
  ['cp932', 95, '\x83\\'],
  ['gbk', 28, '\xd5\\'],
  ['gb18030', 248, '\xd5\\'],
  ['big5', 1, '\xb3\\'],
])('text in %s is read by characters, however it is cut', (name, collation, character) => {
  const innocent = `INSERT INTO s VALUES ('${character}', 'step 1; restart the printer')`;
  const harmful = `SELECT '${character}', \`${character.charAt(0)}\`\`; RESTART`;
  const escapedByte = `SELECT '\\${character.charAt(0)}\\'; RESTART'`;
  const guard = guardOf('read-write');
  expect(guard.begin(latin1(innocent), whole)?.code).toBe('PROXY_STATEMENT_REFUSED');
  expect(guard.begin(latin1(`SET NAMES ${name}; ${innocent}`), whole)).toBe(null);

  guard.restart(collation);
  for (const [sql, isRefused] of [
    [innocent, false],
    [harmful, true],
    [escapedByte, false],
  ] as const) {
    const bytes = latin1(sql);
    for (let at = 7; at < bytes.length - 8; at += 1) {
      const first = guard.begin(bytes.subarray(0, at), { isWhole: false, hasEscapes: true });
      const refusal = first ?? guard.goOn(bytes.subarray(at), { isLast: true });
      expect(refusal !== null, `${sql}, cut at ${at}`).toBe(isRefused);
    }
  }
});

test('a versioned comment counts only if the server is that new', () => {
  const guard = guardOf('read-write');
  guard.learn({ serverVersion: 80_411 });
  expect(guard.begin(utf8('/*!80411 RESTART */'), whole)?.code).toBe('PROXY_STATEMENT_REFUSED');
  expect(guard.begin(utf8('/*!80412 RESTART */'), whole)).toBe(null);
});

test('a session may set a restricted variable only to the value of mysql.options', () => {
  const serverSettings = { div_precision_increment: '8' };
  const guard = new StatementGuard({ access: 'read-write', reservedUsers: [], serverSettings });
  expect(guard.begin(utf8('SET div_precision_increment = 8'), whole)).toBe(null);
  expect(guard.begin(utf8('SET div_precision_increment = 4'), whole)).not.toBe(null);
});

test.each([
  ['ALTER TABLE t ADD id SERIAL', { numbersRows: true, numberedAt: null }],
  ['ALTER TABLE a.t ADD (a INT, id INT AUTO_INCREMENT KEY)', { numbersRows: true, nameAt: [2, 4] }],
  ['ALTER TABLE t CHANGE COLUMN Id serial SERIAL', { numbersRows: true, numberedAt: 5 }],
  ['ALTER TABLE t ADD PRIMARY KEY (a)', { numbersRows: false, namesOldKey: false }],
  ['ALTER TABLE t DROP my_row_id, ADD PRIMARY KEY (a)', { namesOldKey: true }],
  ['ALTER TABLE t ADD a INT, AUTO_INCREMENT 5', null],
  ['ALTER TABLE t ADD serial INT, ADD INDEX serial (serial)', null],
  ["ALTER TABLE t COMMENT 'primary key'", null],
  ['USE other; ALTER TABLE t ADD id SERIAL', { numbersRows: true }],
])('the key change of %s', (sql, change) => {
  const guard = guardOf('read-write');
  guard.begin(utf8(sql), whole);
  const found = guard.parts?.statements.flatMap(({ statement }) => keyChangeOf(statement) ?? []);
  expect(found).toMatchObject(change === null ? [] : [change]);
});

test.each([
  ['SET GLOBAL wait_timeout = 5;', ['wait_timeout', '5']],
  ['set @@persist.LONG_QUERY_TIME := 0.5', ['long_query_time', '0.5']],
  [
    "SET GLOBAL time_zone='UTC', wait_timeout=(1+2)",
    ['time_zone', "'UTC'", 'wait_timeout', '(1+2)'],
  ],
])('%s changes cluster-wide settings, on the read-write port alone', (sql, expected) => {
  const guard = guardOf('read-write');

  expect(guard.begin(utf8(sql), { isWhole: true, hasEscapes: true })).toBeNull();

  const found = guard.settings.flatMap(({ name, start, end }) => [name, sql.slice(start, end)]);
  expect(found).toEqual(expected);
  expect(codeOf(sql, { access: 'read-only' })).toBe('PROXY_SETTING_REFUSED');
});
