import { escape as quote } from 'mysql2';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { database } from '../oracle/statement.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { inEmptySchema } from './fed-pair.ts';
import type { TestProxy } from './proxy-support.ts';
import { startReviewedPair } from './reviewed-pair.ts';
import { scalar } from './source-support.ts';

// The proxy prepares every statement that it can see, so that the leader need not roll it back.

const hasLibraries = !(await testInstallation()).version.startsWith('8.');
let pair: Awaited<ReturnType<typeof startReviewedPair>>;
let proxy: TestProxy;
beforeAll(async () => {
  pair = await startReviewedPair();
  proxy = await pair.startProxy();
});
afterAll(async () => {
  await proxy?.[Symbol.asyncDispose]();
  await pair?.close();
});
beforeEach(async () => {
  await pair.run(inEmptySchema);
  await pair.onPrimary.query(`USE ${database}`);
  pair.takeVerdicts();
});

const addId = 'ALTER TABLE t ADD id INT AUTO_INCREMENT PRIMARY KEY';
const connect = (options = {}) => proxy.connect({ database, charset: 'utf8mb4', ...options });

/** The primary stores the rows in this order, and the replica in the opposite one. */
async function fill(columns: string, rows: readonly string[], table = 't'): Promise<void> {
  await pair.onPrimary.query(`CREATE TABLE ${table} (${columns})`);
  const sessions = [];
  for (const row of rows) {
    const session = await connect();
    await session.query(`BEGIN; INSERT INTO ${table} VALUES (${row})`);
    sessions.push(session);
  }
  for (const session of sessions.toReversed()) {
    await session.query('COMMIT');
    await session.end();
  }
}

async function expectNumbered(count: number, table = 't'): Promise<void> {
  expect(await pair.run([])).toMatchObject({ stopped: [], retried: [], mismatch: null });
  expect(pair.takeRejections()).toEqual([]);
  expect(Number(await scalar(pair.onPrimary, `SELECT COUNT(id) FROM ${table}`))).toBe(count);
}

const ifMissing = `SET @s = IF((SELECT COUNT(*) FROM information_schema.columns
  WHERE table_schema = DATABASE() AND column_name = 'id') = 0, ${quote(addId)}, 'SELECT 1')`;
const built = `SET @s = CONCAT('ALTER TABLE ', (SELECT 't'), ' ADD id ', 'SERIAL')`;

test.for([
  ['by itself', [addId]],
  ['among other statements', [`SELECT 1; ${addId}; SELECT 2`]],
  ['after a USE', ['USE mysql', `USE ${database}; ${addId}`]],
  ['prepared from a string', [`PREPARE s FROM ${quote(addId)}`, 'EXECUTE s']],
  ['prepared from a variable', [built, 'PREPARE s FROM @s', 'EXECUTE s', 'DEALLOCATE PREPARE s']],
  ['prepared in one command', [`${ifMissing}; PREPARE s FROM @s; EXECUTE s; DROP PREPARE s`]],
  ['in a new procedure', [`CREATE PROCEDURE p() BEGIN IF 1 THEN ${addId}; END IF; END`, 'CALL p']],
  ['in a procedure of one command', [`CREATE PROCEDURE p() ${addId}; CALL p(); DROP PROCEDURE p`]],
  ['under LOCK TABLES', ['LOCK TABLES t WRITE', addId]],
  ['in a transaction', ['BEGIN', addId]],
  ['under the mode ANSI', ['SET sql_mode = ANSI', addId.replace(' t ', ' "t" ')]],
] as const)('all copies get the same numbers from a statement %s', async ([, statements]) => {
  await fill('name VARCHAR(9)', ["'bob'", "'ann'", "'cy'"]);
  await using session = await connect();
  for (const sql of statements) await session.query(sql);
  await session.query('UNLOCK TABLES');
  await expectNumbered(3);
});

test('all copies get the same numbers from a statement that a driver prepares', async () => {
  await fill('name VARCHAR(9)', ["'bob'", "'ann'"]);
  await using session = await connect();
  await session.execute(addId);
  await expectNumbered(2);
});

