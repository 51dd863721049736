import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { ReadLaterLog } from '../../cli/restore/later-writes.ts';
import { journalSchema } from '../../cli/restore/swap-journal.ts';
import type { BackupTransaction } from '../../node/backup/backup-transactions.ts';
import { logIndex } from '../../raft/core/types.ts';
import { type CopyBackServers, startCopyBackServers } from './copy-back-server.ts';

// What `restore --copy-back` refuses, what it asks, and that it copies exactly.

let servers: CopyBackServers;
beforeAll(async () => {
  servers = await startCopyBackServers();
});
afterAll(() => servers?.[Symbol.asyncDispose]());

const shop = `
  CREATE TABLE maker (id INT PRIMARY KEY);
  CREATE TABLE product (id INT PRIMARY KEY, maker INT, price INT,
    CONSTRAINT made_by FOREIGN KEY (maker) REFERENCES maker (id));
  CREATE TABLE item (id INT PRIMARY KEY, product INT,
    CONSTRAINT item_of FOREIGN KEY (product) REFERENCES product (id));
  CREATE TABLE review (id INT PRIMARY KEY, product INT, FOREIGN KEY (product) REFERENCES product (id));
  INSERT INTO maker VALUES (1); INSERT INTO product VALUES (1, 1, 10);
  INSERT INTO item VALUES (1, 1); INSERT INTO review VALUES (1, 1);
  CREATE TRIGGER priced BEFORE INSERT ON product FOR EACH ROW SET NEW.price = 5`;
const widenKeys = `
  ALTER TABLE item DROP FOREIGN KEY item_of; ALTER TABLE review DROP FOREIGN KEY review_ibfk_1;
  ALTER TABLE product MODIFY id BIGINT;
  ALTER TABLE item MODIFY product BIGINT, ADD CONSTRAINT item_of FOREIGN KEY (product) REFERENCES product (id);
  ALTER TABLE review MODIFY product BIGINT, ADD FOREIGN KEY (product) REFERENCES product (id)`;
const dropProduct = 'SET foreign_key_checks = OFF; DROP TABLE product';

test.for([
  [widenKeys, /foreign key `item_of` of shop.item does not fit.*Add --copy-back shop.item/],
  [`${widenKeys}; ${dropProduct}`, /foreign key `item_of` of shop.item does not fit/],
  [
    'ALTER TABLE product ADD tax INT; CREATE TRIGGER taxed BEFORE INSERT ON product FOR EACH ROW SET NEW.tax = 1',
    /trigger shop.taxed does not fit the restored table.*'tax'/,
  ],
  [
    'INSERT INTO product (id) VALUES (7); INSERT INTO review VALUES (2, 7)',
    /1 row of shop.review would have no parent in the restored shop.product.*`product` = 7/,
  ],
  [
    'UPDATE product SET maker = NULL; DELETE FROM maker',
    /1 restored row of shop.product would have no parent in shop.maker.*`maker` = 1/,
  ],
  [
    'ALTER TABLE product DROP FOREIGN KEY made_by; DROP TABLE maker',
    /1 restored row of shop.product would have no parent in shop.maker/,
  ],
  ['RENAME TABLE product TO former', /the foreign key made_by of shop.former has a name that/],
  [
    `${dropProduct}; CREATE TRIGGER priced BEFORE INSERT ON item FOR EACH ROW DO 1`,
    /the trigger priced of shop.item has a name that/,
  ],
  [`${dropProduct}; CREATE VIEW product AS SELECT 1`, /a view or a new table has the name/],
] as const)('an obstacle is named, and nothing changes: %#', async ([later, obstacle]) => {
  await servers.reset(shop);
  await servers.now(later);
  const before = await servers.state(servers.now);

  await expect(servers.copy(['product'])).rejects.toMatchObject({
    code: 'RESTORE_REFUSED',
    message: expect.stringMatching(obstacle),
  });

  expect(await servers.state(servers.now)).toEqual(before);
  expect(await servers.schemas()).toEqual(['shop']);
});

test('a parent and its children go back together, as the refusal advises', async () => {
  await servers.reset(shop);
  await servers.now(`${widenKeys}; INSERT INTO product (id) VALUES (7);
    INSERT INTO review VALUES (2, 7); DELETE FROM item`);

  await servers.copy(['review', 'product', 'item']);

  expect(await servers.state(servers.now)).toEqual(await servers.state(servers.past));
});

