import fc from 'fast-check';
import type { Connection, ConnectionOptions, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { latin1, utf8 } from '../../base/bytes.ts';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { FoundTransaction } from '../../mysql-bridge/formats/sql/found-transaction.ts';
import { usualDialect } from '../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ProxyAudit } from '../../proxy/options.ts';
import { nodeId } from '../../raft/core/types.ts';
import { command } from '../proxy/core/wire.ts';
import { type AuditLine, parseAuditLines, summaryOf } from '../support/audit-lines.ts';
import { eventually, until } from '../support/eventually.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import {
  rawDialogue,
  scalarOf,
  serve,
  startAppServer,
  startProxy,
  type TestProxy,
} from './proxy-support.ts';

// What the proxy records of sessions on a real server. All statements of `watched` are recorded.

let mysql: TestMySql;
let root: Connection;
const proxies: Record<string, TestProxy> = {};
let text = '';
let running = '';
const secret = 'hunter2';
/** Its record needs a lookup in the log, so it comes after all others. */
const lastStatement = "PREPARE s FROM 'DROP TABLE IF EXISTS app.last_statement'; EXECUTE s";

function auditOf(node: string): ProxyAudit {
  return {
    settings: { node, everyStatementOf: ['watched'] },
    write: (_, batch) => {
      text += batch.lines;
      running = batch.running ?? running;
    },
    findTransaction,
  };
}

