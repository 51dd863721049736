import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import type { StatementBatch } from '../../mysql-bridge/formats/sql/committed-statement.ts';
import { statementFeed } from '../../node/wiring/audit-wiring.ts';
import { until } from '../support/eventually.ts';
import { RealBridge } from './real-bridge.ts';

let node: RealBridge;
let session: Connection;
const batches: StatementBatch[] = [];

beforeAll(async () => {
  node = await RealBridge.primary();
  const followStatements = (batch: StatementBatch): void => void batches.push(batch);
  statementFeed({ followStatements }, { raft: node.raft, clock: new SystemClock() });
  session = await node.mysql.connect();
  await found('CREATE DATABASE dé', 'USE dé', 'CREATE TABLE t (id SERIAL PRIMARY KEY, b LONGBLOB)');
});
afterAll(() => node[Symbol.asyncDispose]());

/** Runs the statements, and looks up the last transaction. */
async function found(...statements: readonly string[]): Promise<unknown> {
  await node.committing(async () => {
    for (const sql of statements) await session.query(sql);
  });
  const [[row]] = await session.query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  const gtid = String(row?.['gtids']).replace(/:\d+-/, ':');
  const { commitIndex } = node.raft.status;
  await until(() => batches.at(-1)?.upTo === commitIndex, 'the feed has read the log');
  const result = batches.flatMap((batch) => batch.statements).find((one) => one.gtid === gtid);
  return result ? { ...result, text: Buffer.from(result.text).toString() } : 'rows';
}

test('a statement that was built on the server is found, with its schema', async () => {
  const build = "SET @sql = CONCAT('CREATE ', 'TABLE a (id INT PRIMARY KEY)')";
  expect(await found(build, 'PREPARE s FROM @sql', 'EXECUTE s')).toMatchObject({
    text: 'CREATE TABLE a (id INT PRIMARY KEY)',
    schema: 'dé',
    connectionId: session.threadId,
    isOwnTerm: true,
    isCut: false,
    dialect: { hasEscapes: true, hasAnsiQuotes: false, characterSet: null },
  });
});

test('an account statement and CREATE TABLE … SELECT are statements', async () => {
  expect(await found('CREATE USER bob')).toMatchObject({
    text: expect.stringMatching(/^CREATE USER 'bob'/),
  });
  expect(await found('CREATE TABLE b (PRIMARY KEY (id)) SELECT 1 AS id')).toMatchObject({
    text: expect.stringMatching(/^CREATE TABLE `b`/),
  });
});

test('changes of rows are not statements, whatever their size', async () => {
  const insert = 'INSERT INTO t VALUES ()';
  expect(await found(insert)).toBe('rows');
  expect(await found('BEGIN', insert, 'SAVEPOINT s', insert, 'COMMIT')).toBe('rows');
  expect(await found("INSERT INTO t (b) VALUES (REPEAT('x', 5000000))")).toBe('rows');
});

test('a statement that spans log entries is whole, up to 16 MiB', async () => {
  const padded = (name: string, bytes: number): string =>
    `CREATE TABLE /* ${'x'.repeat(bytes)} */ ${name} (id INT PRIMARY KEY)`;
  const sql = padded('c', 5_000_000);
  const before = node.raft.status.lastIndex;
  const { text } = Object(await found(sql));
  expect(node.raft.status.lastIndex - before).toBeGreaterThan(1);
  expect(text === sql).toBe(true);
  expect(Object(await found(padded('d', 20_000_000))).isCut).toBe(true);
});

test('the dialect is that of the session', async () => {
  const settings = "SET NAMES sjis, sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES'";
  expect(await found(settings, 'CREATE TABLE "e" (id INT PRIMARY KEY)')).toMatchObject({
    collation: 13,
    dialect: { hasEscapes: false, hasAnsiQuotes: true, characterSet: expect.anything() },
  });
});
