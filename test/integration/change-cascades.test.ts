import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { ClusterAccess, ConsumerRequest } from '../../node/changes/change-stream.ts';
import { startPlainPrimary } from '../node/changes/plain-primary.ts';
import { plainStream, portsOf } from '../node/changes/plain-stream.ts';

// Before version 9.6, MySQL logs no rows that a foreign key changes. Neither does a later version
// with `innodb_native_foreign_keys`. A stream must then end with an error.

let mysql: Awaited<ReturnType<typeof startPlainPrimary>>;
let cursor = '';

beforeAll(async () => {
  const extraOptions = { 'loose-innodb_native_foreign_keys': 'ON' };
  mysql = await startPlainPrimary({ tuning: { extraOptions } });
});

afterAll(() => mysql?.[Symbol.asyncDispose]());

beforeEach(async () => {
  await run(`DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; USE shop;
    CREATE TABLE customer (id INT PRIMARY KEY, name TEXT);
    CREATE TABLE orders (id INT PRIMARY KEY, customer INT,
      CONSTRAINT own FOREIGN KEY (customer) REFERENCES customer (id) ON DELETE CASCADE ON UPDATE CASCADE);
    CREATE TABLE item (o INT, FOREIGN KEY (o) REFERENCES orders (id) ON DELETE SET NULL ON UPDATE CASCADE);
    CREATE TABLE note (customer INT, FOREIGN KEY (customer) REFERENCES customer (id));
    INSERT INTO customer VALUES (1, 'a'), (2, 'b'); INSERT INTO orders VALUES (1, 1), (2, 2);
    INSERT INTO item VALUES (1)`);
  const [[row]] = await mysql.session.query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  cursor = row?.['gtids'];
});

const deleteCustomer = 'DELETE FROM customer WHERE id = 1';
const createLater =
  'CREATE TABLE later (c INT, FOREIGN KEY (c) REFERENCES customer (id) ON DELETE CASCADE)';

test.each([
  ['shop.orders', deleteCustomer, 'shop.orders'],
  ['shop.item', deleteCustomer, 'shop.item'],
  ['shop.later', `${createLater}; ${deleteCustomer}`, 'shop.later'],
  [
    'shop.c',
    `CREATE TABLE p (id INT PRIMARY KEY); CREATE TABLE c (p INT); INSERT INTO p VALUES (1), (2);
     DELETE FROM p WHERE id = 2; INSERT INTO c VALUES (1);
     ALTER TABLE c ADD FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE; DELETE FROM p`,
    'shop.c',
  ],
  ['shop', deleteCustomer, 'shop.orders, shop.item'],
  ['shop', "REPLACE INTO customer VALUES (1, 'c')", 'shop.orders, shop.item'],
  ['shop', 'UPDATE customer SET id = 3 WHERE id = 1', 'shop.orders'],
  ['shop.item', `${deleteCustomer}; ALTER TABLE orders DROP FOREIGN KEY own`, 'shop.item'],
  ['shop.orders', `${deleteCustomer}; RENAME TABLE orders TO old`, 'shop.orders'],
  ['shop.orders', `${deleteCustomer}; RENAME TABLE customer TO old`, 'shop.orders'],
  ['shop.orders', `${deleteCustomer}; DROP DATABASE shop`, 'shop'],
  [
    'shop.orders',
    `CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN
       SET foreign_key_checks = 0; DELETE FROM customer WHERE id = 2;
       SET foreign_key_checks = 1; ${deleteCustomer}; RETURN 1; END; DO f()`,
    'shop.orders',
  ],
])('a consumer of %s gets an error after %s', async (table, sql, missed) => {
  await run(sql);
  expect(await missedTables({ tables: [table] })).toBe(missed);
});

test.each([
  ['shop.customer', deleteCustomer],
  ['shop.note', deleteCustomer],
  ['shop.note', `${deleteCustomer}; DROP TABLE item; ALTER TABLE note ADD a INT`],
  ['shop.item', 'UPDATE customer SET id = 3 WHERE id = 1'],
  ['shop.later', `${deleteCustomer}; ${createLater}`],
  ['shop', "UPDATE customer SET name = 'c'; INSERT INTO customer VALUES (3, 'c')"],
  ['shop', `SET foreign_key_checks = 0; ${deleteCustomer}; SET foreign_key_checks = 1`],
  ['shop.orders', `ALTER TABLE orders DROP FOREIGN KEY own; ${deleteCustomer}`],
])('the stream of %s goes on after %s', async (table, sql) => {
  await run(sql);
  expect(await missedTables({ tables: [table] })).toBeNull();
});

test("a stream in Debezium's format ends too", async () => {
  await run(deleteCustomer);
  const debezium = { layout: 'value', hasSchema: false } as const;
  expect(await missedTables({ tables: ['shop.orders'], debezium })).toBe('shop.orders');
});

test('a running stream learns of a new key', async () => {
  await run("UPDATE customer SET name = 'c'; INSERT INTO note VALUES (1)");
  const stream = plainStream(mysql, { cursor, tables: ['shop.note'], endsWhenCaughtUp: false });
  const untilRow = async (): Promise<string> => {
    for (;;) if (String((await stream.next()).value?.lines).includes('"op":')) return 'a row';
  };
  await untilRow();
  await run(`ALTER TABLE note DROP FOREIGN KEY note_ibfk_1;
    ALTER TABLE note ADD FOREIGN KEY (customer) REFERENCES customer (id) ON DELETE CASCADE;
    ${deleteCustomer}`);
  const outcome = await untilRow().catch(({ code }) => code);
  expect(outcome).toBe('CHANGES_ROWS_REMOVED');
  await stream.return();
});

test('an account that cannot see all keys does not take them for absent', async () => {
  await run(`CREATE USER limited IDENTIFIED BY 'secret'; GRANT PROCESS ON *.* TO limited;
    GRANT SELECT ON shop.item TO limited; ${deleteCustomer}`);
  const limited = { ...portsOf(mysql), account: { user: 'limited', password: 'secret' } };
  for (const primary of [limited, null])
    expect(await missedTables({ tables: ['shop.item'] }, { primary })).toBe('the chosen tables');
});

test('a consumer that has accepted missing cascades gets one warning, and all other rows', async () => {
  await run(`${deleteCustomer}; DELETE FROM customer; INSERT INTO orders VALUES (3, NULL)`);
  const request = { cursor, tables: ['shop.orders'], keepsGoing: true };
  const batches = await Array.fromAsync(plainStream(mysql, request));
  expect(batches.map(({ lines }) => lines).join()).toContain('"after":{"id":3,');
  expect(batches.flatMap(({ warnings = [] }) => warnings)).toEqual([
    expect.stringContaining('rows of shop.orders, and'),
  ]);
});

async function run(sql: string): Promise<void> {
  await mysql.session.query(sql);
}

/** The tables that the stream's error names; null if it reaches its end. */
async function missedTables(
  request: Partial<ConsumerRequest>,
  access: Partial<ClusterAccess> = {},
): Promise<string | null> {
  try {
    await Array.fromAsync(plainStream(mysql, { cursor, ...request }, access));
    return null;
  } catch (thrown) {
    expect(thrown).toMatchObject({ code: 'CHANGES_ROWS_REMOVED' });
    return /rows of (.*), and MySQL/.exec(String(thrown))?.[1] ?? '';
  }
}