/** Asks the server's binlog, where a node asks its Raft log. */
async function findTransaction(gtid: string): Promise<FoundTransaction> {
  const [files] = await root.query<RowDataPacket[]>('SHOW BINARY LOGS');
  const [events] = await root.query<RowDataPacket[]>('SHOW BINLOG EVENTS IN ?', [
    files.at(-1)?.['Log_name'],
  ]);
  const at = events.findIndex(({ Info }) => Info.endsWith(`'${gtid}'`));
  const [, schema = '', sql = ''] =
    /^(?:use `(\w+)`; )?(.*)$/s.exec(events[at + 1]?.['Info']) ?? [];
  if (at === -1) return null;
  if (sql === 'BEGIN') return 'rows';
  // The listing lacks the SQL mode, but the server's own quotes show it.
  const dialect = { ...usualDialect, hasAnsiQuotes: /(?:VIEW|EXISTS) "/.test(sql) };
  return { text: utf8(sql), collation: 45, dialect, schema };
}

beforeAll(async () => {
  mysql = await startAppServer(1);
  root = await mysql.connect();
  await root.query(`CREATE USER watched IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO watched;
    GRANT GRANT OPTION ON *.* TO app`);
  const leader = await startProxy({ ...mysql.logins, workers: 1, audit: auditOf('n1') });
  const follower = await startProxy({ workers: 1, audit: auditOf('n2') });
  serve(leader, mysql);
  const port = leader.proxy.ports.forwardReadWrite;
  const target = { kind: 'remote', nodeId: nodeId('n1'), host: '127.0.0.1', port } as const;
  follower.proxy.setView({ readWrite: target, readOnly: null });
  Object.assign(proxies, { n1: leader, n2: follower });
}, 240_000);
afterAll(async () => {
  for (const proxy of Object.values(proxies)) await proxy[Symbol.asyncDispose]();
  await mysql?.[Symbol.asyncDispose]();
});

async function reset(): Promise<void> {
  await root.query(`DROP DATABASE app; CREATE DATABASE app; DROP USER IF EXISTS bob, eve;
    CREATE TABLE app.t (id INT PRIMARY KEY, v TEXT); CREATE TABLE app.Orders (id INT PRIMARY KEY);
    FLUSH BINARY LOGS`);
  text = '';
}

/** The records before those of `lastStatement`. */
async function recorded(): Promise<readonly AuditLine[]> {
  await until(() => text.includes('`last_statement`'), 'the last record is there');
  expect(text).not.toContain(secret);
  return parseAuditLines(text).filter(({ statement }) => !statement?.includes('last_statement'));
}

describe.each([
  ['at the leader', 'n1'],
  ['through a follower', 'n2'],
])('%s', (_title, node) => {
  const connect = (options: Partial<ConnectionOptions> = {}): Promise<Connection> =>
    (proxies[node] as TestProxy).connect({ database: 'app', ...options });

  /** The summaries of the records that the work leaves after the login. */
  async function recordsOf(
    work: readonly string[] | ((connection: Connection) => Promise<unknown>),
    options: Partial<ConnectionOptions> = {},
  ): Promise<readonly string[]> {
    await reset();
    const connection = await connect(options);
    if (typeof work === 'function') await work(connection);
    else for (const sql of work) await connection.query(sql).catch(() => null);
    await connection.query(lastStatement);
    await connection.end();
    return (await recorded()).filter(({ audit }) => audit !== 'login').map(summaryOf);
  }

  async function recordsOfBytes(commands: readonly Uint8Array[]): Promise<readonly AuditLine[]> {
    await reset();
    const end = [command(CommandCode.resetConnection), sqlCommand(lastStatement)];
    const all = [command(CommandCode.initDb, 'app'), ...commands, ...end];
    await rawDialogue(proxies[node]?.proxy.ports.readWrite ?? 0, all, { deprecatesEof: true });
    return (await recorded()).slice(1);
  }

  test('a change has its time, node, session, account, client, schema and GTID, once', async () => {
    const before = Date.now();
    let port = 0;
    let executed = '';
    await recordsOf(async (connection) => {
      port = Reflect.get(connection, 'connection').stream.localPort;
      await connection.query('drop  table /* why */ Orders');
      executed = String(await scalarOf(root, 'SELECT @@gtid_executed'));
    });
    const [login, drop, ...others] = await recorded();
    const who = { node, port: 'read-write', account: 'app', client: `127.0.0.1:${port}` };
    const common = { ...who, time: expect.any(String), session: login?.session, schema: 'app' };
    expect(login).toEqual({ ...common, audit: 'login', outcome: 'ok' });
    expect(drop).toEqual({
      ...common,
      audit: 'change',
      statement: 'drop table Orders',
      outcome: 'ok',
      gtid: executed.replace(/:1-/, ':'),
    });
    expect(others).toEqual([]);
    expect(Date.parse(drop?.time ?? '')).toBeGreaterThanOrEqual(before);
  });

  test('failed logins and changes of user are recorded', async () => {
    await reset();
    await expect(connect({ password: secret })).rejects.toThrow('Access denied');
    await expect(connect({ user: 'binraft' })).rejects.toThrow('Access denied');
    await expect(connect({ user: 'x"}\n{"audit":"\u2028' })).rejects.toThrow('Access denied');
    const connection = await connect();
    await connection.changeUser({ user: 'watched', password: 'secret', database: 'app' });
    await connection.query('DO 1');
    await connection.query(lastStatement);
    expect((await recorded()).map((line) => `${line.account} ${summaryOf(line)}`)).toEqual([
      'app login failed 1045',
      'binraft login failed PROXY_ACCESS_DENIED',
      'x"}\n{"audit":"\u2028 login failed 1045',
      'app login ok',
      'watched login ok',
      'watched statement ok: DO ?',
    ]);
    expect(text).not.toContain('\u2028');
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
      'change failed 1064: ...',
      'change failed 1064: ...',
      'change refused PROXY_STATEMENT_REFUSED: CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD ...',
      'change refused PROXY_ACCOUNT_PROTECTED: ALTER USER binraft IDENTIFIED ...',
      "change ok gtid: ALTER USER 'bob'@'%' IDENTIFIED WITH ? AS ?",
      "change ok gtid: ALTER USER 'eve'@'%' IDENTIFIED WITH ? AS ?",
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

  test('refusals are recorded, whichever node makes them', async () => {
    const work = [
      'DO 1; SHUTDOWN',
      "XA START 'a'",
      'SET GLOBAL sync_binlog = 0',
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
    const records = await recordsOf(['CREATE TABLE k (v VARCHAR(9) DEFAULT 5)', sql]);
    expect(records).toEqual([
      'change ok gtid: CREATE TABLE k (v VARCHAR(9) DEFAULT ?)',
      `change ok gtid: ${sql}`,
    ]);
  });

  const drop = 'DROP TABLE Orders';
  const logged = 'DROP TABLE `Orders`';
  const dynamic = "SET @q = CONCAT('DR', 'OP TABLE Orders')";
  const untracked = "SET session_track_system_variables = ''";
  test.each<[string, readonly string[], string]>([
    ['a long comment', [`/* ${'x'.repeat(200_000)} */ ${drop}`], drop],
    ['more than one packet', [`${' '.repeat(17_000_000)}${drop}`], drop],
    ['a long statement before it', [`DO '${'x'.repeat(200_000)}'; ${drop}`], logged],
    ['many statements before it', [`${'DO 1;'.repeat(60_000)} ${drop}`], logged],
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
    ['a blank of latin1', ['SET NAMES latin1', `DO 1 --\xa0;DO '\n; ${drop} -- '`], logged],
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
    await reset();
    const blocker = await mysql.connect();
    onTestFinished(() => blocker.destroy());
    await blocker.query('BEGIN; TABLE app.Orders');
    const connection = await connect();
    connection.query(`DO 1; ${drop}`).catch(() => null);
    const lines = await eventually(
      async () => (running ? parseAuditLines(running) : null),
      'it runs',
    );
    expect(lines.map(summaryOf)).toEqual([`change unknown: ${drop}`]);
    connection.destroy();
    await until(() => running === '', 'it has ended');
    expect(parseAuditLines(text).slice(1)).toEqual(lines);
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
    const cases = fc.sample(fc.tuple(setting, noise, noise), 1500);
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

function sqlCommand(sql: string): Uint8Array {
  return command(CommandCode.query, latin1(sql));
}
