import type { Connection, RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import {
  type ObjectDigest,
  objectKey,
} from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { matchDefinitions } from '../../mysql-bridge/consistency/compare/core/match-definitions.ts';
import {
  definitionSettingsSql,
  readDefinitions,
} from '../../mysql-bridge/consistency/compare/definitions.ts';
import { lastResortMs } from '../support/eventually.ts';
import { richSchema, typedColumns } from '../support/rich-schema.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// MySQL logs CREATE TABLE … SELECT as a definition that it generates itself. A replica that runs
// that statement may print the table differently from the source.

const names = typedColumns.map(([name]) => name).filter((name) => name !== 'place');
const ofEachColumn = (expression: string): string =>
  names.map((name) => `${expression.replaceAll('#', name)} AS ${name}_`).join();
const all = ofEachColumn('#');

const queries: readonly string[] = [
  ...['MAX(#)', 'ANY_VALUE(#)', 'COUNT(#)', 'SUM(#)', 'AVG(#)', 'GROUP_CONCAT(#)'].map(
    (aggregate) => `SELECT ${ofEachColumn(aggregate)} FROM typed WHERE id < 0 GROUP BY big`,
  ),
  ...['COALESCE(#, #)', 'IF(id, #, NULL)', 'LAG(#) OVER ()', '(SELECT # FROM typed)'].map(
    (expression) => `SELECT ${ofEachColumn(expression)} FROM typed`,
  ),
  ...['typed', 'computed', 'families', 'ranked', 'united', 'converted', 'unpacked'].map(
    (name) => `SELECT * FROM ${name}`,
  ),
  'SELECT typed.* FROM parent LEFT JOIN typed USING (id)',
  `SELECT ${all} FROM typed UNION ALL SELECT ${all} FROM typed`,
  `SELECT ${all} FROM typed GROUP BY ${names.join()} WITH ROLLUP`,
  "SELECT NULL a, '' b, 1.5 c, NOW() d, X'ff' e, JSON_ARRAY() f, greet('x') g, 1 = 1",
  '(g INT AS (id + 1) STORED, UNIQUE (m)) SELECT id, MAX(title) m FROM typed GROUP BY id',
];

async function definitionsOf(connection: Connection): Promise<ReadonlyMap<string, ObjectDigest>> {
  await connection.query('USE d');
  await connection.query(definitionSettingsSql);
  const ask = async (sql: string): Promise<RowDataPacket[]> =>
    (await connection.query<RowDataPacket[]>(sql))[0];
  return new Map((await readDefinitions(ask, [])).map((one) => [objectKey(one), one]));
}

test('tables made by CREATE TABLE … SELECT compare as equal on a source and its replica', async () => {
  await using sourceServer = await StockMySql.start();
  await using replicaServer = await StockMySql.start();
  const [source, replica] = [await sourceServer.connect(), await replicaServer.connect()];
  await replica.query('SET GLOBAL server_id = 2');
  await replica.query(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1',
    SOURCE_PORT = ${sourceServer.port}, SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1`);
  await replica.query('START REPLICA');

  for (const sql of richSchema('d')) await source.query(sql);
  for (const [at, query] of queries.entries()) await source.query(`CREATE TABLE t${at} ${query}`);
  const [[row]] = await source.query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  await replica.query('DO WAIT_FOR_EXECUTED_GTID_SET(?, ?)', [row?.['gtids'], lastResortMs / 1000]);

  const [originals, copies] = [await definitionsOf(source), await definitionsOf(replica)];
  expect(originals.size).toBeGreaterThan(queries.length);
  for (const [key, original] of originals) {
    const { texts } = matchDefinitions([original, copies.get(key)]);
    expect.soft(texts[1], key).toBe(texts[0]);
  }
});
