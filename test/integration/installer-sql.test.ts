import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { TestMySql } from '../support/mysql-server.ts';
import { scalarOf, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// The engines and settings that installers and dumps ask for, sent through a proxy by an account
// that has no privilege over the server.

let mysql: TestMySql;
let proxy: TestProxy;
let session: Connection;

beforeAll(async () => {
  mysql = await startAppServer(1);
  const root = await mysql.connect();
  await root.query('GRANT ALL ON app.* TO other; SET GLOBAL innodb_strict_mode = ON');
  await root.query('GRANT CREATE USER ON *.* TO other, app WITH GRANT OPTION');
  proxy = await startProxy({ workers: 1 });
  serve(proxy, mysql);
}, 240_000);
beforeEach(async () => {
  session = await proxy.connect({ user: 'other', password: 'second' });
  await session.query('DROP DATABASE app; CREATE DATABASE app; USE app');
});
afterAll(async () => {
  await proxy?.[Symbol.asyncDispose]();
  await mysql?.[Symbol.asyncDispose]();
});

async function rowsOf(sql: string): Promise<RowDataPacket[]> {
  const [rows] = await session.query<RowDataPacket[]>(sql);
  return rows;
}

async function definition(): Promise<string> {
  return String((await rowsOf('SHOW CREATE TABLE t'))[0]?.['Create Table']);
}

const wide = Array.from(
  { length: 900 },
  (_, at) => `c${at} INT NOT NULL DEFAULT 0 COMMENT '${'x'.repeat(99)}'`,
).join();

test.for([
  ['(a TEXT, FULLTEXT (a)) ENGINE = MyISAM', '(a TEXT, FULLTEXT (a))'],
  ["(a INT)engine'memory'COMMENT 'ENGINE=CSV'", "(a INT) COMMENT 'ENGINE=CSV'"],
  ['(a INT) /*!50100 ENGINE `Archive` */', '(a INT)'],
  ['(a INT) ROW_FORMAT=FIXED, ENGINE=MyISAM, KEY_BLOCK_SIZE 1024', '(a INT)'],
  ['(a INT) ENGINE=MyISAM PACK_KEYS=1 DELAY_KEY_WRITE=1', '(a INT) PACK_KEYS=1 DELAY_KEY_WRITE=1'],
  ['(a INT, KEY (a) USING HASH) ENGINE=HEAP', '(a INT, KEY (a))'],
  ['ENGINE=CSV SELECT engine myisam FROM (SELECT 1 engine) d', '(myisam INT NOT NULL DEFAULT 0)'],
  [
    '(g INT, `Ïd` INT AUTO_INCREMENT, PRIMARY KEY (g, Ïd), KEY (ïD)) ENGINE=MyISAM',
    '(g INT, Ïd INT AUTO_INCREMENT, PRIMARY KEY (g, Ïd), KEY (Ïd))',
  ],
  [
    '(g INT, id SERIAL, PRIMARY KEY (g, id)) ENGINE=MyISAM',
    '(g INT, id SERIAL, PRIMARY KEY (g, id))',
  ],
  [
    `(a INT REFERENCES x (a), b INT, FOREIGN KEY (a) REFERENCES x (a) ON DELETE CASCADE,
      CONSTRAINT f FOREIGN KEY i (b) REFERENCES x (b)) ENGINE=MyISAM`,
    '(a INT, b INT, KEY (a), KEY f (b))',
  ],
  [
    '(a INT) ENGINE=MyISAM PARTITION BY LIST (a) (PARTITION p VALUES IN (1) ENGINE = MyISAM)',
    '(a INT) PARTITION BY LIST (a) (PARTITION p VALUES IN (1))',
  ],
  [`(${wide}) ENGINE=MyISAM`, `(${wide})`],
])('table %# of another engine becomes an InnoDB table, with a warning', async ([given, same]) => {
  await session.query(`CREATE TABLE t ${same}`);
  const expected = await definition();
  const sql = `CREATE TABLE t ${given}`;
  for (const isPrepared of [false, true]) {
    await session.query('DROP TABLE t');
    const [result] = await (isPrepared ? session.execute(sql) : session.query(sql));
    expect(result).toMatchObject({ warningStatus: 1 });
    expect(await rowsOf('SHOW WARNINGS')).toMatchObject([{ Code: 1266 }]);
    expect(await definition()).toBe(expected);
  }
});

test.for([
  'CREATE TABLE t (a INT); ALTER TABLE t ADD b INT, ENGINE MyISAM ROW_FORMAT=FIXED',
  'SET @a = 1, @@session.default_storage_engine := MYISAM; CREATE TABLE t (a INT)',
  'CREATE PROCEDURE p() BEGIN CREATE TABLE t (a INT) ENGINE=MyISAM; END; CALL p()',
  String.raw`PREPARE s FROM 'CREATE TABLE t (a INT COMMENT ''\\\\'')\nENGINE=\'MyISAM\''; EXECUTE s`,
  `CREATE TABLE u (a INT); DO '${'x'.repeat(500_000)}'; CREATE TABLE t (a INT) ENGINE=MyISAM`,
])('command %# gives an InnoDB table', async (sql) => {
  await session.query(sql);
  expect(await definition()).toContain('ENGINE=InnoDB');
});

const grouped = '(y INT, id INT AUTO_INCREMENT, PRIMARY KEY (y, id))';

test.for([
  `CREATE TABLE t ${grouped} ENGINE=MyISAM`,
  `CREATE TEMPORARY TABLE t ${grouped} ENGINE=MyISAM`,
  'CREATE TABLE t (y INT, `Ïd` INT AUTO_INCREMENT, CONSTRAINT u UNIQUE (y, ïD)) ENGINE `myisam`',
  `SET sql_mode = 'ANSI'; CREATE TABLE t (y INT, "ID" INT AUTO_INCREMENT, KEY (y, id)) ENGINE=MyISAM`,
  `PREPARE s FROM 'CREATE TABLE t ${grouped} ENGINE=MyISAM'`,
  `SET sql_mode = '', @s = 'CREATE TABLE t ${grouped} ENGINE=MyISAM'; PREPARE s FROM @s`,
  `SET sql_mode = '', @e = 'MyISAM'; SET @s = CONCAT('CREATE TABLE t ${grouped} ENGINE=', @e);
   PREPARE s FROM @s; EXECUTE s`,
  `CREATE PROCEDURE p() BEGIN DO 0; CREATE TABLE t ${grouped} ENGINE=MyISAM; END`,
  `DO '${'x'.repeat(500_000)}'; CREATE TABLE t ${grouped} ENGINE=MyISAM`,
  'ALTER TABLE t ADD id INT AUTO_INCREMENT, ADD PRIMARY KEY (y, id), ENGINE=MyISAM',
  'ALTER TABLE t ENGINE=MyISAM, ADD COLUMN (id INT AUTO_INCREMENT, KEY (y, id))',
])('command %# would number each group of rows, and is refused with the remedy', async (sql) => {
  await expect(session.query(sql)).rejects.toThrow(
    /^PROXY_STATEMENT_REFUSED: an AUTO_INCREMENT column .* add a key that begins with the column/,
  );
});

test.for([
  `SET default_storage_engine = MyISAM; CREATE TABLE t ${grouped}`,
  `SET sql_mode = '', @e = 'MyISAM'; SET @s = CONCAT('CREATE TABLE t ${grouped} ENGINE=', @e);
   CREATE PROCEDURE p() BEGIN PREPARE s FROM @s; EXECUTE s; END; CALL p()`,
  `CREATE TABLE t (y INT, id INT, PRIMARY KEY (y, id)) ENGINE=MyISAM;
   ALTER TABLE t MODIFY id INT AUTO_INCREMENT, ENGINE=MyISAM`,
])('where the proxy cannot see such a key, InnoDB refuses it: %#', async (sql) => {
  await expect(session.query(sql)).rejects.toMatchObject({ errno: 1075 });
});

test('a foreign key that is added together with another engine deletes no rows', async () => {
  await session.query(`CREATE TABLE p (id INT PRIMARY KEY); CREATE TABLE t (a INT, b INT);
    INSERT INTO p VALUES (1); INSERT INTO t VALUES (1, 1)`);
  const cascade = 'REFERENCES p (id) ON DELETE CASCADE';
  await session.query(`ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (a) ${cascade}, ENGINE=MyISAM,
    ADD c INT DEFAULT 1 ${cascade}, ADD FOREIGN KEY (b) ${cascade}; DELETE FROM p`);
  expect(await rowsOf('SELECT * FROM t')).toEqual([{ a: 1, b: 1, c: 1 }]);
  expect(await definition()).toMatch(/KEY `f` \(`a`\),\s+KEY `b` \(`b`\)\s+\)/);
});

