import * as fc from 'fast-check';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ChangeBatch } from '../../node/changes/batcher.ts';
import type { ConsumerRequest } from '../../node/changes/change-stream.ts';
import type { DebeziumOptions } from '../../node/changes/debezium/debezium-format.ts';
import { type ChangeRecord, readRecordLines } from '../../node/changes/debezium/record-lines.ts';
import { columnKinds } from '../node/changes/column-arbitraries.ts';
import { startPlainPrimary } from '../node/changes/plain-primary.ts';
import { plainStream } from '../node/changes/plain-stream.ts';
import '../support/property-seed.ts';

// Debezium's format, from one real server. In test/load/flink, a real consumer reads it.

const runs = Number(process.env['PROPERTY_RUNS'] ?? 20);
let mysql: Awaited<ReturnType<typeof startPlainPrimary>>;

beforeAll(async () => {
  mysql = await startPlainPrimary();
  await run(`CREATE DATABASE shop; USE shop;
    SET sql_mode = 'ALLOW_INVALID_DATES', time_zone = '+02:00'`);
});

afterAll(() => mysql?.[Symbol.asyncDispose]());

test.each([
  ['BIT(1)', '1', 'true', 'boolean'],
  ['BIT(10)', '513', '"AQI="', 'io.debezium.data.Bits'],
  ['INT UNSIGNED', '4294967295', '4294967295', 'int64'],
  ['BIGINT', '9007199254740993', '9007199254740993', 'int64'],
  ['BIGINT UNSIGNED', '~0', '18446744073709551615', 'org.apache.kafka.connect.data.Decimal'],
  ['DECIMAL(8, 2)', '9.9', '9.90', 'org.apache.kafka.connect.data.Decimal'],
  ['DECIMAL(39, 2)', '9.9', '"9.90"', 'string'],
  ['DATE', "'1969-12-30'", '-2', 'io.debezium.time.Date'],
  ['DATE', "'2027-02-31'", 'null', 'io.debezium.time.Date'],
  ['TIME(1)', "'-25:00:00.5'", '-90000500000', 'io.debezium.time.MicroTime'],
  ['DATETIME(3)', "'1969-12-31 23:59:59.75'", '-250', 'io.debezium.time.Timestamp'],
  ['DATETIME NOT NULL', '0', '0', 'io.debezium.time.Timestamp'],
  ['DATETIME(6)', '99991231235959.999999', '253402300799999999', 'io.debezium.time.MicroTimestamp'],
  ['TIMESTAMP', '20270131030000', '"2027-01-31T01:00:00Z"', 'io.debezium.time.ZonedTimestamp'],
  [
    'POINT',
    'POINT(0, 2)',
    '{"x":0,"y":2,"wkb":"AQEAAAAAAAAAAAAAAAAAAAAAAABA","srid":null}',
    'io.debezium.data.geometry.Point',
  ],
])('the %s value %s is sent as %s', async (type, sql, json, schemaName) => {
  const cursor = await createTable(`v ${type}`);
  await run(`INSERT INTO t VALUES (${sql})`);
  for (const request of [{ cursor }, { wantsCopy: true }]) {
    const [{ value = '' } = {}] = await recordsOf(request, { hasSchema: true });
    expect(value).toContain(`"after":{"v":${json}}`);
    const [field] = JSON.parse(value).schema.fields[2].fields;
    expect([field.name ?? field.type, field.optional]).toEqual([schemaName, !/NOT/.test(type)]);
  }
});