test('tables of one name in two schemas go back together, also into a dropped schema', async () => {
  await servers.reset(`${shop}; CREATE DATABASE other;
    CREATE TABLE other.product (id INT, FOREIGN KEY (id) REFERENCES shop.product (id));
    INSERT INTO other.product VALUES (1)`);
  await servers.now('DROP DATABASE other; UPDATE product SET price = 0');

  await servers.copy(['product', 'other.product']);

  expect(await servers.state(servers.now)).toEqual(await servers.state(servers.past));
  const sql = 'SHOW CREATE TABLE other.product';
  expect(await servers.now(sql)).toEqual(await servers.past(sql));
});

test('rows that had no parent before are no obstacle', async () => {
  await servers.reset(`${shop}; SET foreign_key_checks = OFF;
    INSERT INTO item VALUES (9, 9); INSERT INTO product VALUES (2, 9, 0)`);

  expect(await servers.copy(['product'])).toContain('shop.product is restored');
});

test('FLOAT defaults keep all digits, and any name of a column works', async () => {
  await servers.reset(`
    CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, __proto__ FLOAT DEFAULT 1.2345678,
      __defineGetter__ INT, \`a\`\`, b\` JSON);
    CREATE TABLE child (t INT, f FLOAT DEFAULT 7.6543215, FOREIGN KEY (t) REFERENCES t (id));
    INSERT INTO t VALUES (1, 2, 3, '[4]')`);
  await servers.now('DELETE FROM t; INSERT INTO t (id) VALUES (50)');

  await servers.copy(['t']);

  expect(await servers.state(servers.now)).toEqual(await servers.state(servers.past));
  const sql = `INSERT INTO t () VALUES (); INSERT INTO child () VALUES ();
    SELECT MAX(f * 1e0), MIN(__proto__ * 1e0) FROM t, child`;
  expect(await servers.now(sql)).toEqual(await servers.past(sql));
  expect(await servers.now('SELECT MAX(id) FROM t')).toEqual([[51]]);
});

test('generated columns keep the values of the time zones in which they were written', async () => {
  const inserts = ['+09:00', '+00:00', '-03:30', '+05:45'].map(
    (zone) => `SET time_zone = '${zone}';
      INSERT INTO visit (at) VALUES ('2027-01-31 03:00'), ('2027-01-31 03:00'), (NULL)`,
  );
  await servers.reset(`CREATE TABLE visit (at TIMESTAMP(3) NULL, day DATE AS (DATE(at)) STORED,
      minute CHAR(5) AS (DATE_FORMAT(at, '%H:%i')) STORED, cut DATE AS (at) STORED);
    SET sql_mode = ''; ${inserts.join(';')}; SET sql_mode = DEFAULT, time_zone = DEFAULT`);
  await servers.now("DELETE FROM visit; SET GLOBAL time_zone = '+09:00'");

  await servers.copy(['visit']).finally(() => servers.now("SET GLOBAL time_zone = '+00:00'"));

  const sql = 'SELECT * FROM visit ORDER BY at, day';
  expect(await servers.now(sql)).toEqual(await servers.past(sql));
});

test.for(['INDEX i ((DATE(at)))', 'day DATE AS (DATE(at)), INDEX i (day)'])(
  'an index on a value that depends on the time zone still finds its rows: %s',
  async (index) => {
    await servers.reset(`SET time_zone = '+09:00';
      CREATE TABLE visit (id CHAR(1) PRIMARY KEY, at TIMESTAMP NULL, ${index});
      INSERT INTO visit (id, at) VALUES ('a', '2027-01-31 00:00'), ('b', '2027-01-31 23:59')`);

    await servers.copy(['visit']);

    const sql = "SELECT id FROM visit FORCE INDEX (i) WHERE DATE(at) = '2027-01-31' ORDER BY id";
    expect(await servers.now(sql)).toEqual([['a'], ['b']]);
  },
);