test('a conversion keeps the count of rows, errors, and columns that are named engine', async () => {
  await session.query("SET sql_mode = 'ANSI,NO_ENGINE_SUBSTITUTION'");
  const create = "t ENGINE=MyISAM COMMENT 'c' SELECT 1 engine UNION SELECT 2";
  expect(await rowsOf(`CREATE TABLE ${create}`)).toMatchObject({ affectedRows: 2 });
  await expect(session.query(`CREATE TABLE ${create}`)).rejects.toMatchObject({ errno: 1050 });
  await session.query('CREATE TABLE IF NOT EXISTS t (a INT) ENGINE=MyISAM');
  expect(await rowsOf('SHOW WARNINGS')).toMatchObject([{ Code: 1050 }]);
  await session.query('ALTER TABLE t CHANGE engine memory INT');
  expect(await definition()).toContain('"memory" int');
});

test.for([
  ['SET GLOBAL log_bin_trust_function_creators = 1; DO 1'],
  ['SET GLOBAL local_infile = ON'],
  ['SET GLOBAL max_allowed_packet = 1024 * 1024 * 1024, binlog_format = ROW'],
  ["SET @@global.default_storage_engine = 'innodb'"],
  ['SET @old = @@div_precision_increment; SET div_precision_increment = @old'],
  ['SELECT @@default_week_format INTO @old', 'SET @a = 1, default_week_format = @old'],
  ['SET @old = @@innodb_ft_user_stopword_table', 'SET innodb_ft_user_stopword_table = (@old)'],
  ['SET @old = @@sql_log_bin', 'SET @@SESSION.SQL_LOG_BIN = @old', 'SET sql_log_bin = 1'],
])('a setting that changes nothing is accepted: %s', async (commands) => {
  for (const sql of commands) await session.query(sql);
  expect(await scalarOf(session, 'SELECT 1')).toBe(1);
});