test('the log and the initial copy give the same schema, key and values for any column', async () => {
  const column = columnKinds({
    characterSets: ['binary', 'latin1', 'utf8mb4'],
    hasVectors: Number.parseInt(mysql.installation.version, 10) >= 9,
  }).chain(({ type, value }) => value.map((sql) => ({ type, sql })));
  const withoutOrigin = ({ key, value }: ChangeRecord): unknown => [
    key,
    value.replace(/"op":"[cr]"|"snapshot":.*/gs, ''),
  ];
  const property = fc.property(fc.array(column, { minLength: 15 }), async (columns) => {
    const definitions = columns.map(({ type }, at) => `c${at} ${type}`);
    const cursor = await createTable(`__proto__ INT PRIMARY KEY, ${definitions}`);
    await run(`INSERT IGNORE INTO t VALUES (1, ${columns.map(({ sql }) => sql)})`);
    const logged = await recordsOf({ cursor }, { hasSchema: true });
    const copied = await recordsOf({ wantsCopy: true }, { hasSchema: true });
    expect(logged.map(({ value }) => JSON.parse(value).payload.op)).toEqual(['c']);
    expect(copied.map(withoutOrigin)).toEqual(logged.map(withoutOrigin));
  });
  await fc.assert(property, { numRuns: runs, endOnFailure: true });
});

test.each([false, true])(
  'a new key is a delete and an insert, and a delete has a tombstone (schema: %s)',
  async (hasSchema) => {
    const cursor = await createTable('a INT, b CHAR(2), c INT, PRIMARY KEY (b, a)');
    await run(`BEGIN; INSERT INTO t VALUES (1, 'ä\\t', 0); UPDATE t SET c = 1; UPDATE t SET a = 2;
    DELETE FROM t; COMMIT`);
    const payloadOf = (json: string): Record<string, unknown> =>
      hasSchema ? JSON.parse(json).payload : JSON.parse(json);
    const records = (await recordsOf({ cursor }, { hasSchema })).map(({ key, value }) => {
      const { op, cursor: end } =
        value === '' ? { op: 'tombstone', cursor: undefined } : payloadOf(value);
      return { key: JSON.stringify(payloadOf(key)), op, end };
    });
    const [first, second] = ['{"b":"ä\\t","a":1}', '{"b":"ä\\t","a":2}'];
    expect(records).toEqual([
      { key: first, op: 'c' },
      { key: first, op: 'u' },
      { key: first, op: 'd' },
      { key: first, op: 'tombstone' },
      { key: second, op: 'c' },
      { key: second, op: 'd', end: await now() },
      { key: second, op: 'tombstone' },
    ]);
  },
);

test('a table without a primary key has neither keys nor tombstones', async () => {
  const cursor = await createTable('a INT');
  await run('INSERT INTO t VALUES (1); UPDATE t SET a = 2; DELETE FROM t');
  const records = await recordsOf({ cursor });
  expect(records.map(({ key, value }) => key + JSON.parse(value).op)).toEqual(['c', 'u', 'd']);
});

test.each([
  'TRUNCATE t',
  'ALTER TABLE t TRUNCATE PARTITION p0',
  'ALTER TABLE t MODIFY a INT UNSIGNED',
  'DROP TABLE t; CREATE TABLE t (a INT)',
  'CREATE TABLE new (a INT); RENAME TABLE t TO old, new TO t',
])('the stream ends at %s, with a way past it', async (sql) => {
  const cursor = await createTable('a INT');
  await run(`ALTER TABLE t PARTITION BY HASH (a); INSERT INTO t VALUES (1); ${sql};
    INSERT INTO t VALUES (2)`);
  const earlier: ChangeBatch[] = [];
  const error = await Array.fromAsync(streamOf({ cursor }), (batch) => earlier.push(batch)).catch(
    (thrown) => thrown,
  );
  expect(error.code).toBe('CHANGES_ROWS_REMOVED');
  expect(rowsOf(earlier)).toEqual([{ a: 1 }]);
  const later = await Array.fromAsync(streamOf({ cursor: error.message.split(' ').at(-1) }));
  expect(rowsOf(later)).toEqual([{ a: 2 }]);

  const all = await Array.fromAsync(streamOf({ cursor, keepsGoing: true }));
  expect(rowsOf(all)).toEqual([{ a: 1 }, { a: 2 }]);
  expect(all.flatMap(({ warnings = [] }) => warnings)).toEqual([
    expect.stringContaining('changes the definition'),
    expect.stringMatching(/removes or replaces rows|may change values/),
  ]);
});

