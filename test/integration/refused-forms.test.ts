import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { utf8 } from '../../base/bytes.ts';
import { messageOf } from '../../base/errors.ts';
import { usualDialect } from '../../mysql-bridge/formats/sql/sql-lexer.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import type { CatalogQuery } from '../../mysql-bridge/server/schema/catalog-queries.ts';
import { searchForms } from '../../mysql-bridge/server/schema/form-search.ts';
import { completedForm } from '../../mysql-bridge/server/schema/schema-review.ts';
import { SchemaWatch } from '../../mysql-bridge/server/schema/schema-watch.ts';
import { type TestMySql, testInstallation } from '../support/mysql-server.ts';
import { scalarOf, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';
import { allowedCases, refusedCases } from './schema-cases.ts';
import { clock, until } from './source-support.ts';

// The forms of a schema that a cluster refuses: through a proxy, as an account that cannot see the
// programs of others, and in the catalog of a real server.

const version = versionNumber((await testInstallation()).version);
const refusal = /^PROXY_NOT_REPLICATED: (?:function|procedure|table|trigger) \S+ is refused: .+; /;
const undoing = 'CREATE PROCEDURE p() BEGIN SAVEPOINT s; ROLLBACK TO s; END';
const calling = 'CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN CALL p(); RETURN 1; END';
const node = { isPrimary: false, statements: 0, isCutOff: false };

let mysql: TestMySql;
let watch: SchemaWatch;
let proxy: TestProxy;
let root: Connection;
let session: Connection;
let own: SqlConnection;
const query: CatalogQuery = (sql) => own.query(sql, { timeoutMs: 60_000 });

beforeAll(async () => {
  mysql = await startAppServer(1, { loose_restrict_fk_on_non_standard_key: 'OFF' });
  root = await mysql.connect();
  await root.query(`SET GLOBAL sync_binlog = 0, innodb_flush_log_at_trx_commit = 2;
    GRANT ALL ON app.* TO other; GRANT ALL ON other.* TO other`);
  const endpoint = { kind: 'port', port: mysql.server.adminPort } as const;
  const connect = (): SqlConnection => new SqlConnection({ ...mysql.account, endpoint }, clock);
  own = connect();
  const isPrimary = (): boolean => node.isPrimary;
  watch = new SchemaWatch({ connect, isPrimary, appliedStatement: () => node.statements, clock });
  proxy = await startProxy({
    ...mysql.logins,
    workers: 1,
    reviewDefinitions: (question) =>
      node.isCutOff ? Promise.reject(new Error('no answer')) : watch.review(question),
  });
  serve(proxy, mysql);
}, 240_000);
beforeEach(async () => {
  Object.assign(node, { isPrimary: false, isCutOff: false });
  await root.query(`DROP DATABASE app; DROP DATABASE IF EXISTS other; DROP DATABASE IF EXISTS Склад;
    CREATE DATABASE app; CREATE DATABASE other; USE app`);
  session?.destroy();
  session = await proxy.connect({ user: 'other', password: 'second', database: 'app' });
});
afterAll(async () => {
  watch?.close();
  own?.close();
  await proxy?.[Symbol.asyncDispose]();
  await mysql?.[Symbol.asyncDispose]();
});

async function existing() {
  return (await Array.fromAsync(searchForms(query))).flat();
}

function logged(sql: string) {
  return { text: utf8(sql), collation: 255, dialect: usualDialect, schema: 'app' };
}

test.for(refusedCases)(
  'form %# ($kind) is refused, is found where it exists, and is removed by its statement',
  async ({ kind, statements, until: fixedIn = Infinity }) => {
    if (version >= fixedIn) {
      // MySQL 9 refuses some of these itself.
      await session.query(statements.join(';')).catch((thrown) => expect(thrown.errno).toBe(6125));
      expect(await existing()).toEqual([]);
      return;
    }
    const last = statements.at(-1) ?? '';
    await expect(session.query(statements.join(';'))).rejects.toThrow(refusal);
    for (const sql of statements.slice(0, -1)) await session.query(sql);
    await expect(session.query(last)).rejects.toThrow(refusal);
    expect(await completedForm(logged(last), query)).toMatchObject({ kind });
    expect(await existing()).toEqual([]);

    await root.query(last);
    const forms = await existing();
    expect(forms).toMatchObject([{ kind }]);
    // Only an account with SYSTEM_USER may drop a function of root.
    await using privileged = await proxy.connect();
    await privileged.query(forms[0]?.removal ?? '');
    expect(await existing()).toEqual([]);
  },
);

test.for(allowedCases.map((statements) => ({ statements })))(
  'schema %# is allowed, statement by statement and as one command',
  async ({ statements }) => {
    for (const sql of statements) await session.query(sql);
    expect(await existing()).toEqual([]);
    const again = ['app', 'other'].map((name) => `DROP DATABASE ${name}; CREATE DATABASE ${name}`);
    await session.query([...again, 'USE app', ...statements].join(';'));
  },
);

test('the refusal names the procedure of another account, and the session goes on', async () => {
  await root.query(undoing);
  await expect(session.query(calling)).rejects.toMatchObject({
    errno: 1235,
    message: expect.stringMatching(
      /function app.f is refused: it calls procedure app.p, which runs ROLLBACK TO.*only clients call$/,
    ),
  });
  expect(await scalarOf(session, 'SELECT 1')).toBe(1);
});

test.for([
  calling.replace('CALL', `DO '${'x'.repeat(100_000)}'; CALL`),
  calling.replace('CALL', `${'DO 0; '.repeat(200_000)} CALL`),
  `DO '${'x'.repeat(5_000_000)}'; ${calling}`,
  `USE other; DO 0; USE app; /*!50003 ${calling} */`,
  `SET sql_mode = ANSI; ${calling.replace('p()', '"app"."P"()')}`,
])('command %# is refused, whatever its size and spelling', async (sql) => {
  await session.query(undoing);
  await expect(session.query(sql)).rejects.toThrow(refusal);
  expect(await existing()).toEqual([]);
});

test('names are read in the character set and the schema of the session', async () => {
  await root.query(`CREATE DATABASE Склад; ${undoing.replace('p()', 'Склад.отмена()')}`);
  const other = await proxy.connect({ charset: 'CP1251_GENERAL_CI' });
  await other.query('USE Склад');
  await expect(other.query(calling.replace('p()', 'Отмена()'))).rejects.toThrow(/^PROXY_NOT_REPL/);
});

test('a prepared definition is refused', async () => {
  const sql = 'CREATE TABLE t (d DATE, KEY ((DAYNAME(d))))';
  await expect(session.execute(sql)).rejects.toThrow(refusal);
  await expect(session.query(`PREPARE s FROM '${sql}'`)).rejects.toThrow(refusal);
});

describe('a cascade that reaches a row whose indexed expression fails', () => {
  const hidden = /^PROXY_NOT_REPLICATED: this statement is refused: .* cascade to table app\.c,/;
  const ways = {
    text: (sql: string) => session.query(sql),
    driver: (sql: string) => session.execute(sql),
    variable: async (sql: string) => {
      await session.query('SET @sql = ?', [sql]);
      await session.query('PREPARE s FROM @sql');
      return await session.query('EXECUTE s');
    },
  };
  beforeEach(async () => {
    await session.query(`CREATE TABLE p (id INT PRIMARY KEY, n INT); CREATE VIEW v AS TABLE p;
      CREATE TABLE c (p INT PRIMARY KEY, a INT, KEY ((1 / a)),
        FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE); CREATE TABLE o (a INT PRIMARY KEY)`);
    await session.query(
      'INSERT p SET id = 1, n = 1; INSERT o SET a = 1; INSERT IGNORE c VALUES (1, 0)',
    );
  });

  /** What the statement has done to `p`, and whether the binlog has that. */
  async function outcomeOf(send: () => Promise<unknown>) {
    const [[status]] = await root.query<RowDataPacket[]>('SHOW BINARY LOG STATUS');
    const error = await send().then(() => '', messageOf);
    const [events] = await root.query<RowDataPacket[]>('SHOW BINLOG EVENTS IN ? FROM ?', [
      status?.['File'],
      Number(status?.['Position']),
    ]);
    const id = events.map((event) => /(\d+) \(app\.p\)/.exec(event['Info'])?.[1]).find(Boolean);
    const isLogged = events.some(
      (event) => /_rows$/.test(event['Event_type']) && event['Info'].split(' ')[1] === id,
    );
    const isChanged = (await scalarOf(root, 'SELECT MAX(n) FROM app.p')) !== 1;
    return { error, isLogged, isChanged };
  }

  test.for([
    ['text', 'REPLACE p VALUES (1, 2)'],
    ['text', 'USE other; replace LOW_PRIORITY into app.v SET id = 1, n = 2'],
    [
      'text',
      'DELETE o, p FROM o STRAIGHT_JOIN (SELECT 1 WHERE 1) AS d STRAIGHT_JOIN p WHERE id = 1',
    ],
    ['driver', 'WITH w AS (SELECT 1) DELETE FROM o, x USING o STRAIGHT_JOIN p AS x'],
    ['variable', 'REPLACE INTO `p` (id, n) VALUE (1, 2)'],
  ] as const)('changes no row without logging it: %s, %s', async ([way, sql]) => {
    const { error, isChanged, isLogged } = await outcomeOf(() => ways[way](sql));
    expect(isChanged).toBe(isLogged);
    if (version >= 90_600) {
      expect(error).not.toMatch(/^PROXY/);
      return;
    }
    expect(error).toMatch(hidden);
    // This is what the refusal prevents.
    expect(await outcomeOf(() => root.query(sql))).toEqual({
      error: '',
      isChanged: true,
      isLogged: false,
    });
  });

  test.for(['DELETE IGNORE o, p FROM o STRAIGHT_JOIN p', 'DELETE FROM p', 'REPLACE o SET a = 1'])(
    'is left to MySQL for %s',
    async (sql) => {
      const { error, isChanged, isLogged } = await outcomeOf(() => session.query(sql));
      expect(error).not.toMatch(/^PROXY/);
      expect(isChanged).toBe(isLogged);
    },
  );

  test('is no obstacle once the index is gone', async () => {
    await session.query('REPLACE p VALUES (2, 1)').catch(() => undefined);
    await session.query('ALTER TABLE c DROP INDEX functional_index');
    expect(await outcomeOf(() => session.query('REPLACE p VALUES (1, 2)'))).toEqual({
      error: '',
      isChanged: true,
      isLogged: true,
    });
  });
});

test('a table that has a form can be altered and renamed, but not copied', async () => {
  await root.query('CREATE TABLE t (d DATE, KEY ((DAYNAME(d))))');
  await session.query('ALTER TABLE t ADD n INT; RENAME TABLE t TO u');
  await session.query('CREATE TABLE IF NOT EXISTS u (d DATE, KEY ((DAYNAME(d))))');
  await expect(session.query('CREATE TABLE t LIKE u')).rejects.toThrow(refusal);
});

test('a logged statement is judged while its table is locked', async () => {
  await root.query(`CREATE TABLE t (d DATE); LOCK TABLES t WRITE;
    CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW DO 'it''s'`);
  const sql = 'ALTER TABLE t RENAME TO u, ADD KEY ((DAYNAME(d)))';
  expect(await completedForm(logged(sql), query)).toMatchObject({ kind: 'name-of-day' });
  await root.query('UNLOCK TABLES');
});

test('a definition that the node cannot review is not executed', async () => {
  node.isCutOff = true;
  await expect(session.query(undoing)).rejects.toThrow(/^PROXY_NOT_EXECUTED: .*no answer/);
  await expect(root.query('CALL p()')).rejects.toMatchObject({ errno: 1305 });
});

test('the primary names the forms that it has, at most twenty at a time, until they are gone', async () => {
  const names = Array.from({ length: 21 }, (_, at) => `f${at}`);
  await root.query([undoing, ...names.map((name) => calling.replace('f(', `${name}(`))].join(';'));
  node.isPrimary = true;
  await until(() => watch.problems.length === 21);
  expect(watch.problems[0]).toMatch(
    /^function app\.f\d+: it calls .* DROP FUNCTION `app`\.`f\d+`$/,
  );
  expect(watch.problems[20]).toMatch(/^more objects/);
  await root.query(`DROP PROCEDURE p`);
  node.statements += 1;
  await until(() => watch.problems.length === 0);
});

test('a review asks for no more when the server has more objects', async () => {
  const review = async (): Promise<readonly (readonly [string, number])[]> => {
    const asked: (readonly [string, number])[] = [];
    const counting: CatalogQuery = async (sql) => {
      const rows = await query(sql);
      asked.push([sql, rows.length]);
      return rows;
    };
    for (const sql of [
      'ALTER TABLE t0 ADD KEY ((n + 1)), RENAME TO u',
      'CREATE TRIGGER h BEFORE UPDATE ON t0 FOR EACH ROW BEGIN CALL p0(); DELETE FROM t1; END',
    ])
      await completedForm(logged(sql), counting);
    return asked;
  };
  const create = async (from: number, to: number): Promise<void> => {
    for (let at = from; at < to; at += 1)
      await root.query(`CREATE PROCEDURE p${at}() DO 0;
        CREATE TABLE t${at} (id INT PRIMARY KEY, n INT, FOREIGN KEY (n) REFERENCES t${at} (id));
        CREATE TRIGGER g${at} BEFORE INSERT ON t${at} FOR EACH ROW CALL p${at}()`);
  };
  await create(0, 2);
  const withFew = await review();
  await create(2, 6);
  expect(await review()).toEqual(withFew);
});
