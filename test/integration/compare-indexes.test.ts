import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import type { CheckReport } from '../../mysql-bridge/consistency/compare/check-report.ts';
import {
  type CheckRunOptions,
  runCheck,
} from '../../mysql-bridge/consistency/compare/check-run.ts';
import { CompareSession } from '../../mysql-bridge/consistency/compare/compare-session.ts';
import type { RowPosition } from '../../mysql-bridge/consistency/compare/row-check.ts';
import type { Key } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { SchemaNode } from './schema-node.ts';

const clock = new SystemClock();
const ids = ['n1', 'n2', 'n3'];
const numbers = (count: number): string =>
  `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`;
/** 20:00 UTC, in any zone. */
const evening = 'FROM_UNIXTIME(1767297600)';
let mysql: TestMySql;
let root: Connection;
let session: CompareSession;
let nodes: readonly SchemaNode[];

beforeAll(async () => {
  mysql = await startTestMySql();
  root = await mysql.connect();
  await root.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF, GLOBAL read_only = OFF');
  await root.query('SET cte_max_recursion_depth = 10000, sql_generate_invisible_primary_key = OFF');
  await root.query("SET sql_mode = 'ALLOW_INVALID_DATES'");
  await root.query('SET NAMES utf8mb4 COLLATE utf8mb4_bin');
  const endpoint = { kind: 'port', port: mysql.server.adminPort } as const;
  const connect = (): SqlConnection => new SqlConnection({ ...mysql.account, endpoint }, clock);
  session = new CompareSession(connect, clock);
  await session.open();
  nodes = ids.map((id) => new SchemaNode(id, new CompareSession(connect, clock)));
  for (const node of nodes) await node.session.open();
  await onEach('CREATE DATABASE # CHARSET utf8mb4');
});

afterAll(async () => {
  for (const one of [session, ...nodes.map((node) => node.session)]) one.close();
  await mysql[Symbol.asyncDispose]();
});

test.for([
  'PRIMARY KEY (id), KEY k ((DATE(seen)))',
  'PRIMARY KEY (id), KEY k (note, (HOUR(seen)) DESC) INVISIBLE',
  "PRIMARY KEY (id), UNIQUE k ((DATE_FORMAT(seen, 'ä''\\\\? %d')), id)",
  'PRIMARY KEY (id), day DATE AS (seen), KEY k (day)',
  'UNIQUE u (id), KEY k ((DATE(seen)))',
  'KEY k ((DATE(seen)))',
])('an entry that both replicas computed in another zone is found: %s', async (keys) => {
  await writeInZones(keys, ['+00:00', '+09:00', '+09:00']);
  expect(await check()).toMatchObject({
    differences: [
      { what: 'index', index: { name: 'k' }, verdict: 'followers-odd', odd: ['n2', 'n3'] },
    ],
    rebuilds: [{ node: 'n2' }, { node: 'n3' }],
  });
  expect(nodes[1]?.repairRequests.splice(0)).toEqual(['differs']);

  await writeInZones(keys, ['+09:00', '+09:00', '+09:00']);
  expect(await check()).toMatchObject({ outcome: 'equal' });
});

test.for(['KEY k ((HOUR(seen)))', 'h INT AS (HOUR(seen)), KEY k (h)'])(
  'the majority decides where no server has used UTC: %s',
  async (key) => {
    await writeInZones(`PRIMARY KEY (id), ${key}`, ['+01:00', '+02:00', '+02:00']);
    expect(await check()).toMatchObject({
      differences: [{ verdict: 'primary-odd' }],
      rebuilds: [],
    });
  },
);

test('a write that has reached only one server yet is not a difference in a computed index', async () => {
  await writeInZones(
    'PRIMARY KEY (id), day DATE AS (seen), KEY k (day)',
    ids.map(() => '+09:00'),
  );
  const write = 'UPDATE #.t SET seen = seen + INTERVAL 1 DAY WHERE id = 10';
  const [primary, , last] = nodes;
  if (primary === undefined || last === undefined) throw new Error('there are three nodes');
  await root.query(write.replace('#', 'n1'));
  primary.beforeView = () => onEach(write, ['n2', 'n3']);
  last.beforeView = () => onEach(write, ['n1']);

  const report = await check();

  for (const node of nodes) node.beforeView = null;
  expect(report).toMatchObject({ outcome: 'equal' });
});

test.for([
  ['v', 'UPDATE #.t SET v = NULL WHERE id = 5'],
  ['v', 'UPDATE #.t SET id = 11 WHERE id = 5'],
  ['v(3)', "UPDATE #.t SET v = 'other' WHERE id = 5"],
] as const)('a lost write to the index (%s) is found: %s', async ([key, write]) => {
  await create(`(id INT PRIMARY KEY, v VARCHAR(9), KEY k (${key}))`);
  await onEach(`INSERT INTO #.t ${numbers(10)} SELECT i, i FROM n`);
  const [[index]] = await root.query<RowDataPacket[]>(`SELECT PAGE_NO AS page
    FROM information_schema.INNODB_INDEXES i JOIN information_schema.INNODB_TABLES t USING (TABLE_ID)
    WHERE t.NAME = 'n3/t' AND i.NAME = 'k'`);
  const start = Number(index?.['page']) * 16_384;
  const path = join(mysql.directory, 'data', 'n3', 't.ibd');
  const flushed = async (): Promise<Buffer> => {
    await root.query('FLUSH TABLES n3.t FOR EXPORT');
    return await readFile(path).finally(() => root.query('UNLOCK TABLES'));
  };
  const before = await flushed();
  await onEach(write);
  const after = await flushed();
  before.copy(after, start, start, start + 16_384);
  await root.query('ALTER TABLE n3.t DISCARD TABLESPACE');
  await writeFile(path, after);
  await root.query('ALTER TABLE n3.t IMPORT TABLESPACE');

  expect(await check()).toMatchObject({ differences: [{ what: 'index', odd: ['n3'] }] });
  expect(nodes[2]?.repairRequests.at(-1)).toBe('rebuild');
});

