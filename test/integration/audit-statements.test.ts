import * as fc from 'fast-check';
import type { Connection, ConnectionOptions, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import { command } from '../proxy/core/wire.ts';
import { type AuditLine, parseAuditLines, summaryOf } from '../support/audit-lines.ts';
import { eventually, until } from '../support/eventually.ts';
import { AuditedServer, bothWays, sqlCommand } from './audited-server.ts';
import { scalarOf } from './proxy-support.ts';

// What the proxy records of sessions on a real server. All statements of `watched` are recorded.

let server: AuditedServer;
let root: Connection;
const secret = 'hunter2';

beforeAll(async () => {
  server = await AuditedServer.start();
  root = server.root;
}, 240_000);
afterAll(() => server?.[Symbol.asyncDispose]());

/** The records of clients, without the ends of their sessions. */
async function recorded(): Promise<readonly AuditLine[]> {
  const lines = await server.recorded();
  expect(server.text).not.toContain(secret);
  return lines.filter(({ audit, port }) => audit !== 'logout' && port !== null);
}

test("the primary's node records a change that has come through no port", async () => {
  await server.reset();
  await root.query(`CREATE USER bob IDENTIFIED BY '${secret}'; INSERT INTO app.t VALUES (1, '')`);
  await root.query(`SET GLOBAL event_scheduler = ON;
    CREATE EVENT app.e ON SCHEDULE AT NOW() ON COMPLETION PRESERVE DO DROP TABLE app.Orders`);
  await until(() => server.text.includes('DROP TABLE `Orders`'), 'the event has run');
  const [user, , drop] = await server.recorded();
  const nobody = { node: 'n1', port: null, session: null, account: null, client: null };
  expect(user).toEqual({
    ...nobody,
    time: expect.any(String),
    audit: 'change',
    connectionId: root.threadId,
    schema: 'app',
    statement: "CREATE USER 'bob'@'%' IDENTIFIED WITH 'caching_sha2_password' AS ?",
    outcome: 'ok',
    gtid: server.loggedGtids[0],
  });
  expect(drop).toMatchObject({ ...nobody, schema: 'app', gtid: server.loggedGtids[2] });
});

test("a change that root replays under the id of a client's connection is recorded", async () => {
  await server.reset();
  const client = await server.connect('n1');
  onTestFinished(() => client.destroy());
  const id = await scalarOf(client, 'SELECT CONNECTION_ID()');
  const replaying = await server.connectDirectly();
  onTestFinished(() => replaying.destroy());
  await replaying.query(`SET pseudo_thread_id = ${id}; CREATE DATABASE IF NOT EXISTS app`);
  const changes = (await server.recorded()).filter(({ audit }) => audit === 'change');
  expect(changes).toMatchObject([{ port: null, statement: 'CREATE DATABASE IF NOT EXISTS app' }]);
});

describe.each(bothWays)('%s', (_title, node) => {
  const connect = (options: Partial<ConnectionOptions> = {}): Promise<Connection> =>
    server.connect(node, options);

  /** The summaries of the records that the work leaves after the login. */
  async function recordsOf(
    work: readonly string[] | ((connection: Connection) => Promise<unknown>),
    options: Partial<ConnectionOptions> = {},
  ): Promise<readonly string[]> {
    await server.reset();
    const connection = await connect(options);
    if (typeof work === 'function') await work(connection);
    else for (const sql of work) await connection.query(sql).catch(() => null);
    await connection.end();
    return (await recorded()).filter(({ audit }) => audit !== 'login').map(summaryOf);
  }

  async function recordsOfBytes(commands: readonly Uint8Array[]): Promise<readonly AuditLine[]> {
    await server.reset();
    await server.sendBytes(node, commands);
    return (await recorded()).slice(1);
  }

  test('a change has its time, node, session, account, client, schema and GTID, once', async () => {
    const before = Date.now();
    let port = 0;
    let executed = '';
    let connectionId = 0;
    await recordsOf(async (connection) => {
      port = Reflect.get(connection, 'connection').stream.localPort;
      connectionId = Number(await scalarOf(connection, 'SELECT CONNECTION_ID()'));
      await connection.query('drop  table /* why */ Orders');
      executed = String(await scalarOf(root, 'SELECT @@gtid_executed'));
    });
    await until(() => server.text.includes('logout'), 'the session has ended');
    const [login, drop, logout, ...others] = await server.recorded();
    const who = {
      node,
      port: 'read-write',
      account: 'app',
      accountHost: '%',
      client: `127.0.0.1:${port}`,
      connectionId,
    };
    const common = { ...who, time: expect.any(String), session: login?.session, schema: 'app' };
    expect(login).toEqual({ ...common, audit: 'login', outcome: 'ok' });
    expect(drop).toEqual({
      ...common,
      audit: 'change',
      statement: 'drop table Orders',
      outcome: 'ok',
      gtid: executed.replace(/:1-/, ':'),
    });
    expect(logout).toEqual({ ...common, schema: undefined, audit: 'logout', outcome: 'ok' });
    expect(others).toEqual([]);
    expect(Date.parse(drop?.time ?? '')).toBeGreaterThanOrEqual(before);
  });

  test('failed logins and changes of user are recorded', async () => {
    await server.reset();
    await expect(connect({ password: secret })).rejects.toThrow('Access denied');
    await expect(connect({ user: 'binraft' })).rejects.toThrow('Access denied');
    // MySQL 8.4 refuses an unknown account with error 1045 or 1524, at random.
    const { errno } = await connect({ user: 'x"}\n{"audit":"\u2028' }).catch((error) => error);
    expect(errno).toBeOneOf([1045, 1524]);
    const connection = await connect();
    await connection.changeUser({ user: 'watched', password: 'secret', database: 'app' });
    await connection.query('DO 1');
    await connection.end();
    await until(() => server.text.includes('logout'), 'the session has ended');
    expect((await recorded()).map((line) => `${line.account} ${summaryOf(line)}`)).toEqual([
      'app login failed 1045',
      'binraft login failed PROXY_ACCESS_DENIED',
      `x"}\n{"audit":"\u2028 login failed ${errno}`,
      'app login ok',
      'watched login ok',
      'watched statement ok: DO ?',
    ]);
    expect(server.text).not.toContain('\u2028');
  });

  test('reads, writes, session settings and temporary tables leave no record', async () => {
    const work = [
      "INSERT INTO t VALUES (1, 'a; DROP TABLE t')",
      'BEGIN; UPDATE t SET v = "\\\\é"; COMMIT; -- done',
      '(SELECT * FROM t)',
      'SELECT nothing',
      'SET NAMES utf8mb4, @a = @@global.port',
      'CREATE TEMPORARY TABLE u (a INT); DROP TEMPORARY TABLE u',
      '/* ping */',
      "PREPARE s FROM 'DELETE FROM t'; EXECUTE s; DROP PREPARE s",
      "SET @q = 'INSERT INTO t (id) VALUES (7)'; PREPARE s FROM @q; EXECUTE s",
      "SET @q = 'TABLE t'; PREPARE s FROM @q; EXECUTE s",
      `INSERT INTO t VALUES (2, '${'x;'.repeat(30_000)}')`,
    ];
    expect(await recordsOf(work)).toEqual([]);
    expect(await scalarOf(root, 'SELECT COUNT(*) FROM app.t')).toBe(2);
  });

  test('each statement of a command has its own outcome and schema', async () => {
    await recordsOf([
      `CREATE PROCEDURE p() BEGIN SELECT 1; IF 0 THEN DROP TABLE t; END IF; SELECT 2; END;
       DO 1; DO 2; CALL p(); DROP TABLE Orders; USE mysql; DROP TABLE app.gone; DROP TABLE app.t`,
    ]);
    expect((await recorded()).slice(1).map((line) => `${line.schema} ${summaryOf(line)}`)).toEqual([
      'app change ok gtid: CREATE PROCEDURE p() BEGIN SELECT ?; IF ? THEN DROP TABLE t; END IF; SELECT ?; END',
      'app change ok gtid: DROP TABLE Orders',
      'mysql change failed 1051: DROP TABLE app.gone',
    ]);
  });

  test('accounts keep their names, and lose their passwords', async () => {
    expect(
      await recordsOf([
        `CREATE USER 'bob'@'%' IDENTIFIED BY '${secret}', eve IDENTIFIED BY "${secret}"`,
        `ALTER USER bob IDENTIFIED BY 'it''s \\' ${secret}' /* ${secret} */ COMMENT '${secret}'`,
        `SET PASSWORD FOR 'bob' = '${secret}'`,
        "GRANT SELECT ON app.* TO 'bob'@'%'",
        `ALTER USER bob IDENTIFIED BY ${secret}`,
        `ALTER USER bob IDENTIFIED BY 'a'${secret};${secret}'`,
        `CREATE USER ${'b'.repeat(33)} IDENTIFIED BY 'a'${secret}`,
        `ALTR USER bob IDENTIFED BY ${secret}`,
        secret,
        `CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 'a'${secret}; ${secret}`,
        `ALTER USER binraft IDENTIFIED BY ${secret}`,
        `PREPARE s FROM 'ALTER USER bob IDENTIFIED BY \\'a\\\\\\' ${secret}\\''; EXECUTE s`,
        `SET @q = CONCAT('ALTER USER eve IDENTIFIED BY "', '${secret}', '"');
         PREPARE s FROM @q; EXECUTE s`,
      ]),
    ).toEqual([
      "change ok gtid: CREATE USER 'bob'@'%' IDENTIFIED BY ?, eve IDENTIFIED BY ?",
      'change ok gtid: ALTER USER bob IDENTIFIED BY ? COMMENT ?',
      "change ok gtid: SET PASSWORD FOR 'bob' = ?",
      "change ok gtid: GRANT SELECT ON app.* TO 'bob'@'%'",
      'change failed 1064: ALTER ...',
      'change failed 1064: ALTER ...',
      `change failed 1470: CREATE USER ${'b'.repeat(33)} IDENTIFIED ...`,
      'change failed 1064: ...',
      'change failed 1064: ...',
      'change refused PROXY_STATEMENT_REFUSED: CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD ...',
      'change refused PROXY_ACCOUNT_PROTECTED: ALTER USER binraft IDENTIFIED ...',
      "change ok gtid: ALTER USER 'bob'@'%' IDENTIFIED WITH 'caching_sha2_password' AS ?",
      "change ok gtid: ALTER USER 'eve'@'%' IDENTIFIED WITH 'caching_sha2_password' AS ?",
    ]);
  });

  test('all statements of a chosen account are recorded, without their values', async () => {
    const rows = Array.from({ length: 5000 }, (_, id) => `(${id + 10}, '${secret}')`);
    const work = async (connection: Connection): Promise<void> => {
      await connection.query(`INSERT INTO t VALUES (1, AES_ENCRYPT('${secret}', 0x1234) IS NULL)`);
      await connection.query(`INSERT INTO t VALUES ${rows.join(',')}`);
      await connection.query('BEGIN; DELETE FROM t WHERE id IN (1, 2.5, 3e1, 4); COMMIT');
      await connection.execute('SELECT v FROM t WHERE v = ?', [secret]);
      await connection.execute('SELECT v FROM t WHERE v = ?', [secret]);
      await connection.execute('SELECT missing FROM t').catch(() => null);
      await connection.query(`SET @q = CONCAT('SELECT id FROM t WHERE v = "', '${secret}"')`);
      await connection.query('PREPARE s FROM @q');
      await connection.query('EXECUTE s');
      await connection.query('PREPARE s FROM @q; EXECUTE s');
      await connection.ping();
    };
    expect(await recordsOf(work, { user: 'watched' })).toEqual([
      'statement ok gtid: INSERT INTO t VALUES (?, AES_ENCRYPT(?, ...) IS NULL)',
      'statement ok gtid: INSERT INTO t VALUES (?, ...), ...',
      'statement ok: BEGIN',
      'statement ok: DELETE FROM t WHERE id IN (?, ...)',
      'statement ok gtid: COMMIT',
      'statement ok: SELECT v FROM t WHERE v = ?',
      'statement ok: SELECT v FROM t WHERE v = ?',
      'statement failed 1054: SELECT missing FROM t',
      'statement ok: SET @q = CONCAT(?, ...)',
      'statement ok: PREPARE s FROM @q',
      'statement ok: SELECT id FROM t WHERE v = ?',
      'statement ok: PREPARE s FROM @q',
      'statement ok unread: EXECUTE s',
    ]);
  });

  test('a built change is recorded whatever it returns, and also if it is not logged or fails', async () => {
    const built = (sql: string): string => `SET @s = '${sql}'; PREPARE s FROM @s; EXECUTE s`;
    const work = [
      built('CREATE USER bob IDENTIFIED BY RANDOM PASSWORD'),
      `${built('ALTER TABLE t ADD a INT')}; ${built('ALTER TABLE t ADD b INT')}`,
      built('OPTIMIZE LOCAL TABLE t'),
      `BEGIN; ${built('KILL QUERY 4000000')}`,
      ...built('DROP TABLE gone').split(';'),
    ];
    expect(await recordsOf(work)).toEqual([
      "change ok gtid: CREATE USER 'bob'@'%' IDENTIFIED WITH 'caching_sha2_password' AS ?",
      'change ok gtid: ALTER TABLE t ADD a INT',
      'change ok gtid: ALTER TABLE t ADD b INT',
      'change ok unread: EXECUTE s',
      'change failed 1094 unread: EXECUTE s',
      'change failed 1051: DROP TABLE gone',
    ]);
  });

  test('each statement of a command has only its own GTID, and an accent makes no change', async () => {
    const inserts = "INSERT INTO t VALUES (1, 'a'); INSERT INTO t VALUES (2, 'é')";
    expect(await recordsOf([inserts])).toEqual([]);
    await recordsOf([`${inserts}; DROP TABLE t`], { user: 'watched' });
    const [uuid, number] = server.loggedGtids[0]?.split(':') ?? [];
    const gtids = [-2, -1, 0].map((offset) => `${uuid}:${Number(number) + offset}`);
    expect((await recorded()).slice(1).map(({ gtid }) => gtid)).toEqual(gtids);
  });

  test('the changes of a procedure are recorded, also if it then fails or its client has left', async () => {
    const work = async (connection: Connection): Promise<void> => {
      await root.query(`CREATE PROCEDURE app.p() BEGIN DROP TABLE t; CREATE USER bob; DO nothing; END;
        CREATE PROCEDURE app.q() BEGIN DO GET_LOCK('q', 600); DROP TABLE Orders; END`);
      await connection.query('CALL p()').catch(() => null);
      await root.query("DO GET_LOCK('q', 0)");
      const leaving = await connect();
      leaving.query('CALL q()').catch(() => null);
      await until(() => server.running.includes('CALL q()'), 'the call runs');
      leaving.destroy();
      await until(() => server.text.includes('logout'), 'the session has ended');
      await root.query("DO RELEASE_LOCK('q')");
      await until(() => server.text.includes('DROP TABLE `Orders`'), 'the procedure has gone on');
    };
    expect(await recordsOf(work)).toEqual([
      'change ok gtid: DROP TABLE `t`',
      expect.stringMatching(/^change ok gtid: CREATE USER 'bob'@'%'/),
      'change unknown unread: CALL q()',
      'change ok gtid: DROP TABLE `Orders`',
    ]);
  });

  test('denied access is recorded for every account, with the host of that account', async () => {
    const work = async (connection: Connection): Promise<void> => {
      const denied = [
        () => connection.query(`DELETE FROM t WHERE v = '${secret}'`),
        () => connection.query('DO 1; DO 2; SELECT user FROM mysql.user; DO 3'),
        () => connection.execute('UPDATE t SET v = ?', [secret]),
        () => connection.query('USE mysql'),
        () => connection.query('SELECT missing FROM t'),
        async () => {
          await connection.execute('SELECT id FROM t WHERE id = 5');
          await root.query("REVOKE SELECT ON app.* FROM reader@'127.0.0.%'");
          await connection.query('USE information_schema');
          await connection.execute('SELECT id FROM t WHERE id = 5');
        },
      ];
      for (const attempt of denied) await expect(attempt()).rejects.toThrow();
      await root.query("GRANT SELECT ON app.* TO reader@'127.0.0.%'");
    };
    expect(await recordsOf(work, { user: 'reader' })).toEqual([
      'statement failed 1142: DELETE FROM t WHERE v = ?',
      'statement failed 1142: SELECT user FROM mysql.user',
      'statement failed 1142: UPDATE t SET v = ?',
      'statement failed 1044: USE mysql',
      'statement failed 1142: SELECT id FROM t WHERE id = ?',
    ]);
    expect(new Set((await recorded()).map(({ accountHost }) => accountHost))).toEqual(
      new Set(['127.0.0.%']),
    );
  });

  test("the server's default SQL mode counts from the login, and anew after a reset", async () => {
    await server.reset();
    await root.query("SET GLOBAL sql_mode = 'ANSI_QUOTES'");
    const connection = await connect({ user: 'watched' });
    await connection.query('DELETE FROM "t" WHERE "id" = 0');
    const hidden = connection.query('SELECT 1 AS "\\"; SHUTDOWN; -- "');
    await expect(hidden).rejects.toThrow('PROXY_STATEMENT_REFUSED');
    await root.query('SET GLOBAL sql_mode = DEFAULT');
    await connection.reset();
    await connection.query(`DELETE FROM t WHERE v = "${secret}"`);
    await connection.end();
    expect((await recorded()).slice(1).map(summaryOf)).toEqual([
      'statement ok: DELETE FROM "t" WHERE "id" = ?',
      'change refused PROXY_STATEMENT_REFUSED: SELECT ? AS "\\"; SHUTDOWN',
      'statement ok: DELETE FROM t WHERE v = ?',
    ]);
  });

  test('refusals are recorded, whichever node makes them', async () => {
    const work = [
      'DO 1; SHUTDOWN',
      "XA START 'a'",
      'SET GLOBAL sync_binlog = 7',
      'SELECT /*+ SET_VAR(default_week_format = 3) */ 1',
      "PREPARE s FROM 'RESET BINARY LOGS AND GTIDS'",
      "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'PROXY_BUSY: not true'",
    ];
    expect(await recordsOf(work)).toEqual([
      'change refused PROXY_STATEMENT_REFUSED: DO ?; SHUTDOWN',
      'change refused PROXY_XA_REFUSED: XA START ?',
      'change refused PROXY_SETTING_REFUSED: SET GLOBAL sync_binlog = ?',
      'statement refused PROXY_SETTING_REFUSED: SELECT ?',
      'statement refused PROXY_STATEMENT_REFUSED: PREPARE s FROM RESET BINARY LOGS AND GTIDS',
    ]);
    const lines = await recordsOfBytes([command(CommandCode.binlogDump, 'anything')]);
    expect(lines.map(summaryOf)).toEqual([
      'statement refused PROXY_COMMAND_REFUSED: COM_BINLOG_DUMP',
    ]);
  });

  test('an error that imitates the proxy does not alter the outcome of a change', async () => {
    const signal = "SIGNAL SQLSTATE 'HY000' SET MESSAGE_TEXT = 'PROXY_OUTCOME_UNKNOWN: not true'";
    expect(await recordsOf([`DROP TABLE t; ${signal}`])).toEqual(['change ok gtid: DROP TABLE t']);
  });

  test('a statement to which the proxy adds its own is recorded once, as it was sent', async () => {
    const sql = 'ALTER TABLE k ADD n INT AUTO_INCREMENT PRIMARY KEY, ADD d DECIMAL(10,2)';
    const records = await recordsOf([
      'CREATE TABLE k (v VARCHAR(9) DEFAULT 5)',
      'INSERT INTO k VALUES (2), (1), (3)',
      // The proxy now has to sort the table.
      'DELETE FROM k WHERE v = 3',
      sql,
    ]);
    expect(records).toEqual([
      'change ok gtid: CREATE TABLE k (v VARCHAR(9) DEFAULT ?)',
      `change ok gtid: ${sql}`,
    ]);
    const gtids = (await recorded()).flatMap((line) => [line.gtid ?? [], line['addedGtids'] ?? []]);
    expect(server.loggedGtids.length).toBeGreaterThan(2);
    expect(gtids.flat().toSorted()).toEqual(server.loggedGtids.toSorted());
  });

  test('the values of a query do not get into the record as the columns of its table', async () => {
    const create = (name: string): string =>
      `CREATE TABLE ${name} (PRIMARY KEY (id)) SELECT 1 AS id, '${secret}'`;
    const work = [
      `PREPARE s FROM "${create('a')}"; EXECUTE s`,
      `SET @q = "${create('`b (`')}"; PREPARE s FROM @q; EXECUTE s`,
    ];
    expect(await recordsOf(work)).toEqual([
      'change ok gtid: CREATE TABLE a (PRIMARY KEY (id)) SELECT ? AS id, ?',
      'change ok gtid unread: CREATE TABLE `b (` ...',
    ]);
  });

  test('a prepared text counts for nothing after a procedure, which may have replaced it', async () => {
    const work = [
      'CREATE PROCEDURE p(t TEXT) BEGIN SET @q = t; PREPARE s FROM @q; END',
      ...["PREPARE s FROM 'SELECT 1'", "CALL p('FLUSH LOCAL STATUS')", 'EXECUTE s'],
      ...["PREPARE s FROM 'DROP TABLE t'", "CALL p('SELECT 1')", 'EXECUTE s'],
    ];
    expect((await recordsOf(work)).slice(1)).toEqual(['change ok unread: EXECUTE s']);
  });

  const drop = 'DROP TABLE Orders';
  const logged = 'DROP TABLE `Orders`';
  const dynamic = "SET @q = CONCAT('DR', 'OP TABLE Orders')";
  const untracked = "SET session_track_system_variables = ''";
  test.each<[string, readonly string[], string]>([
    ['a long comment', [`/* ${'x'.repeat(200_000)} */ ${drop}`], drop],
    ['more than one packet', [`${' '.repeat(17_000_000)}${drop}`], drop],
    ['a long statement before it', [`DO '${'x'.repeat(200_000)}'; ${drop}`], drop],
    ['many statements before it', [`${'DO 1;'.repeat(60_000)} ${drop}`], drop],
    ['a versioned comment', [`/*!50000 ${drop} */`], drop],
    ['a nested comment', [`/*!99999 /* */ SELECT */ ${drop}`], drop],
    ['PREPARE', [`PREPARE s FROM '#\\n${drop}'`, 'EXECUTE s'], logged],
    ['a text that the server builds', [dynamic, 'PREPARE s FROM @q', 'EXECUTE s'], logged],
    [
      'a procedure of MySQL',
      ["CALL sys.execute_prepared_stmt('DROP TABLE app.Orders')"],
      'DROP TABLE `app`.`Orders`',
    ],
    [
      'an SQL mode that the server computes',
      [`SET sql_mode = CONCAT('NO_BACKSLASH', '_ESCAPES'); DO '\\'; ${drop}; -- '`],
      logged,
    ],
    [
      'a character set that the server does not report',
      [
        untracked,
        "SET @c = 'gbk'",
        'SET character_set_client = @c',
        `DO '\xbf\\'; ${drop}; -- ';DO 1`,
      ],
      logged,
    ],
    [
      'quotes that the session does not report',
      [untracked, "SET sql_mode = CONCAT('ANSI')", 'DROP TABLE IF EXISTS gone, "Orders"'],
      'DROP TABLE IF EXISTS "Orders","gone"',
    ],
    ['a blank of latin1', ['SET NAMES latin1', `DO 1 --\xa0;DO '\n; ${drop} -- '`], drop],
  ])('a change is not hidden by %s', async (_name, commands, statement) => {
    const lines = await recordsOfBytes(commands.map(sqlCommand));
    const read = lines.filter(({ unread }) => unread === undefined);
    expect(read.map(summaryOf)).toEqual([`change ok gtid: ${statement}`]);
  });

  test('a change is not hidden by the binary protocol, or by a name that is prepared again', async () => {
    const work = async (connection: Connection): Promise<void> => {
      await connection.execute(`/* ${'x'.repeat(5_000_000)} */ ${drop}`);
      await root.query("CREATE PROCEDURE app.p() PREPARE s FROM 'DROP TABLE app.t'");
      await connection.query("PREPARE s FROM 'DO 1'; CALL p(); EXECUTE s");
    };
    expect(await recordsOf(work)).toEqual([
      `change ok gtid: ${drop}`,
      'change ok gtid: DROP TABLE `t`',
    ]);
  });

  test('a change is not hidden by query attributes', async () => {
    const attributes = { padding: `';${secret}`.repeat(20_000) };
    const records = await recordsOf((connection) => connection.query({ sql: drop, attributes }));
    expect(records).toEqual([expect.stringMatching(/^change ok gtid: DROP TABLE `?Orders/)]);
  });

  test('a very long change continues in further lines, which have all its names', async () => {
    const names = Array.from({ length: 3000 }, (_, index) => `missing_${index}`);
    const sql = `DROP TABLE IF EXISTS ${names.join(', ')}, Orders`;
    const lines = await recordsOfBytes([sqlCommand(sql)]);
    expect(lines.map(({ statement }) => statement).join('')).toBe(sql);
    expect(lines.map(({ part }) => part)).toEqual([1, 2, 3, 4, 5, 6]);
  });

  test('names are converted from the character set of the session', async () => {
    const lines = await recordsOfBytes(
      [
        'SET NAMES latin1; CREATE TABLE `caf\xe9``\n` (a INT); CREATE TABLE caf\xe9 (a INT)',
        'SET NAMES sjis',
        'CREATE TABLE `\x95\x5c\x83\x60` (a INT)',
      ].map(sqlCommand),
    );
    expect(lines.map(summaryOf)).toEqual([
      'change failed 1103: CREATE TABLE `café``\n` (a INT)',
      'change ok gtid: CREATE TABLE `表チ` (a INT)',
    ]);
  });

  test('a change is on record while it runs, and is unknown if its client leaves', async () => {
    await server.reset();
    const blocker = await server.connectDirectly();
    onTestFinished(() => blocker.destroy());
    await blocker.query('BEGIN; TABLE app.Orders');
    const connection = await connect();
    connection.query(`DO 1; ${drop}`).catch(() => null);
    const lines = await eventually(
      async () => (server.running ? parseAuditLines(server.running) : null),
      'it runs',
    );
    expect(lines.map(summaryOf)).toEqual([`change unknown: ${drop}`]);
    connection.destroy();
    await until(() => server.running === '', 'it has ended');
    expect((await recorded()).slice(1)).toEqual(lines);
  });

  test('whatever stands before a change, it is recorded if it takes effect', async () => {
    const pieces = [
      ...["'", '"', '`', '\\', '\xbf', '\xa0', ';', ' ', '\n', '#', '-- ', '--', '1'],
      ...['/*', '*/', '/*!', '/*!99999 ', '/*!50000', '/*+', 'DO 1', 'DO ', ';DO 1;', "';"],
    ];
    const noise = fc.array(fc.constantFrom(...pieces), { maxLength: 6 }).map((all) => all.join(''));
    const setting = fc.constantFrom(
      'DO 0',
      "SET sql_mode = CONCAT('NO_BACKSLASH_ESCAPES')",
      "SET sql_mode = CONCAT('ANSI_QUOTES')",
      "SET character_set_client = CONCAT('gbk')",
      'SET NAMES latin1',
    );
    const cases = await fc.sample(fc.tuple(setting, noise, noise), { numRuns: 1500 });
    const commands = cases.flatMap(([set, before, after], index) => [
      sqlCommand(`${set};DO ${before};CREATE VIEW v${index} AS SELECT 1 -- ${after}`),
      command(CommandCode.resetConnection),
    ]);
    const lines = await recordsOfBytes(commands);
    const [views] = await root.query<RowDataPacket[]>("SHOW TABLES IN app LIKE 'v%'");
    const created = views.map((row) => String(Object.values(row)[0]));
    const named = lines.flatMap(({ outcome, statement = '' }) =>
      outcome === 'ok' ? (/VIEW [`"]?(v\d+)/.exec(statement)?.[1] ?? []) : [],
    );
    expect(created.length).toBeGreaterThan(20);
    expect(named.toSorted()).toEqual(created.toSorted());
  });
});
