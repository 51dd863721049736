import type { RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { readHoldings } from '../../mysql-bridge/replication/server/session-holdings.ts';
import { holdingsObstacle } from '../../proxy/core/move/obstacles.ts';
import { startTestMySql } from '../support/mysql-server.ts';
import { makeWritable } from './source-support.ts';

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
    await makeWritable(mysql);
    const node = await mysql.connect();
    await node.query(`CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY);
    CREATE PROCEDURE d.prepares() ${prepare}`);

    for (const driverStatements of [0, 1, 30]) {
      for (const [sql, obstacle] of cases) {
        const session = await mysql.connect();
        for (let at = 0; at < driverStatements; at += 1) await session.execute(`DO ${at}`);
        await session.query(sql);

        const server = await readHoldings(
          async (text) => (await node.query<RowDataPacket[]>(text))[0],
        );
        const [holdings] = (await server?.sessions([session.threadId]))?.values() ?? [];

        expect(holdings && holdingsObstacle(holdings, driverStatements), sql).toBe(obstacle);
        expect(holdings?.variables).toBe(sql.includes('@') ? 1 : 0);
      }
    }
  },
);