test.for([
  ['INT', 'NULLIF(i % 3, 0)'],
  ['VARCHAR(9)', "ELT(i % 5, 'NULL', '', 'a', 'A')"],
  ['DATE', "ELT(i % 4, '0000-00-00', '2026-02-31', '2026-00-01')"],
  ['TIMESTAMP NULL', `ELT(i % 3, '0000-00-00', ${evening})`],
  ['YEAR', 'IF(i % 2, 0, 2000)'],
] as const)('the ranges of an index on %s cover each entry once', async ([type, value]) => {
  await create(`(id INT PRIMARY KEY, v ${type}, KEY k (v))`);
  await root.query(`INSERT INTO n1.t ${numbers(100)} SELECT i, ${value} FROM n`);
  await session.openView();
  const through = { index: 'k', method: 'scan', isComputed: false } as const;
  const table = { schema: 'n1', name: 't', through };
  const counts: number[] = [];
  let after: Key | null = null;
  do {
    const { key: upTo } = await session.nextKey(table, after, 15);
    counts.push((await session.hash(table, { after, upTo })).rows);
    after = upTo;
  } while (after !== null && counts.length < 10);
  expect(counts).toEqual([15, 15, 15, 15, 15, 15, 10]);
});

test('indexes of all kinds are equal, and no large one is read in one piece', async () => {
  await create(`(id INT PRIMARY KEY, e ENUM('b', 'a'), f FLOAT, s TEXT, j JSON, g POINT NOT NULL,
    KEY a (e), KEY b (f, id DESC), UNIQUE c (s(5)), KEY d (id), KEY e ((CAST(j AS SIGNED ARRAY))),
    FULLTEXT (s), SPATIAL (g))`);
  await onEach(`INSERT INTO #.t ${numbers(9)}
    SELECT i, 1 + i % 2, i / 3, NULLIF(i, 4), JSON_ARRAY(i), POINT(i, i) FROM n`);

  expect(await check()).toMatchObject({ outcome: 'equal', tables: [{ rows: 9 }] });
  const reads = await session.indexReads({ table: { schema: 'n1', name: 't' }, rows: 1e9 });
  expect(reads.map(({ index, method }) => `${index} ${method}`)).toEqual([
    'a lookup',
    'b lookup',
    'c lookup',
    'd scan',
  ]);
});

test.for([
  ['KEY k (note)', "UPDATE n1.t SET note = 'A'"],
  ['day DATE AS (seen), KEY k (day)', 'DELETE FROM n1.t WHERE id = 10'],
  ['day DATE AS (seen), KEY k (day)', 'UPDATE n1.t SET seen = seen + INTERVAL 1 DAY WHERE id = 10'],
] as const)('an open transaction causes no difference in %s: %s', async ([key, write]) => {
  await writeInZones(`PRIMARY KEY (id), ${key}`, ['+09:00', '+09:00', '+09:00']);
  await onEach("UPDATE #.t SET note = 'a'");
  await root.query('START TRANSACTION');
  await root.query(write);

  const report = await check().finally(() => root.query('ROLLBACK'));

  expect(report.differences).toEqual([]);
  expect(await check()).toMatchObject({ outcome: 'equal' });
});

test('a comparison continues inside an index', async () => {
  await create('(id INT PRIMARY KEY, v INT, KEY a (v), KEY b (v, id))');
  await onEach(`INSERT INTO #.t ${numbers(1500)} SELECT i, -i FROM n`);
  const positions: RowPosition[] = [];
  const onPosition = (position: RowPosition): void => void positions.push(position);
  await check({ onPosition });
  expect(positions).toHaveLength(3);
  const resume = positions.splice(0).at(-1) ?? null;

  expect(await check({ onPosition, resume })).toMatchObject({
    tables: [{ rows: 1500, result: 'equal' }],
  });
  expect(positions).toEqual([resume]);
});

/** Nine rows are written in UTC, and the last in the zone of each node. */
async function writeInZones(keys: string, zones: readonly string[]): Promise<void> {
  await create(`(id INT NOT NULL, note VARCHAR(99), seen TIMESTAMP NULL, ${keys})`);
  await root.query("SET time_zone = '+00:00'");
  await onEach(
    `INSERT INTO #.t (id, seen) ${numbers(9)} SELECT i, IF(i > 1, ${evening}, NULL) FROM n`,
  );
  for (const [at, id] of ids.entries()) {
    await root.query('SET time_zone = ?', [zones[at]]);
    await root.query(`INSERT INTO ${id}.t (id, seen) VALUES (10, ${evening})`);
  }
}

async function create(definition: string): Promise<void> {
  await onEach('DROP TABLE IF EXISTS #.t');
  await onEach(`CREATE TABLE #.t ${definition}`);
}

async function onEach(sql: string, schemas: readonly string[] = ids): Promise<void> {
  for (const schema of schemas) await root.query(sql.replace('#', schema));
}

function check(change: Partial<CheckRunOptions> = {}): Promise<CheckReport> {
  const { signal } = new AbortController();
  return runCheck({
    nodes,
    clock,
    signal,
    wanted: [],
    isBackground: false,
    onProgress: () => undefined,
    ...change,
  });
}
