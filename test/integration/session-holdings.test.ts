import { expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { holdingsObstacle, unreported } from '../../proxy/core/move/obstacles.ts';
import { HoldingsService } from '../../proxy/holdings-service.ts';
import { eventually } from '../support/eventually.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { clock, makeWritable } from './source-support.ts';

const prepare = "PREPARE s FROM 'DO 1'";
const named = 'it has a statement from PREPARE';
const cases = [
  ['DO 1', null],
  ['SET @a = 1', null],
  [prepare, named],
  [`${prepare}; DEALLOCATE PREPARE s`, null],
  ['CALL d.prepares()', named],
  ['CALL d.prepares(); DROP PREPARE s', null],
  ['HANDLER d.t OPEN', 'it has a table open with HANDLER'],
  ['HANDLER d.t OPEN; HANDLER t CLOSE', null],
] as const;

function adminOf({ account, installation: { version }, server }: TestMySql): Promise<MySqlAdmin> {
  return MySqlAdmin.connect({ adminPort: server.adminPort, account, version, clock });
}

test.each([
  ['without statistics', false, {}],
  ['with statistics', true, {}],
  ['with instruments for threads', false, { performance_schema_instrument: 'thread/%=ON' }],
  ['with some instruments off', true, { performance_schema_instrument: 'statement/sp/%=OFF' }],
  ['with a full list', true, { performance_schema_max_prepared_statements_instances: '8' }],
])(
  'only what a session holds keeps it from moving, %s',
  async (_, performanceSchema, extraOptions) => {
    await using mysql = await startTestMySql({ tuning: { performanceSchema, extraOptions } });
    await using admin = await adminOf(mysql);
    await makeWritable(mysql);
    const node = await mysql.connect();
    await node.query(`CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY);
    CREATE PROCEDURE d.prepares() ${prepare}`);

    for (const driverStatements of [0, 1, 30]) {
      for (const [sql, obstacle] of cases) {
        const session = await mysql.connect();
        for (let at = 0; at < driverStatements; at += 1) await session.execute(`DO ${at}`);
        await session.query(sql);

        const seen = { statementsOnServer: driverStatements, mayHaveNamedObjects: true };

        // With a limit of 0, the node cannot prepare a statement of its own.
        for (const limit of ['0', 'DEFAULT']) {
          await node.query(`SET GLOBAL max_prepared_stmt_count = ${limit}`);
          const server = await admin.readHoldings();
          const [holdings] = (await server?.sessions([session.threadId]))?.values() ?? [];

          expect(holdings && holdingsObstacle(holdings, seen), sql).toBe(obstacle);
          expect(holdings?.variables).toBe(sql.includes('@') ? 1 : 0);
        }
      }
    }
  },
);

test.each(['Prepared_statement::infrastructure', 'THD::handler_tables_hash'])(
  'if %s is not counted, only the sessions that depend on it cannot move',
  async (name) => {
    await using mysql = await startTestMySql();
    await using admin = await adminOf(mysql);
    const session = await mysql.connect();
    await session.query(
      `UPDATE performance_schema.setup_instruments SET ENABLED = 'NO' WHERE NAME = 'memory/sql/${name}'`,
    );

    const [holdings] =
      (await (await admin.readHoldings())?.sessions([session.threadId]))?.values() ?? [];

    const obstacles = [false, true].map(
      (mayHaveNamedObjects) =>
        holdings && holdingsObstacle(holdings, { statementsOnServer: 0, mayHaveNamedObjects }),
    );
    expect(obstacles).toEqual([null, unreported]);
  },
);

test('a dry run reports no obstacle for a session that has just ended', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);
  const gone = {
    connectionId: 9999,
    port: 'read-write',
    user: 'app',
    client: '',
    isSecure: false,
    busyMs: null,
    ageMs: 0,
    endsBecause: null,
  } as const;
  const list = { sessions: [gone], total: 1 };

  expect(await new HoldingsService(() => admin.readHoldings()).addObstacles(list)).toEqual(list);
});

test('a lock is lasting only if it outlives its statement and its transaction', async () => {
  await using mysql = await startTestMySql();
  await using admin = await adminOf(mysql);
  await makeWritable(mysql);
  const root = await mysql.connect();
  await root.query(`CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); CREATE TABLE d.u LIKE d.t; CREATE TABLE d.v LIKE d.t;
    CREATE USER app; GRANT ALL ON *.* TO app; SET GLOBAL rpl_semi_sync_source_enabled = ON`);
  const server = await admin.readHoldings();

  // Nobody acknowledges the commits, so the writes keep their locks.
  for (const [sql, kind] of [
    ["DO GET_LOCK('job', 0)", 'lasting'],
    ["DO GET_LOCK('job', 600)", 'some'],
    ['LOCK TABLES d.u READ', 'lasting'],
    ['HANDLER d.u OPEN', 'lasting'],
    ['INSERT INTO d.t VALUES (1)', 'some'],
    ['ALTER TABLE d.v ADD n INT', 'some'],
  ] as const) {
    const session = await createConnection({ socketPath: mysql.server.socketPath, user: 'app' });
    session.on('error', () => undefined);
    const answer = session.query(sql).catch(() => undefined);
    const waits = async () => {
      const [rows] = await root.query(
        `SELECT command, state FROM information_schema.processlist WHERE id = ${session.threadId}`,
      );
      const state = kind === 'lasting' ? /Sleep/ : /User lock|semi-sync ACK|handler commit/;
      return state.exec(JSON.stringify(rows));
    };
    // MySQL sends its answer a moment before it marks the session as idle.
    if (kind === 'lasting') await answer;
    await eventually(waits, `the session of ${sql} waits`);

    expect((await server?.locks())?.get(session.threadId), sql).toBe(kind);
  }
});
