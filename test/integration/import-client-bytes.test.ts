import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findObjections } from '../../cli/adopt/objections.ts';
import { FindingList } from '../../cli/import/core/findings.ts';
import { fenceCluster } from '../../cli/import/move/cluster-fence.ts';
import { CutoverRequest, holdCommandLock } from '../../cli/import/move/cutover-request.ts';
import { checkLogins, readAccountStates } from '../../cli/import/move/login-check.ts';
import { requestTable } from '../../cli/import/move/move-record.ts';
import { OldServer } from '../../cli/import/old-server.ts';
import { readDefinitions, withDetails } from '../../cli/import/snapshot/read-definitions.ts';
import { SnapshotSession } from '../../cli/import/snapshot/snapshot-session.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { eventually } from '../support/eventually.ts';
import { runAt } from '../support/followed-source.ts';
import { addressOf, sourcePassword, sourceSeries, startSource } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// What clients run and store may have any bytes. The commands' own queries must still work.

/** An emoji and bytes that are not UTF-8, with one character for each byte. */
const texts = ['\xf0\x9f\x98\x80', '\xff\xfe\x80'];
const sessions = ['utf8mb4', 'utf8', 'binary'].flatMap((names) =>
  texts.map((text) => ({ names, text })),
);

/** Each series and character set refuses some of these. */
function definitions(n: number, text: string): readonly string[] {
  return [
    `CREATE TABLE \`a${n}${text}\` (a INT)`,
    `CREATE TABLE b${n} (a VARBINARY(9) DEFAULT '${text}' COMMENT '${text}') COMMENT '${text}'`,
    `CREATE TABLE c${n} (a VARBINARY(9), b VARBINARY(20) AS (CONCAT(a, '${text}')), KEY (b))`,
    `CREATE TABLE d${n} (a VARBINARY(9) CHECK (a <> '${text}'), KEY ((CONCAT(a, '${text}'))))`,
    `CREATE VIEW e${n} AS SELECT '${text}' AS a`,
    `CREATE PROCEDURE f${n} () COMMENT '${text}' SELECT '${text}' /* ${text} */`,
    `CREATE PROCEDURE ff${n} () SELECT _binary'${text}'`,
    `CREATE TRIGGER g${n} BEFORE UPDATE ON fired FOR EACH ROW SET NEW.a = '${text}'`,
    `CREATE EVENT h${n} ON SCHEDULE EVERY 1 DAY DISABLE COMMENT '${text}' DO DO '${text}'`,
    `CREATE USER 'i${n}${text}' REQUIRE SUBJECT '${text}'`,
    `CREATE USER j${n} COMMENT '${text}'`,
  ];
}

describe.each([...sourceSeries, 'of the cluster'] as const)('MySQL %s', (series) => {
  const clients: Connection[] = [];
  let mysql: StockMySql;
  let server: OldServer;
  const run: OldServer['query'] = (sql) => server.query(sql);
  const untilRunning = (count: number) =>
    eventually(async () => {
      const rows = await run('SHOW PROCESSLIST');
      return rows.filter(({ State }) => State === 'User sleep').length === count || null;
    }, `${count} statements run`);

  async function connect(names: string): Promise<Connection> {
    const client = await createConnection({
      ...{ host: '127.0.0.1', port: mysql.port, user: 'client', password: sourcePassword },
      database: 'odd',
      charset: 'LATIN1_SWEDISH_CI',
      flags: ['-SESSION_TRACK'],
      connectAttributes: { mood: '😀' },
    });
    clients.push(client.on('error', () => undefined));
    await client.query(`SET NAMES ${names}, sql_mode = ''`);
    return client;
  }

  beforeAll(async () => {
    // Without the Performance Schema, the commands have only the process list.
    const options = ['--performance-schema=OFF'];
    mysql = await (series === 'of the cluster'
      ? StockMySql.start({ options })
      : startSource({ series, options }));
    await runAt(
      mysql,
      ...['mover', 'client'].flatMap((user) => [
        `CREATE USER IF NOT EXISTS ${user} IDENTIFIED BY '${sourcePassword}'`,
        `GRANT ALL ON *.* TO ${user}`,
      ]),
      'CREATE DATABASE odd',
      ...['fired', 'written'].map((name) => `CREATE TABLE odd.${name} (a BLOB)`),
    );
    server = await OldServer.open(addressOf(mysql));
    for (const [n, { names, text }] of sessions.entries()) {
      const client = await connect(names);
      for (const sql of definitions(n, text)) await client.query(sql).catch(() => undefined);
    }
    for (const { names, text } of sessions) {
      const client = await connect(names);
      await client.query('BEGIN');
      await client.query('INSERT INTO written VALUES (1)');
      const sql = `DO SLEEP(3600), ?, _binary'${text}'`;
      client.execute(sql, [Buffer.from(text, 'latin1')]).catch(() => undefined);
    }
    await untilRunning(sessions.length);
  });

  afterAll(async () => {
    server?.[Symbol.dispose]();
    for (const client of clients) client.destroy();
    await mysql?.[Symbol.asyncDispose]();
  });

  test('accounts and definitions are read', async () => {
    expect((await server.accounts()).map(({ name }) => name)).toContain('i0?@%');
    using session = await SnapshotSession.atSource(server);
    const read = await withDetails(session, await readDefinitions(session, ['odd']));
    expect([...new Set(read.map(({ kind }) => kind))].sort().join()).toBe(
      'event,procedure,schema,table,trigger,view',
    );
  });

  if (series === '5.7')
    test('a view that the server cannot open is named', async () => {
      await (await connect('utf8')).query(`CREATE VIEW nameless AS SELECT '${texts[0]}'`);
      using session = await SnapshotSession.atSource(server);
      await expect(readDefinitions(session, ['odd'])).rejects.toThrow(
        'cannot open view odd.nameless',
      );
    });
  else
    test('an adoption has no objection', async () => {
      const findings = new FindingList();
      await findObjections(server, {}, findings);
      expect(findings.all).toEqual([]);
    });

  test("a cutover sees the source's clients", async () => {
    const source = await readAccountStates(run);
    const target = { ...addressOf(mysql), authority: null };
    const rules = { addresses: 'any', requiresTls: false, takesCertificates: false } as const;
    const known = { source, cluster: [], toUnlock: [], rules };
    expect(await checkLogins(server, { named: [], target }, known)).toMatchObject([
      { kind: 'missing', what: expect.stringContaining('client') },
    ]);
  });

  test('the import recognizes the request of a cutover', async () => {
    await runAt(
      mysql,
      'CREATE DATABASE binraft_move',
      `CREATE TABLE ${requestTable} (id INT, token TEXT, choices TEXT, answer TEXT)`,
      `INSERT INTO ${requestTable} VALUES (1, 'a', '{}', NULL)`,
    );
    using command = await OldServer.open(addressOf(mysql));
    await holdCommandLock((sql) => command.query(sql));
    expect(await CutoverRequest.find(run)).not.toBeNull();
  });

  test('the fence ends the sessions of the imported accounts', async () => {
    await fenceCluster(run, { accounts: ['client@%'], events: [], schemas: [] });
    await untilRunning(0);
    await expect(clients[0]?.query('DO 0')).rejects.toThrow();
  });
});