test('the stream ends where a list partition loses the rows of a value', async () => {
  const cursor = await createTable('a INT');
  await run(`ALTER TABLE t PARTITION BY LIST (a) (PARTITION p VALUES IN (1, 2));
    INSERT INTO t VALUES (1), (2);
    ALTER TABLE t REORGANIZE PARTITION p INTO (PARTITION p VALUES IN (1))`);
  expect(await recordsOf({ wantsCopy: true })).toHaveLength(1);
  await expect(recordsOf({ cursor })).rejects.toMatchObject({ code: 'CHANGES_ROWS_REMOVED' });
});

test.each([
  ['ADD b INT', false],
  ["ADD COLUMN b ENUM('not null') NULL DEFAULT NULL AFTER a, ADD INDEX (a)", false],
  ['MODIFY s VARCHAR(99) NOT NULL, ALGORITHM = COPY', false],
  ['CHANGE COLUMN s s TEXT, ALTER a SET DEFAULT 1', false],
  ['CONVERT TO CHARACTER SET latin1', false],
  ['ADD CONSTRAINT c CHECK (a IS NOT NULL), ENGINE = InnoDB', false],
  ['ADD b INT NOT NULL', true],
  ['ADD (b INT, c INT DEFAULT 5)', true],
  ['ADD INDEX (a), ADD b INT AS (a + 1)', true],
  ['MODIFY a DECIMAL(5, 1)', true],
  ['CHANGE a a INT', true],
  ['CONVERT TO CHARACTER SET binary', true],
])('ALTER TABLE t %s ends the stream only if rows get other values: %s', async (clause, ends) => {
  await createTable('a DECIMAL(5, 2), s VARCHAR(9)');
  await run("INSERT INTO t VALUES (1.25, 'ä')");
  const cursor = await now();
  await run(
    `SET @mode = @@sql_mode, sql_mode = DEFAULT; ALTER TABLE t ${clause}; SET sql_mode = @mode`,
  );
  const [copied] = rowsOf(await Array.fromAsync(streamOf({ wantsCopy: true })));
  const values = Object.values(copied ?? {}).filter((value) => value !== null);
  expect(values.join() !== '1.25,ä').toBe(ends);
  const outcome = await recordsOf({ cursor }).catch(({ code }) => code);
  expect(outcome).toEqual(ends ? 'CHANGES_ROWS_REMOVED' : []);
});

test('zero dates give one warning', async () => {
  const cursor = await createTable('day DATE');
  await run('INSERT INTO t VALUES (0); INSERT INTO t VALUES (0)');
  const batches = await Array.fromAsync(streamOf({ cursor }));
  expect(batches.flatMap(({ warnings = [] }) => warnings)).toEqual([
    expect.stringContaining('shop.t.day holds 0000-00-00'),
  ]);
});

async function run(sql: string): Promise<void> {
  await mysql.session.query(sql);
}

async function now(): Promise<string> {
  const [rows] = await mysql.session.query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  return String(rows[0]?.['gtids']);
}

/** Returns the cursor after it. */
async function createTable(definitions: string): Promise<string> {
  await run(`DROP TABLE IF EXISTS t; CREATE TABLE t (${definitions})`);
  return await now();
}

function streamOf(
  request: Partial<ConsumerRequest>,
  options: Partial<DebeziumOptions> = {},
): AsyncIterable<ChangeBatch> {
  const usual = { layout: 'table-key-value', hasSchema: false } as const;
  return plainStream(mysql, { tables: ['shop.t'], debezium: { ...usual, ...options }, ...request });
}

async function recordsOf(...args: Parameters<typeof streamOf>): Promise<readonly ChangeRecord[]> {
  return (await Array.fromAsync(streamOf(...args))).flatMap(({ lines }) => readRecordLines(lines));
}

function rowsOf(batches: readonly ChangeBatch[]): readonly unknown[] {
  const records = batches.flatMap(({ lines }) => readRecordLines(lines));
  return records.map(({ value }) => JSON.parse(value).after);
}