test.for([
  'SET div_precision_increment = 4 + 1',
  'SET div_precision_increment = 2 + 2, default_week_format = 1 + 2',
  'SET sql_log_bin = @unset',
  'SET GLOBAL local_infile = ON, max_connections = 7',
  'SET GLOBAL binlog_format = ROW, SESSION sql_log_bin = 0',
  "SET GLOBAL read_only = 'no number'",
  'SET GLOBAL nothing = 1',
  "PREPARE s FROM 'SET pseudo_thread_id = 12'",
])('%s is refused, whatever the privileges', async (sql) => {
  const privileged = await proxy.connect();
  await expect(privileged.query(sql)).rejects.toThrow(/^PROXY_SETTING_REFUSED: SET /);
  expect(await scalarOf(privileged, 'SELECT @@div_precision_increment')).toBe(4);
});

test('log_bin_trust_function_creators stays on, with a warning', async () => {
  const result = await rowsOf('SET GLOBAL log_bin_trust_function_creators = 0');
  expect(result).toMatchObject({ warningStatus: 1 });
  expect(await scalarOf(session, 'SELECT @@log_bin_trust_function_creators')).toBe(1);
});

test('two sessions of a replayed binlog cannot share a temporary table', async () => {
  await using replaying = await proxy.connect({ database: 'app' });
  const as = async (id: number, sql: string) => {
    await replaying.query(`SET @@session.pseudo_thread_id=${id}/*!*/`);
    await replaying.query(sql);
  };
  const create = 'CREATE TEMPORARY TABLE IF NOT EXISTS work (n INT)';
  const drop = 'DROP /*!40005 TEMPORARY */ TABLE IF EXISTS `own`,`app`.`work`';
  await as(11, create);
  await as(12, 'CREATE TEMPORARY TABLE other (n INT)');

  for (const sql of [create, drop])
    await expect(as(12, sql)).rejects.toThrow(/^PROXY_STATEMENT_REFUSED: .*pseudo_thread_id/);

  await as(11, drop);
  await as(12, create);
});

test.for(['12/*!*/', 'DEFAULT', '/*!80000 6 + */ 6, @a = 1'])(
  'a session keeps the id that the binlog names after SET pseudo_thread_id = %s',
  async (value) => {
    for (const one of [session, await proxy.connect()]) {
      await one.query(`SET @@session.pseudo_thread_id=${value}`);
      expect(await scalarOf(one, 'SELECT @@pseudo_thread_id')).toBe(one.threadId);
    }
  },
);
