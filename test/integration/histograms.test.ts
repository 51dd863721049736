import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { HistogramManager } from '../../mysql-bridge/server-state/histograms/histogram-manager.ts';
import { ArrayRaft } from '../support/array-raft.ts';
import { eventually } from '../support/eventually.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// One server plays each primary in turn. The log is empty, so only the records count.

const clock = new SystemClock();
const columns = 'number, price, day, word, story, `kä``se`';
let server: StockMySql;
let root: Connection;

beforeAll(async () => {
  server = await StockMySql.start();
  root = await server.connect();
});

afterAll(() => server?.[Symbol.asyncDispose]());

beforeEach(async () => {
  await run(
    'DROP TABLE IF EXISTS mysql.binraft_histograms',
    'DROP DATABASE IF EXISTS shop',
    'CREATE DATABASE shop CHARSET utf8mb4',
    `CREATE TABLE shop.t (id INT PRIMARY KEY, number BIGINT UNSIGNED, price DOUBLE, day DATETIME(6),
       word VARCHAR(9), story TEXT, \`kä\`\`se\` BLOB)`,
    `INSERT INTO shop.t VALUES (1, ~0, 1e0 / 3, NOW(6), '😀''', 'a', x'ff'), (2, 1, 2, NULL, '', '', '')`,
  );
});

async function run(...statements: readonly string[]): Promise<RowDataPacket[]> {
  let rows: RowDataPacket[] = [];
  for (const sql of statements) [rows] = await root.query<RowDataPacket[]>(sql);
  return rows;
}

async function becomePrimary(): Promise<Disposable> {
  const endpoint = { kind: 'port', port: server.port } as const;
  const connect = () => new SqlConnection({ user: 'root', password: '', endpoint }, clock);
  const log = new ArrayRaft();
  const manager = new HistogramManager({ connect, log, clock, logger: silentLogger });
  await manager.start();
  return { [Symbol.dispose]: () => manager.stop() };
}

function histograms(): Promise<RowDataPacket[]> {
  return run(`SELECT column_name AS name, CAST(JSON_REMOVE(histogram, '$."last-updated"') AS CHAR)
    FROM information_schema.COLUMN_STATISTICS ORDER BY 1`);
}

/** Lets a primary work until its records are those of its dictionary. */
async function serve(): Promise<void> {
  using _primary = await becomePrimary();
  const all = (table: string) =>
    run(`SELECT column_name AS name, CAST(histogram AS CHAR) AS json FROM ${table}
      ORDER BY HEX(column_name)`).then((rows) => JSON.stringify(rows));
  await eventually(async () => {
    const recorded = await all('mysql.binraft_histograms');
    return recorded === (await all('information_schema.COLUMN_STATISTICS')) || null;
  }, 'the records are current');
}

test('a new primary gets the histograms of each type, with their settings, and no others', async () => {
  await run(
    `ANALYZE LOCAL TABLE shop.t UPDATE HISTOGRAM ON ${columns}`,
    'ANALYZE TABLE shop.t UPDATE HISTOGRAM ON price WITH 1 BUCKETS /*!80400 AUTO UPDATE */',
    'ANALYZE TABLE shop.t DROP HISTOGRAM ON word',
  );
  const before = await histograms();
  await serve();
  await run(
    `ANALYZE TABLE shop.t DROP HISTOGRAM ON ${columns}`,
    'ANALYZE TABLE shop.t UPDATE HISTOGRAM ON word, day WITH 3 BUCKETS',
  );

  await serve();

  expect(before).toHaveLength(5);
  expect(await histograms()).toEqual(before);
});

test('a record that no longer fits its table does not hold up the others', async () => {
  await run('ANALYZE TABLE shop.t UPDATE HISTOGRAM ON day, number, word');
  await serve();
  await run(
    'ANALYZE TABLE shop.t DROP HISTOGRAM ON day, number, word',
    'ALTER TABLE shop.t DROP day, MODIFY number CHAR(30)',
  );

  await serve();

  expect(await histograms()).toMatchObject([{ name: 'number' }, { name: 'word' }]);
});

test('a stop ends a load, and a histogram is given up after two primaries', async () => {
  await run('ANALYZE TABLE shop.t UPDATE HISTOGRAM ON day, word');
  await serve();
  await run('ANALYZE TABLE shop.t DROP HISTOGRAM ON day, word');
  const untilLoads = (count: number) =>
    eventually(async () => {
      const sql = "SELECT 1 FROM information_schema.PROCESSLIST WHERE info LIKE 'ANALYZE%'";
      return (await run(sql)).length === count || null;
    }, `${count} loads run`);

  await run('LOCK TABLES shop.t WRITE');
  for (const _ of ['first', 'second']) {
    const primary = await becomePrimary();
    await untilLoads(1);
    primary[Symbol.dispose]();
    await untilLoads(0);
  }
  await run('UNLOCK TABLES');
  await serve();

  expect(await histograms()).toMatchObject([{ name: 'word' }]);
});
