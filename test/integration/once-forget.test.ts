import * as fc from 'fast-check';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { onceObjects } from '../../cli/install-once/once-objects.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import '../support/property-seed.ts';
import { startPrimary } from './source-support.ts';

// `SET timestamp` stands in for the server's clock. Keys are kept for one day.

const hour = 3600;
const day = 24 * hour;
const start = 1_800_000_000;
let mysql: TestMySql;
let session: Connection;

beforeAll(async () => {
  mysql = await startPrimary(1);
  session = await mysql.connect();
  await session.query('CREATE DATABASE shop; USE shop; SET GLOBAL sync_binlog = 0');
  for (const { sql } of onceObjects()) await session.query(sql);
});

afterAll(() => mysql?.[Symbol.asyncDispose]());

/** An application that uses keys, and the event. Each key is the true time of its use. */
class Shop {
  now = start;
  /** By how many seconds the server's clock is ahead. */
  error = 0;
  readonly used: number[] = [];

  static async open(): Promise<Shop> {
    await session.query('DELETE FROM once_keys; DELETE FROM once_periods');
    return new Shop();
  }

  async run(sql: string): Promise<void> {
    await session.query(`SET timestamp = ${this.now + this.error}; ${sql}`);
  }

  async use(): Promise<void> {
    this.now += 1;
    this.used.push(this.now);
    await this.run(`START TRANSACTION; CALL once('${this.now}'); COMMIT`);
  }

  /** Each hour has one key and one run of the event, which must leave all recent keys. */
  async work(hours: number): Promise<void> {
    for (let count = 0; count < hours; count += 1) {
      await this.use();
      this.now += hour - 1;
      await this.run('CALL once_forget(1)');
      const recent = this.used.filter((usedAt) => usedAt > this.now - day);
      expect(await keys()).toEqual(expect.arrayContaining(recent));
    }
  }
}

async function keys(): Promise<number[]> {
  const [rows] = await session.query<RowDataPacket[]>('SELECT id + 0 AS id FROM once_keys');
  return rows.map(({ id }) => id);
}

test('only old keys are forgotten, however many there are', async () => {
  const shop = await Shop.open();
  await shop.run(`SET cte_max_recursion_depth = 2500; INSERT INTO once_keys (id, used_at)
    WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < 2500)
    SELECT id, UTC_TIMESTAMP() FROM ids`);

  await shop.work(30);

  expect(await keys()).toEqual(shop.used.slice(-25));
  await expect(shop.run('CALL once_forget(0)')).rejects.toMatchObject({ errno: 31003 });
});

test('the last keys are forgotten although no new ones are used', async () => {
  const shop = await Shop.open();
  await shop.use();

  for (let count = 0; count < 26; count += 1) {
    shop.now += hour;
    await shop.run('CALL once_forget(1)');
  }

  expect(await keys()).toEqual([]);
});

test.each([
  { error: 40 * day, hours: 2 },
  { error: 40 * day, hours: 30 },
  { error: -40 * day, hours: 2 },
  { error: -40 * day, hours: 30 },
  { error: -20 * hour, hours: 0 },
  { error: -40 * day, hours: 0 },
])(
  'a clock that is off by $error s for $hours runs forgets no recent key',
  async ({ error, hours }) => {
    const shop = await Shop.open();
    await shop.work(27);

    shop.error = error;
    await shop.use();
    await shop.work(hours);
    shop.error = 0;
    await shop.work(52);

    // Only keys that are dated in the future wait for their date.
    const late = (await keys()).filter((usedAt) => usedAt < shop.now - 2 * day);
    expect(late.length).toBeLessThanOrEqual(error > 0 ? hours + 1 : 0);
  },
);

test('no series of wrong clocks forgets a recent key', async () => {
  const errors = [0, hour / 2, 3 * hour, 23 * hour, 25 * hour, 400 * day].flatMap((one) => [
    one,
    -one,
  ]);
  const phase = fc.record({ error: fc.constantFrom(...errors), hours: fc.nat(14) });

  await fc.assert(
    fc.property(fc.array(phase, { minLength: 5, maxLength: 8 }), async (phases) => {
      const shop = await Shop.open();
      for (const { error, hours } of phases) {
        shop.error = error;
        await shop.use();
        await shop.work(hours);
      }
    }),
    { numRuns: 15 },
  );
});