test.for([
  ['differ in case', 'v VARCHAR(9)', ["'ann'", "'Ann'", "'ANN'", "'änn'"]],
  ['differ in trailing spaces', 'v VARCHAR(9) COLLATE utf8mb4_bin', ["'a '", "'a'", "'a  '"]],
  ['share a long beginning', 'v TEXT', [1, 2, 3].map((n) => `CONCAT(REPEAT('x', 3000), ${n})`)],
  ['are binary and long', 'v BLOB', [1, 2].map((n) => `CONCAT(REPEAT(x'ff', 3000), ${n})`)],
  ['are JSON', 'n INT, v JSON', ['1, \'{"a": 1}\'', '1, \'{"a": 2}\'', '1, NULL']],
  ['are geometries', 'v POINT', ['POINT(1, 2)', 'POINT(2, 1)']],
  ['differ in the sign of zero', 'v DOUBLE', ['-0e0', '0e0']],
] as const)('all copies get the same numbers for rows that %s', async ([, columns, rows]) => {
  await fill(columns, rows);
  await using session = await connect();
  await session.query(addId);
  await expectNumbered(rows.length);
  const [shown] = await session.query({ sql: 'SHOW CREATE TABLE t', rowsAsArray: true });
  expect(String(shown)).not.toContain('binraft');
});

test('a name is decoded from the character set of the session', async () => {
  await fill('v INT', ['2', '1'], '`größe`');
  await using session = await connect({ charset: 'latin1' });
  await session.query(`ALTER TABLE ${database}.größe ADD id SERIAL`);
  await expectNumbered(2, '`größe`');
});

test('a statement may add a foreign key while it numbers the rows', async () => {
  await fill('v INT', ['2', '1']);
  await using session = await connect();
  await session.query('CREATE TABLE p (v INT PRIMARY KEY) SELECT v FROM t');
  await session.query(`${addId}, ADD FOREIGN KEY (v) REFERENCES p (v)`);
  await expectNumbered(2);
});

test('an account without LOCK TABLES can number the rows of a quiet table', async () => {
  await fill('v INT', ['2', '1']);
  await pair.onPrimary.query(`CREATE USER builder IDENTIFIED BY 'secret';
    GRANT SELECT, INSERT, CREATE, ALTER ON ${database}.* TO builder`);
  await using session = await connect({ user: 'builder' });
  await session.query(addId);
  await expectNumbered(2);
});

test('writers wait while the rows are sorted and numbered', async () => {
  await fill('v INT', ['2', '1']);
  let isWriting = true;
  const write = async (): Promise<number> => {
    await using session = await connect();
    let count = 0;
    for (; isWriting; count += 1) await session.query('INSERT INTO t (v) VALUES (RAND() * 1000)');
    return count;
  };
  const writers = Promise.all([write(), write(), write()]);
  await using session = await connect();
  await session.query(addId).finally(() => {
    isWriting = false;
  });
  await expectNumbered((await writers).reduce((sum, count) => sum + count, 2));
});

test('a refused form is found in a text that the server has built', async () => {
  await using session = await connect();
  await session.query("SET @s = (SELECT 'CREATE TABLE t (v BLOB AS (AES_ENCRYPT(1, 2)) STORED)')");
  await expect(session.query('PREPARE s FROM @s')).rejects.toThrow('PROXY_NOT_REPLICATED');
  expect(pair.takeRejections()).toEqual([]);
});

describe('the creator of a routine', () => {
  const create = 'CREATE PROCEDURE p() BEGIN DO 1; DO 2; END';
  const granted = "SELECT COUNT(*) FROM mysql.procs_priv WHERE user = 'maker'";
  beforeEach(() =>
    pair.onPrimary.query(`DROP USER IF EXISTS maker, builders, readers;
      CREATE ROLE builders, readers; CREATE USER maker IDENTIFIED BY 'secret';
      GRANT ALL ON ${database}.* TO builders; GRANT builders, readers TO maker;
      GRANT CREATE ROUTINE ON ${database}.* TO maker`),
  );

  const library = "CREATE LIBRARY l LANGUAGE JAVASCRIPT AS 'export const a = 1'";
  const libraryCases = [
    [0, ['SET ROLE builders', library]],
    [1, ['SET ROLE readers', library]],
  ] as const;

  test.for([
    ...(hasLibraries ? libraryCases : []),
    [0, ['SET ROLE builders', create]],
    [0, ['SET ROLE ALL', `DO 0; ${create.replace('p()', `${database}.p()`)}; DO 0`]],
    [0, ['SET ROLE ALL; CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1']],
    [1, ['SET ROLE readers', create]],
    [1, [create]],
  ] as const)('gets %i automatic grants on all copies after %s', async ([count, statements]) => {
    await using session = await connect({ user: 'maker' });
    for (const sql of statements) await session.query(sql);
    await pair.run([]);
    for (const server of [pair.onPrimary, pair.onReplica])
      expect(Number(await scalar(server, granted))).toBe(count);
  });

  test('is refused without the default role that a replica would count', async () => {
    await pair.onPrimary.query('SET DEFAULT ROLE builders TO maker');
    await using session = await connect({ user: 'maker' });
    await session.query('SET ROLE readers');
    await expect(session.query(create)).rejects.toThrow(/PROXY_NOT_REPLICATED.*SET ROLE DEFAULT/);
    expect(await scalar(session, 'SELECT CURRENT_ROLE()')).toBe('`readers`@`%`');
  });
});

