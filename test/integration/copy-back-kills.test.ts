import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { settleEarlierSwap } from '../../cli/restore/copy-back.ts';
import { type CopyBackServers, startCopyBackServers } from './copy-back-server.ts';

// Ends a copy-back after each statement that changes something. The cluster sees what it sees of a
// killed process: the session ends, and no further statement arrives.

let servers: CopyBackServers;
beforeAll(async () => {
  servers = await startCopyBackServers();
});
afterAll(() => servers?.[Symbol.asyncDispose]());

const tables = `
  CREATE TABLE maker (id INT PRIMARY KEY);
  CREATE TABLE product (id INT PRIMARY KEY, maker INT, price INT, CONSTRAINT cheap CHECK (price < 99),
    CONSTRAINT made_by FOREIGN KEY (maker) REFERENCES maker (id));
  CREATE TABLE item (product INT, FOREIGN KEY (product) REFERENCES product (id) ON DELETE CASCADE);
  INSERT INTO maker VALUES (1); INSERT INTO product VALUES (1, 1, 10); INSERT INTO item VALUES (1)`;
const triggers = `
  CREATE TRIGGER second BEFORE INSERT ON product FOR EACH ROW SET NEW.price = NEW.price * 2;
  SET sql_mode = 'ANSI_QUOTES';
  CREATE TRIGGER first BEFORE INSERT ON product FOR EACH ROW PRECEDES second SET NEW."price" = 3;
  SET sql_mode = DEFAULT`;
const mistake = 'UPDATE product SET price = 0; INSERT INTO product (id) VALUES (2)';
const isChange = /^(?:\/\*.*?\*\/ )?(?:CREATE|DROP|ALTER|RENAME|INSERT|UPDATE|DELETE)/;

/** Returns false if the copy-back ended before that many changes. */
async function killAfter(changes: number | RegExp): Promise<boolean> {
  let [count, isDead] = [0, false];
  const watch = (sql: string, hasRun: boolean): void => {
    if (hasRun && isChange.test(sql))
      isDead = changes instanceof RegExp ? changes.test(sql) : ++count === changes;
    if (isDead) throw new Error('killed');
  };
  const clock = new SystemClock();
  // Nor does it wait for the cluster to come back.
  clock.monotonicMs = (): number => performance.now() + (isDead ? ++count * 1e6 : 0);
  await servers.copy(['product'], { watch, shell: { clock } }).catch((thrown: unknown) => {
    if (!isDead) throw thrown;
  });
  return isDead;
}

/** Each write fails, or has met all triggers and keys. No read fails or misses the rows. */
async function expectSafeWrites(hasTriggers: boolean): Promise<void> {
  const tried = (sql: string): Promise<unknown> =>
    servers
      .now(`BEGIN; ${sql}`)
      .then(String, () => 'refused')
      .finally(() => servers.now('ROLLBACK'));
  expect(await servers.now('SELECT id FROM product WHERE id = 1')).toEqual([[1]]);
  expect([hasTriggers ? '6' : '1', 'refused']).toContain(
    await tried('INSERT INTO product VALUES (5, 1, 1); SELECT price FROM product WHERE id = 5'),
  );
  expect(['0', 'refused']).toContain(await tried('DELETE FROM product; SELECT COUNT(*) FROM item'));
  expect(await tried('INSERT INTO item VALUES (9)')).toBe('refused');
  expect(await tried('INSERT INTO product VALUES (5, 9, 1)')).toBe('refused');
  expect(await tried('UPDATE product SET price = 100')).toBe('refused');
}

test.for([
  ['with triggers', `${tables}; ${triggers}`, mistake],
  ['without triggers', tables, mistake],
  ['that was dropped', `${tables}; ${triggers}`, null],
] as const)(
  'after a kill at any step, the next run finishes or undoes the swap of a table %s',
  { timeout: 240_000 },
  async ([kind, schema, later]) => {
    const damage =
      later ?? 'SET foreign_key_checks = 0; DROP TABLE product; SET foreign_key_checks = 1';
    const outcomes = new Set<string>();
    await servers.reset(schema);
    const restored = await servers.state(servers.past);
    await servers.now(damage);
    const damaged = await servers.state(servers.now);
    for (let step = 1; await killAfter(step); step += 1) {
      const isThere = (await servers.now("SHOW TABLES LIKE 'product'")).length > 0;
      if (later !== null || isThere) await expectSafeWrites(kind !== 'without triggers');

      await settleEarlierSwap(servers.shell());

      const state = await servers.state(servers.now);
      const isFinished = JSON.stringify(state) === JSON.stringify(restored);
      outcomes.add(isFinished ? 'finished' : 'undone');
      expect(state, `step ${step}`).toEqual(isFinished ? restored : damaged);
      const [kept, ...others] = (await servers.schemas()).filter((name) => name !== 'shop');
      expect(others).toEqual([]);
      expect(kept?.startsWith('replaced_') ?? false).toBe(isFinished && later !== null);
      if (kept !== undefined)
        expect(await servers.now(`SELECT id FROM ${kept}.product ORDER BY 1`)).toEqual([[1], [2]]);
      if (isFinished) await servers.now(`DROP DATABASE IF EXISTS ${kept}; ${damage}`);
    }
    expect([...outcomes]).toEqual(['undone', 'finished']);
    expect(await servers.state(servers.now)).toEqual(restored);
  },
);

test.for([/ADD CONSTRAINT `binraft_/, /RENAME TABLE `shop`.`product`/])(
  'a run whose session is lost settles its own swap, and says truly how: %s',
  async (statement) => {
    await servers.reset(`${tables}; ${triggers}`);
    await servers.now(mistake);
    const damaged = await servers.state(servers.now);
    const watch = (sql: string, hasRun: boolean): void => {
      if (hasRun && isChange.test(sql) && !sql.startsWith('CREATE VIEW') && statement.test(sql))
        throw new Error('connection lost');
    };

    const said = await servers.copy(['product'], { watch }).catch(String);

    const isFinished = statement.source.startsWith('RENAME');
    expect(said).toContain(isFinished ? 'is restored' : 'is unchanged: connection lost');
    expect(await servers.state(servers.now)).toEqual(
      isFinished ? await servers.state(servers.past) : damaged,
    );
  },
);

test('a kill of the run that settles a swap is survived too', async () => {
  await servers.reset(`${tables}; ${triggers}`);
  await servers.now(mistake);
  await killAfter(/DROP FOREIGN KEY `made_by`/);
  const watch = (sql: string, hasRun: boolean): void => {
    if (hasRun && isChange.test(sql)) throw new Error('killed');
  };

  while ((await servers.schemas()).some((name) => name.endsWith('_local'))) {
    await expectSafeWrites(true);
    await settleEarlierSwap(servers.shell({ watch })).catch(() => null);
    // Dropping a schema that is gone already is a change too, which this run would never get past.
    if ((await servers.schemas()).length === 3) await settleEarlierSwap(servers.shell());
  }

  expect(await servers.state(servers.now)).toEqual(await servers.state(servers.past));
});

test('a swap that ends with another schema than planned is no success', async () => {
  await servers.reset(`${tables}; ${triggers}`);
  await killAfter(/^DROP TRIGGER `shop`.`binraft_\d+_new0_delete`/);
  await servers.now('DROP TRIGGER first');

  await expect(settleEarlierSwap(servers.shell())).rejects.toMatchObject({
    code: 'RESTORE_INCOMPLETE',
    message: expect.stringContaining('triggers of shop.product are not as planned'),
  });
});
