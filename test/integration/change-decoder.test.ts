import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import * as fc from 'fast-check';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { encodeText, textReaderOf } from '../../mysql-bridge/formats/charsets/character-sets.ts';
import { decisionStatement } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import { keptDataStatement } from '../../mysql-bridge/replication/replay/decisions/kept-data.ts';
import type { ChangeBatch } from '../../node/changes/batcher.ts';
import type { ConsumerRequest } from '../../node/changes/change-stream.ts';
import { type ChangeEvent, type EventRow, parseEvent } from '../node/changes/change-event.ts';
import {
  type ColumnKind,
  columnKinds,
  oddColumnKinds,
} from '../node/changes/column-arbitraries.ts';
import { startPlainPrimary } from '../node/changes/plain-primary.ts';
import { plainStream, portsOf } from '../node/changes/plain-stream.ts';
import { characterSetsOf, charactersOf } from '../node/changes/server-characters.ts';
import '../support/property-seed.ts';

// Compares the change stream of a real server with the results of SELECT on that server.

const runs = Number(process.env['PROPERTY_RUNS'] ?? 40);
let mysql: Awaited<ReturnType<typeof startPlainPrimary>>;

beforeAll(async () => {
  mysql = await startPlainPrimary();
  await run("CREATE DATABASE shop; USE shop; SET sql_mode = ''");
});

afterAll(() => mysql?.[Symbol.asyncDispose]());

test('every character of every older character set is decoded as SELECT returns it, and encoded again', async () => {
  let count = 0;
  for (const { name, collations } of await characterSetsOf(mysql.session)) {
    const readers = new Set(collations.map(textReaderOf));
    expect([name, readers.size]).toEqual([name, 1]);
    const [read] = readers;
    if (/^(?:utf|ucs|binary)/.test(name) || !read) continue;
    const characters = await charactersOf(mysql.session, name);
    const all = Buffer.concat(characters.map(({ bytes }) => bytes));
    const decoded = [...read(all, 0, all.length)];
    const wrong = characters.filter(({ text }, at) => decoded[at] !== text).slice(0, 5);
    expect([name, wrong]).toEqual([name, []]);
    const valid = new Set(characters.map(({ bytes }) => bytes.toString('hex')));
    const unwritten = [...new Set(decoded)].filter(
      (text) => !valid.has(encodeText(text, collations[0] ?? 0)?.toString('hex') ?? ''),
    );
    expect([name, unwritten.slice(0, 5)]).toEqual([name, []]);
    count += characters.length;
  }
  expect(count).toBeGreaterThan(200_000);
});

test('events and the initial copy have the values of SELECT, across schema changes', async () => {
  const kind = columnKinds({
    characterSets: (await characterSetsOf(mysql.session)).map(({ name }) => name),
    hasVectors: Number.parseInt(mysql.installation.version, 10) >= 9,
  });
  const column = kind.chain(({ type, value }: ColumnKind) =>
    fc
      .array(fc.option(value, { nil: 'NULL', freq: 8 }), { minLength: 6, maxLength: 6 })
      .map((values) => ({ type, values })),
  );
  const columns = fc.array(column, { minLength: 2, maxLength: 25, size: 'max' });
  const property = fc.property(columns, async (all) => {
    const named = all.map((one, at) => ({ ...one, name: `c${at}` }));
    const [dropped, ...kept] = named.slice(0, -1);
    const added = named.at(-1);
    if (dropped === undefined || added === undefined)
      throw new Error('a generated table has at least two columns');
    const first = [dropped, ...kept];
    const second = [{ ...added, name: 'nä"me' }, ...kept];
    const definitions = first.map(({ name, type }) => `${name} ${type}`);
    await run(`DROP TABLE IF EXISTS t; CREATE TABLE t (id INT PRIMARY KEY, ${definitions})`);
    const cursor = await now();
    const expected = await changeRows(first);
    await run(`ALTER TABLE t DROP c0, ADD ${added.name} ${added.type} AFTER id;
      ALTER TABLE t RENAME COLUMN ${added.name} TO \`nä"me\``);
    expected.push(...(await changeRows(second)));

    const events = (await eventsOf({ cursor })).filter(({ op }) => op !== undefined);
    expect(events.map((event) => imagesOf(event, named))).toEqual(expected);
    await insertRows(second);
    const inserted = (await eventsOf({ cursor })).slice(-3).map(({ after }) => after);
    const copied = await eventsOf({ wantsCopy: true, tables: ['shop.t'] });
    expect(copied.map(({ after }) => after)).toEqual(inserted);
  });
  await fc.assert(property, { numRuns: runs, endOnFailure: true });
});