describe.each([
  ["sql_mode = 'PIPES_AS_CONCAT'", 'ALTER TABLE t ADD c CHAR(9) AS (a || a) STORED'],
  ["sql_mode = 'ANSI_QUOTES'", 'TRUNCATE "t"'],
  ['NAMES latin1', "ALTER TABLE t ADD c CHAR(9) DEFAULT 'ä'"],
  ['explicit_defaults_for_timestamp = OFF', 'ALTER TABLE t ADD c TIMESTAMP'],
])('DDL that was prepared under %s', (setting, sql) => {
  const undo = 'SET NAMES utf8mb4, sql_mode = DEFAULT, explicit_defaults_for_timestamp = ON';
  const refusal = /^PROXY_NOT_REPLICATED: .*prepare it again/;

  test.for(['PREPARE', 'the driver'])('runs only under that setting: %s', async (way) => {
    await pair.onPrimary.query('CREATE TABLE t (a INT PRIMARY KEY); INSERT INTO t VALUES (1)');
    await using session = await connect();
    await session.query(undo);
    await session.query(`SET ${setting}`);
    const statement = way === 'PREPARE' ? null : await session.prepare(sql);
    if (statement === null) await session.query(`PREPARE s FROM ${quote(sql)}`);
    const execute = () => statement?.execute([]) ?? session.query('EXECUTE s');

    await session.query(undo);
    await expect(execute()).rejects.toThrow(refusal);
    await session.query(`SET ${setting}`);
    await execute();

    expect(await pair.run([])).toMatchObject({ stopped: [], retried: [], mismatch: null });
  });
});

test('DDL is refused if one command changes the SQL mode between PREPARE and EXECUTE', async () => {
  await using session = await connect({ multipleStatements: true });
  const command = `SET sql_mode = 'REAL_AS_FLOAT'; PREPARE s FROM 'CREATE TABLE t (r REAL)';
    SET sql_mode = DEFAULT; EXECUTE s`;

  await expect(session.query(command)).rejects.toThrow('prepare it again');
});

test('so is a TRUNCATE, whose quotes would name no table', async () => {
  await using session = await connect({ multipleStatements: true });
  await session.query('CREATE TABLE t (a INT PRIMARY KEY)');
  const command = `SET sql_mode = 'ANSI_QUOTES'; PREPARE s FROM 'TRUNCATE "t"';
    SET sql_mode = DEFAULT; EXECUTE s`;

  await expect(session.query(command)).rejects.toThrow('prepare it again');
});

describe.for([
  ['a CALL', 'CALL p()'],
  ['a command with several statements', 'DO 0; CALL p()'],
  ['a long command', `DO '${'x'.repeat(100_000)}'`],
] as const)('after %s', ([, command]) => {
  test('prepared DDL is still refused under another mode, but a query of its name runs', async () => {
    await using session = await connect({ multipleStatements: true });
    await session.query("CREATE PROCEDURE p() DO 0; SET sql_mode = 'REAL_AS_FLOAT'");
    await session.query("PREPARE s FROM 'CREATE TABLE t (r REAL)'");
    await session.query(command);
    await session.query('SET sql_mode = DEFAULT');
    await expect(session.query('EXECUTE s')).rejects.toThrow('prepare it again');

    await session.query(`${command}; PREPARE s FROM 'SELECT 7'`);
    expect(await scalar(session, 'EXECUTE s')).toBe('7');
  });
});