test('a copy that differs names the column', async () => {
  await servers.reset('CREATE TABLE t (a INT, b INT); INSERT INTO t VALUES (1, 2)');
  const watch = async (sql: string, hasRun: boolean): Promise<void> => {
    const [, copy] = /^INSERT INTO (\S+) \(`a`/.exec(sql) ?? [];
    if (hasRun && copy !== undefined) await servers.now(`UPDATE ${copy} SET b = 3`);
  };

  await expect(servers.copy(['t'], { watch })).rejects.toThrow('the values of `b` differ');
});

/** A log that has what a test has put into `pending`. */
function playedLog(pending: BackupTransaction[]): ReadLaterLog {
  return (take) => {
    pending.splice(0).forEach(take);
    return Promise.resolve(true);
  };
}

function logged(gtid: string, what: string): BackupTransaction {
  const isStatement = what.includes(' ');
  return {
    gtid,
    firstIndex: logIndex(1),
    finalIndex: logIndex(1),
    commitMs: 0,
    statement: isStatement ? { schema: 'shop', text: what } : null,
    changes: isStatement ? [] : [{ operation: 'insert', schema: 'shop', table: what, rows: 1 }],
  };
}

test('later transactions on the table need consent, except for the named mistake', async () => {
  await servers.reset(shop);
  const harmless = [
    logged('mistake', 'ALTER TABLE product DROP price'),
    logged('a', 'item'),
    logged('b', 'GRANT SELECT ON product TO anna'),
    logged('c', 'ALTER TABLE item ADD product2 INT'),
  ];
  const all = [...harmless, logged('d', 'product'), logged('e', 'TRUNCATE product')];
  const copy = (log: readonly BackupTransaction[], more = {}): Promise<string> =>
    servers.copy(['product'], { readLaterLog: playedLog([...log]), mistake: 'mistake', ...more });

  await expect(copy(all)).rejects.toThrow(/undo 2 later transactions on shop.product.*give --yes/);
  expect(await servers.schemas()).toEqual(['shop']);
  expect(await copy(all, { consent: 'given' })).toContain('undoes 2 later transactions');
  expect(await copy(harmless)).not.toContain('undoes');
});

test('a log with a gap needs consent, unless there is no live table', async () => {
  await servers.reset(shop);
  const readLaterLog = (): Promise<boolean> => Promise.resolve(false);

  await expect(servers.copy(['item'], { readLaterLog })).rejects.toThrow(/any later.*give --yes/);
  await servers.now('DROP TABLE item');
  expect(await servers.copy(['item'], { readLaterLog })).toContain('shop.item is restored');
});

/** Runs `sql` once, at the last moment before the swap takes its lock. */
function beforeLock(sql: string, onRun = (): unknown => null): (asked: string) => Promise<void> {
  let hasRun = false;
  return async (asked) => {
    if (hasRun || !asked.startsWith('LOCK TABLES')) return;
    hasRun = true;
    await servers.now(sql);
    onRun();
  };
}

test('a write that arrives after the question is asked about again, without a lock', async () => {
  await servers.reset(shop);
  const pending = [logged('a', 'product')];
  const watch = beforeLock('UPDATE product SET price = 99', () =>
    pending.push(logged('b', 'product')),
  );
  const consent = vi.fn(
    async () => String(await servers.now('SELECT price FROM product')) !== '99',
  );

  await expect(
    servers.copy(['product'], { readLaterLog: playedLog(pending), watch, consent }),
  ).rejects.toThrow('would undo 2 later transactions');

  expect(consent).toHaveBeenCalledTimes(2);
  expect(await servers.now('SELECT price FROM product')).toEqual([[99]]);
});

test.for([
  ['INSERT INTO item VALUES (2, 7)', '1 row of shop.item would have no parent'],
  ['CREATE TRIGGER late AFTER DELETE ON product FOR EACH ROW DO 1', 'was changed meanwhile'],
] as const)('what happens just before the lock is noticed: %s', async ([sql, message]) => {
  await servers.reset(shop);
  await servers.now('INSERT INTO product (id) VALUES (7)');
  const pending: BackupTransaction[] = [];
  const watch = beforeLock(sql, () => pending.push(logged('a', 'item')));

  await expect(
    servers.copy(['product'], { readLaterLog: playedLog(pending), watch }),
  ).rejects.toThrow(message);
});

test('applications wait during the swap, and see no error', async () => {
  await servers.reset(shop);
  let [id, isOver] = [1, false];
  const use = async (): Promise<void> => {
    while (!isOver) {
      id += 1;
      await servers.now(`SELECT price FROM product; UPDATE product SET price = 11;
        INSERT INTO item VALUES (${id}, 1)`);
    }
  };

  await Promise.all([use(), servers.copy(['product']).finally(() => (isOver = true))]);

  expect(await servers.now('SELECT COUNT(*) FROM item')).toEqual([[id]]);
});

test('two runs at once take turns', async () => {
  await servers.reset(shop);
  await servers.now('UPDATE product SET price = 0; DELETE FROM item');

  await Promise.all([servers.copy(['product']), servers.copy(['product', 'item'])]);

  expect(await servers.state(servers.now)).toEqual(await servers.state(servers.past));
});

test('a journal that another account has written is not executed', async () => {
  await servers.reset(`${shop}; CREATE DATABASE ${journalSchema};
    CREATE DEFINER = anna@localhost VIEW ${journalSchema}.plan AS SELECT '' AS text`);

  await expect(servers.copy(['product'])).rejects.toThrow('of the account anna@localhost');
});