test('the copy and the stream have the same bytes for any value of any type', async () => {
  const usual = columnKinds({
    characterSets: (await characterSetsOf(mysql.session)).map(({ name }) => name),
    hasVectors: Number.parseInt(mysql.installation.version, 10) >= 9,
  });
  const column = oddColumnKinds(usual).chain(({ type, value }) =>
    fc.array(value, { minLength: 3, maxLength: 3 }).map((values) => ({ type, values })),
  );
  const valuesOf = async (request: Partial<ConsumerRequest>): Promise<unknown> =>
    Buffer.concat((await batchesOf(request)).map(({ lines }) => lines))
      .toString('latin1')
      .match(/"after":.*?,"source":\{"connector"/g)
      ?.flatMap((image) => image.split(/,(?="c\d+":)/));
  const property = fc.property(fc.array(column, { minLength: 25, maxLength: 25 }), async (all) => {
    const named = all.map((one, at) => ({ ...one, name: `c${at}` }));
    const definitions = named.map(({ name, type }) => `${name} ${type}`);
    await run(`DROP TABLE IF EXISTS t; CREATE TABLE t (id INT PRIMARY KEY, ${definitions})`);
    const cursor = await now();
    await insertRows(named);
    const logged = await valuesOf({ cursor });
    expect(logged).toHaveLength(3 * 26);
    expect(await valuesOf({ wantsCopy: true, tables: ['shop.t'] })).toEqual(logged);
  });
  await fc.assert(property, { numRuns: runs, endOnFailure: true });
});

test('generated, invisible and key columns are the same in events and in the copy', async () => {
  const cursor = await now();
  await run(`CREATE DATABASE kinds; SET sql_generate_invisible_primary_key = ON;
    CREATE TABLE kinds.generated_key (a INT); SET sql_generate_invisible_primary_key = OFF;
    CREATE TABLE kinds.no_key (a INT, b INT AS (a + 1), c INT AS (a + 2) STORED, d INT INVISIBLE,
      j JSON, INDEX ((a * 2)), INDEX ((CAST(j AS UNSIGNED ARRAY))));
    CREATE TABLE kinds.prefix_key (a INT, b TEXT, PRIMARY KEY (b(3), a));
    CREATE TABLE kinds.wide (${Array.from({ length: 300 }, (_, at) => `c${at} INT DEFAULT ${at}`)});
    INSERT INTO kinds.generated_key VALUES (1); INSERT INTO kinds.no_key (a, d, j) VALUES (1, 4, '[5]');
    INSERT INTO kinds.prefix_key VALUES (1, 'text'); INSERT INTO kinds.wide VALUES ()`);
  const shapeOf = ({ after, source }: ChangeEvent): unknown => [source.table, source.key, after];
  const events = (await eventsOf({ cursor })).filter(({ op }) => op === 'c').map(shapeOf);
  expect(events.slice(0, 3)).toEqual([
    ['generated_key', ['my_row_id'], { my_row_id: '1', a: 1 }],
    ['no_key', [], { a: 1, b: 2, c: 3, d: 4, j: '[5]' }],
    ['prefix_key', ['b', 'a'], { a: 1, b: 'text' }],
  ]);
  expect((await eventsOf({ wantsCopy: true, tables: ['kinds'] })).map(shapeOf)).toEqual(events);
});

test.each([
  ["SET('', 'a', 'b')", [1, 2, 3, 5, 7]],
  ["SET('a', '', 'b') CHARACTER SET utf16", [2, 3, 6, 7]],
  ["SET('', 'a') CHARACTER SET binary", [3]],
  ["ENUM('', 'a', '👍')", [0, 1, 3]],
  ['VARCHAR(9) CHARACTER SET ucs2', ["x'D83D'", "x'D83DDC4D'"]],
  ['VARCHAR(9) CHARACTER SET utf8mb3', ["x'EDA0BD'"]],
  ['VARCHAR(9) CHARACTER SET utf32', ["x'0000D83D'"]],
  ['VARCHAR(9) CHARACTER SET ascii', ["_ascii x'FF'"]],
  ['CHAR(9) CHARACTER SET utf16', ["'a '", "x'2020'"]],
])('the copy has the values of the events for %s', async (type, values) => {
  await run(`DROP TABLE IF EXISTS t; CREATE TABLE t (id SERIAL, a ${type})`);
  const cursor = await now();
  await run(`INSERT IGNORE INTO t (a) VALUES (${values.join('), (')})`);
  const copied = await eventsOf({ wantsCopy: true, tables: ['shop.t'] });
  const logged = await eventsOf({ cursor });
  expect(logged.map(({ after }) => after)).toEqual(copied.map(({ after }) => after));
});

test.each(['PRIMARY KEY', ''])(
  'a joined DELETE has one event for each row (id INT %s)',
  async (key) => {
    await run(`DROP DATABASE IF EXISTS family; CREATE DATABASE family;
    CREATE TABLE family.p (id INT PRIMARY KEY);
    CREATE TABLE family.c (id INT ${key}, p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE);
    INSERT INTO family.p VALUES (1); INSERT INTO family.c VALUES (11, 1), (12, 1)`);
    const cursor = await now();
    await run(
      'DELETE family.p, family.c FROM family.p LEFT JOIN family.c ON c.p = p.id WHERE p.id = 1',
    );
    const logsCascades = Number.parseInt(mysql.installation.version, 10) >= 9;
    const events = await eventsOf({ cursor, keepsGoing: !logsCascades });
    const deleted = events.map(({ before }) => before?.['id']);
    expect(deleted).toEqual(logsCascades ? [11, 12, 1] : [1, 11]);
  },
);

test.each(['PRIMARY KEY', 'UNIQUE'])(
  'rows that refer to each other are deleted once (id INT %s)',
  async (key) => {
    await run(`DROP DATABASE IF EXISTS family; CREATE DATABASE family;
    CREATE TABLE family.p (id INT ${key}, p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE);
    INSERT INTO family.p VALUES (1, NULL), (2, NULL), (3, 2); UPDATE family.p SET p = 3 WHERE id = 2`);
    const cursor = await now();
    await run('DELETE FROM family.p');
    const logsCascades = Number.parseInt(mysql.installation.version, 10) >= 9;
    const events = await eventsOf({ cursor, keepsGoing: !logsCascades });
    const deleted = events.map(({ before }) => before?.['id']);
    expect(deleted.toSorted()).toEqual(logsCascades ? [1, 2, 3] : [1, 2]);
  },
);

test('equal rows that a function deletes with and without foreign key checks all come', async () => {
  await run(`DROP DATABASE IF EXISTS family; CREATE DATABASE family;
    CREATE TABLE family.p (id INT PRIMARY KEY);
    CREATE TABLE family.c (p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE);
    INSERT INTO family.p VALUES (1); INSERT INTO family.c VALUES (1), (1), (1);
    CREATE FUNCTION family.f() RETURNS INT DETERMINISTIC BEGIN
      SET foreign_key_checks = 0; DELETE FROM c LIMIT 1; SET foreign_key_checks = 1;
      INSERT INTO p VALUES (2); DELETE FROM c; RETURN 1; END`);
  const cursor = await now();
  await run('DO family.f()');
  expect((await eventsOf({ cursor })).map(({ op }) => op)).toEqual(['d', 'c', 'd', 'd']);
});

test('DDL comes as events, and account statements and the schema mysql never do', async () => {
  const cursor = await now();
  await run(`CREATE USER reader IDENTIFIED BY 'secret'; /* table */ ALTER USER reader ACCOUNT LOCK;
    GRANT SELECT ON shop.* TO reader; CREATE ROLE view; RENAME USER reader TO event;
    SET PASSWORD FOR event = 'other'; DROP USER event; FLUSH PRIVILEGES;
    INSERT INTO mysql.time_zone VALUES (NULL, 'N'); TRUNCATE mysql.time_zone;
    CREATE DATABASE crm; CREATE TABLE user (a INT); CREATE TABLE crm.user SELECT 1 AS a;
    CREATE INDEX i ON crm.user (a); ANALYZE TABLE user; /* c */ TRUNCATE TABLE \`crm\`.\`user\`;
    CREATE DEFINER = user@role VIEW v AS SELECT 1; USE mysql; TRUNCATE shop.user;
    TRUNCATE time_zone; DROP DATABASE crm; USE shop`);
  const summaryOf = ({ op, ddl = '', source }: ChangeEvent): string =>
    `${op ?? /[A-Z]+ [A-Z]+/.exec(ddl)?.[0]} ${source.db}.${source.table}`;
  const ofCrm = ['CREATE TABLE crm.user', 'c crm.user', 'CREATE INDEX crm.user', 't crm.user'];
  expect((await eventsOf({ cursor })).map(summaryOf)).toEqual([
    'CREATE DATABASE crm.null',
    'CREATE TABLE shop.user',
    ...ofCrm,
    'CREATE ALGORITHM shop.null',
    't shop.user',
    'DROP DATABASE crm.null',
  ]);
  expect((await eventsOf({ cursor, tables: ['crm.user'] })).map(summaryOf)).toEqual([
    'CREATE DATABASE crm.null',
    ...ofCrm,
    'DROP DATABASE crm.null',
  ]);
});

test.each([
  'PRIMARY KEY (b, a), UNIQUE (a, b)',
  'KEY (a), UNIQUE (c), UNIQUE z (b, a), UNIQUE y (a, b)',
])('the key has the order of its definition: %s', async (keys) => {
  await run(
    `DROP TABLE IF EXISTS t; CREATE TABLE t (a INT NOT NULL, b INT NOT NULL, c INT, ${keys})`,
  );
  const cursor = await now();
  await run('INSERT INTO t VALUES (1, 2, 3)');
  for (const request of [{ cursor }, { wantsCopy: true, tables: ['shop.t'] }])
    expect(await eventsOf(request)).toMatchObject([{ source: { key: ['b', 'a'] } }]);
});

test.each(['utf8mb4', 'latin1'])('a consumer can run the DDL of its table (%s)', async (set) => {
  const cursor = await now();
  await run(`SET character_set_client = ${set}`);
  await run(`CREATE TABLE other (tä INT); CREATE TABLE tä SELECT 1 AS a; DROP TABLE other, tä;
    CREATE TABLE tä (a INT) PARTITION BY HASH (a) SELECT 1 AS a; DROP TABLE tä; SET NAMES utf8mb4`);
  const events = await eventsOf({ cursor, tables: ['shop.tä'] });
  const statements = events.flatMap(({ ddl }) => ddl ?? []);
  expect(statements).toHaveLength(4);
  expect(statements.join()).not.toMatch(/other|START TRANSACTION/);
  for (const ddl of statements) await run(ddl);
});

test('a missing table gives a warning, a name that can have no changes is refused, and a silent primary stops no stream', async () => {
  await run('CREATE TABLE named (a INT); CREATE VIEW viewed AS SELECT 1');
  const cursor = await now();
  const warningsOf = async (
    request: Partial<ConsumerRequest>,
    primary = portsOf(mysql),
  ): Promise<string> => {
    const batches = await Array.fromAsync(plainStream(mysql, request, { primary }));
    return batches.flatMap(({ warnings = [] }) => warnings).join();
  };
  expect(await warningsOf({ tables: ['shop', 'shop.named', '`shop`.`named`'] })).toBe('');
  const absent = { tables: ['shop.named', "it's"] };
  for (const start of [{}, { cursor }])
    expect(await warningsOf({ ...absent, ...start })).toBe(
      "there is no table or schema it's at present",
    );
  const mistakes = { 'shop.Named': 'case', 'shop.viewed': 'A view', 'shop.n*': 'Wildcards' };
  for (const [name, reason] of Object.entries(mistakes))
    await expect(warningsOf({ cursor, tables: [name] })).rejects.toThrow(reason);

  await using silent = createServer((client) => client.on('error', () => undefined).resume());
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const silentPorts = portsOf(mysql, (silent.address() as AddressInfo).port);
  expect(await warningsOf({ tables: ['shop.named'] }, silentPorts)).toContain(
    'shop.named was not checked',
  );
});

test('a name with dots is found with and without quotes', async () => {
  await run('CREATE DATABASE `my.shop`; CREATE TABLE `my.shop`.`a``b` (a INT)');
  const cursor = await now();
  await run('INSERT INTO `my.shop`.`a``b` VALUES (1)');
  for (const name of ['`my.shop`.`a``b`', '`my.shop`', 'my.shop.a`b', 'my.shop'])
    for (const start of [{ cursor }, { wantsCopy: true }])
      expect(await eventsOf({ ...start, tables: [name] }), name).toHaveLength(1);
});

test.each([
  ['replay', decisionStatement({ gtid: 'a:1', statements: [] }), true],
  ['repair --keep', keptDataStatement([{ schema: 'shop', name: 'named' }]), true],
  ['repair --keep', keptDataStatement('all'), true],
  ['repair --keep', keptDataStatement([{ schema: 'shop', name: 'other' }]), false],
])(
  'binraft %s ends the stream of a table that it may have changed (%#)',
  async (name, sql, ends) => {
    const request = { cursor: await now(), tables: ['shop.named'] };
    await run(`${sql}; INSERT INTO named VALUES (1)`);
    const outcome = await eventsOf(request).catch(String);
    expect(outcome).toEqual(ends ? expect.stringContaining(name) : [expect.anything()]);
    expect(await eventsOf({ ...request, keepsGoing: true })).toHaveLength(1);
  },
);

test.each([
  ['ALTER TABLE one.t EXCHANGE PARTITION p0 WITH TABLE two.t', true],
  ['ALTER TABLE one.new EXCHANGE PARTITION p0 WITH TABLE two.t', false],
  ['RENAME TABLE one.t TO two.old, two.t TO one.t', true],
  ['RENAME TABLE one.t TO one.old, one.new TO one.t', false],
])('%s ends the stream of one.t, unless the other table is in it: %s', async (sql, ends) => {
  await run(`DROP DATABASE IF EXISTS one; DROP DATABASE IF EXISTS two; CREATE DATABASE one;
    CREATE DATABASE two; CREATE TABLE two.t (a INT); CREATE TABLE one.t (a INT) PARTITION BY HASH (a);
    CREATE TABLE one.new LIKE one.t; INSERT INTO two.t VALUES (1)`);
  const cursor = await now();
  await run(sql);
  const outcome = await eventsOf({ cursor, tables: ['one.t'] }).catch(({ code }) => code);
  expect(outcome === 'CHANGES_ROWS_REMOVED').toBe(ends);
  expect(await eventsOf({ cursor, tables: ['one', 'two'] })).toMatchObject([{ ddl: sql }]);
});

test('a change has the same number whichever tables are chosen, and rolled-back rows have none', async () => {
  await run('CREATE TABLE a (id INT); CREATE TABLE b (id INT)');
  const cursor = await now();
  await run(`BEGIN; INSERT INTO a VALUES (1), (2); SAVEPOINT s; INSERT INTO b VALUES (3);
    CREATE TEMPORARY TABLE scratch (id INT); ROLLBACK TO s; INSERT INTO b VALUES (4); COMMIT`);
  const all = await eventsOf({ cursor });
  expect(all.map(({ after, source }) => [source.row, after?.['id']])).toEqual([
    [0, 1],
    [1, 2],
    [2, 4],
  ]);
  expect(all.map((event) => event.cursor)).toEqual([undefined, undefined, await now()]);
  expect(await eventsOf({ cursor, tables: ['shop.b'] })).toEqual(all.slice(2));
});

test('wherever connections break, each event comes once and is the same', async () => {
  const cursor = await now();
  const rows = Array.from({ length: 200 }, (_, at) => `(${at}, REPEAT('x', 2000))`);
  await run(`CREATE TABLE parts (id INT, body TEXT); INSERT INTO a VALUES (3);
    BEGIN; INSERT INTO parts VALUES ${rows}; INSERT INTO b VALUES (8); UPDATE parts SET id = -id; COMMIT;
    CREATE TABLE more_parts SELECT * FROM parts; INSERT INTO a VALUES (4)`);
  const request = { cursor, tables: ['shop.a', 'shop.parts', 'shop.more_parts'] };
  const whole = await eventsOf(request);
  expect(whole).toHaveLength(603);
  // The bytes that the server may send on each connection. Later connections do not break.
  let allowances: number[] = [];
  await using relay = createServer((client) => {
    const server = connect(mysql.server.port, '127.0.0.1');
    let left = allowances.shift() ?? Number.POSITIVE_INFINITY;
    client.on('error', () => undefined).on('close', () => server.destroy());
    client.pipe(server.on('error', () => undefined));
    server.on('data', (chunk: Buffer) => {
      if (left > chunk.length) client.write(chunk);
      else if (left > 0) client.end(chunk.subarray(0, left));
      left -= chunk.length;
    });
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  const allowance = fc.noBias(fc.integer({ min: 1, max: 1_700_000 }));
  const four = fc.array(allowance, { minLength: 4, maxLength: 4 });
  const property = fc.property(four, fc.boolean(), async (all, isGrouped) => {
    allowances = [...all];
    const { port } = relay.address() as AddressInfo;
    expect((await eventsOf({ ...request, isGrouped }, port)).flatMap(ungrouped)).toEqual(whole);
  });
  await fc.assert(property, { numRuns: Math.ceil(runs / 4), endOnFailure: true });
});

test('grouped events have the same rows, also in the initial copy', async () => {
  const cursor = await now();
  await run('DELETE FROM more_parts WHERE id < -100');
  for (const request of [{ cursor }, { wantsCopy: true, tables: ['shop.more_parts'] }]) {
    const withoutTime = ({ source, op, before, after, cursor: end }: ChangeEvent): unknown => [
      source.row,
      op,
      before,
      after,
      end,
    ];
    const [single, grouped] = [
      await eventsOf(request),
      await eventsOf({ ...request, isGrouped: true }),
    ];
    expect(grouped.length).toBeLessThan(single.length / 2);
    expect(grouped.flatMap(ungrouped).map(withoutTime)).toEqual(single.map(withoutTime));
  }
});

test('a large transaction comes in parts, and an oversize row is refused with a way past it', async () => {
  await run('CREATE TABLE large (id INT, body LONGBLOB)');
  const cursor = await now();
  await run(
    `INSERT INTO large VALUES ${Array.from({ length: 9 }, (_, at) => `(${at}, REPEAT('x', 90000))`)}`,
  );
  const batches = (await batchesOf({ cursor })).filter(({ lines }) => lines.length > 0);
  expect(batches.map((batch) => batch.cursor)).toEqual([null, null, null, null, await now()]);
  await expect(batchesOf({ cursor, eventBytesMax: 100_000 })).rejects.toMatchObject({
    code: 'CHANGES_TOO_LARGE',
    message: expect.stringContaining(`after the cursor ${await now()}`),
  });

  await run(
    "INSERT INTO large VALUES (9, REPEAT('x', 66 * 1024 * 1024)); INSERT INTO a VALUES (5)",
  );
  await expect(batchesOf({ cursor })).rejects.toThrow(/a row of shop.large takes 66 MiB/);
  await expect(batchesOf({ wantsCopy: true })).rejects.toThrow(/shop.large is larger than 65 MiB/);
  expect(await eventsOf({ cursor, tables: ['shop.a'] })).toMatchObject([{ after: { id: 5 } }]);
});

test('changes without column names are refused, unless their table is not chosen', async () => {
  const cursor = await now();
  await run(`SET GLOBAL binlog_row_metadata = MINIMAL; INSERT INTO a VALUES (6);
    SET GLOBAL binlog_row_metadata = FULL; INSERT INTO b VALUES (7)`);
  await expect(batchesOf({ cursor })).rejects.toThrow(/no column names for shop.a/);
  expect(await eventsOf({ cursor, tables: ['shop.b'] })).toMatchObject([{ after: { id: 7 } }]);
});

interface FilledColumn {
  readonly name: string;
  readonly type: string;
  readonly values: readonly string[];
}

/** Inserts, updates and deletes three rows. Returns the images that SELECT saw for each change. */
async function changeRows(columns: readonly FilledColumn[]): Promise<unknown[]> {
  await insertRows(columns);
  const inserted = await selectRows(columns);
  for (const id of [0, 1, 2]) {
    const values = columns.map((column) => `\`${column.name}\` = ${column.values[3 + id]}`);
    await run(`UPDATE IGNORE t SET id = id + 3, ${values} WHERE id = ${id}`);
  }
  const updated = await selectRows(columns);
  await run('DELETE FROM t');
  return [
    ...inserted.map((row) => [null, row]),
    ...inserted.map((row, at) => [row, updated[at]]),
    ...updated.map((row) => [row, null]),
  ];
}

async function insertRows(columns: readonly FilledColumn[]): Promise<void> {
  const rows = [0, 1, 2].map((id) => `(${id}, ${columns.map(({ values }) => values[id])})`);
  await run(`INSERT IGNORE INTO t VALUES ${rows}`);
}

/** Plain SELECT, in the JSON type that the manual names for each column. */
async function selectRows(columns: readonly FilledColumn[]): Promise<EventRow[]> {
  const all = [{ name: 'id', type: 'INT' }, ...columns];
  // MySQL prints only six digits of a FLOAT.
  const list = all.map(({ name, type }) =>
    type.startsWith('FLOAT') ? `CAST(\`${name}\` AS DOUBLE)` : `\`${name}\``,
  );
  const sql = `SELECT ${list} FROM t ORDER BY id`;
  const [rows] = await mysql.session.query<RowDataPacket[][]>({
    sql,
    rowsAsArray: true,
    typeCast: false,
  });
  return (rows as unknown as (Buffer | null)[][]).map((row) =>
    Object.fromEntries(all.map(({ name, type }, at) => [name, jsonValue(type, row[at] ?? null)])),
  );
}

function jsonValue(type: string, value: Buffer | null): string | number | null {
  if (value === null) return null;
  if (/BINARY|BLOB|^BIT|GEOMETRY|VECTOR|SET binary/.test(type)) return value.toString('base64');
  if (type === 'BIGINT ZEROFILL') return String(BigInt(value.toString()));
  const isNumber = /^(?:(?:TINY|SMALL|MEDIUM)?INT|FLOAT|DOUBLE|YEAR)/.test(type);
  return isNumber ? Number(value.toString()) : value.toString();
}

/** A FLOAT is read as a consumer reads it: into four bytes. */
function imagesOf({ before, after }: ChangeEvent, columns: readonly FilledColumn[]): unknown {
  const typeOf = (name: string): string =>
    (name === 'nä"me' ? columns.at(-1) : columns.find((one) => one.name === name))?.type ?? '';
  const read = ([name, value]: [string, unknown]): [string, unknown] => [
    name,
    typeof value === 'number' && typeOf(name).startsWith('FLOAT') ? Math.fround(value) : value,
  ];
  return [before, after].map((row) => row && Object.fromEntries(Object.entries(row).map(read)));
}

/** The events that a consumer without grouping gets for this one. */
function ungrouped(event: ChangeEvent): readonly ChangeEvent[] {
  const { rows, cursor, source, ...rest } = event;
  if (rows === undefined) return [event];
  return rows.map((row, at) => {
    const image = row as EventRow;
    const images =
      rest.op === 'd' ? { before: image, after: null } : { before: null, after: image };
    return {
      ...rest,
      ...(rest.op === 'u' ? row : images),
      source: { ...source, row: source.row + at },
      ...(at === rows.length - 1 && cursor !== undefined && { cursor }),
    };
  });
}

async function run(sql: string): Promise<void> {
  await mysql.session.query(sql);
}

async function now(): Promise<string> {
  const [rows] = await mysql.session.query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  return String(rows[0]?.['gtids']);
}

async function eventsOf(request: Partial<ConsumerRequest>, port?: number): Promise<ChangeEvent[]> {
  return (await batchesOf(request, port)).flatMap(({ lines }) =>
    String(lines).split('\n').slice(0, -1).map(parseEvent),
  );
}

function batchesOf(
  request: Partial<ConsumerRequest>,
  port = mysql.server.port,
): Promise<ChangeBatch[]> {
  return Array.fromAsync(plainStream(mysql, request, { binlog: portsOf(mysql, port) }));
}
