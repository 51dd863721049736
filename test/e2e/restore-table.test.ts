import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import type { ProofSubject } from '../../cli/backup/backup-maintenance.ts';
import { findLogNodes } from '../../cli/backup/cluster-log.ts';
import { proveBackup } from '../../cli/backup/prove.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { BackupWriter } from '../../node/backup/backup-writer.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import { directoryStore } from '../../node/backup/store/directory-store.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';

// Finding a mistake in a backup's log, copying tables back exactly, and the proof of a backup.

/** Between the ports of the cluster in backup.test.ts. */
const basePort = basePortOf('backup') + 20;
const directory = mkdtempSync(join(tmpdir(), 'binraft-restore-table-'));
const backup = join(directory, 'archive');
const admin = ['--admin', String(basePort + 105)];
let cluster: BinraftCluster;
let session: Connection;
let original: unknown;

const schema = `
  CREATE DATABASE shop; USE shop;
  SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+05:00';
  CREATE TABLE customers (id INT PRIMARY KEY);
  CREATE TABLE orders (
    id INT AUTO_INCREMENT PRIMARY KEY, customer INT, parent INT, f FLOAT, d DOUBLE, n DECIMAL(40, 15),
    b BIT(64), e ENUM('', 'a', '1'), s SET('x', 'y'), l VARCHAR(300) CHARSET latin1, c CHAR(100),
    u TEXT CHARSET utf16, raw BLOB, day DATE, ts TIMESTAMP(6) NULL, t TIME(3), y YEAR, g GEOMETRY,
    j JSON, /*!90000 v VECTOR(2), */ hidden INT INVISIBLE, twice DOUBLE AS (d / 2) STORED, at DATETIME DEFAULT NOW(),
    CONSTRAINT of_customer FOREIGN KEY (customer) REFERENCES customers (id),
    FOREIGN KEY (parent) REFERENCES orders (id), CONSTRAINT positive CHECK (n >= 0));
  CREATE TABLE items (id INT PRIMARY KEY, \`order\` INT,
    CONSTRAINT of_order FOREIGN KEY (\`order\`) REFERENCES orders (id) ON DELETE CASCADE);
  CREATE TABLE \`Köln ?\` (v INT);
  CREATE TABLE cart (id INT PRIMARY KEY);
  INSERT INTO customers VALUES (1);
  INSERT INTO orders (id, customer, f, d, n, b, e, s, l, c, u, raw, day, ts, t, y, g, hidden) VALUES
    (0, 1, 1234567.875, 0.1e0 + 0.2e0, 1234567890123456789012345.123456789012345, ~0, 'unknown', 'x,y',
     X'E481FF', 'c', '👍', X'00FF27', '0000-00-00', '2027-01-31 03:00:00.123456', '-838:59:58.5', 0,
     ST_GeomFromText('POINT(1 2)', 4326), 7),
    (1, 1, -3.402823466e38, 5e-324, 0, 5, '1', '', '', '', '', '', NULL, NULL, NULL, 2027, NULL, NULL);
  UPDATE orders SET j = JSON_OBJECT('10', 1.50, '9', DATE'2027-01-31', 'a "\\\\', JSON_ARRAY(
    JSON_OBJECT('ts', ts, 'deep', JSON_ARRAY(0.00, JSON_ARRAY(-0.5, '2027-01-31'), TIME'-01:02:03')),
    JSON_ARRAY(), JSON_OBJECT(), NULL, TRUE, 5000000000, CAST(5 AS UNSIGNED), 9.088544342689999e0, '👍, ]',
    TIMESTAMP'2027-01-31 03:00:00', X'00FF'), 'z', JSON_OBJECT('plain', JSON_ARRAY(1, 'two'))) WHERE id = 0;
  UPDATE orders SET j = CAST(12.340 AS JSON) WHERE id = 1;
  INSERT INTO orders (id, parent, j) VALUES (2, 1, 'null'), (3, NULL, NULL);
  UPDATE orders SET /*!90000 v = STRING_TO_VECTOR('[0.1, -7]'), */ hidden = 3 WHERE id = 3;
  INSERT INTO items VALUES (1, 3);
  INSERT INTO \`Köln ?\` VALUES (1), (1), (NULL);
  CREATE TRIGGER stamp BEFORE INSERT ON orders FOR EACH ROW SET NEW.c = 'by trigger';
  CREATE TRIGGER tenfold BEFORE INSERT ON \`Köln ?\` FOR EACH ROW SET NEW.v = NEW.v * 10;
  TRUNCATE TABLE cart;`;

async function rowsOf(sql: string): Promise<RowDataPacket[]> {
  return (await session.query<RowDataPacket[]>(sql))[0];
}

/** Independent of the product's checksums. The size of a JSON value depends on its types. */
async function contents(): Promise<unknown> {
  return await rowsOf(`SELECT *, hidden, f * 1e0, e + 0, JSON_TYPE(j), JSON_STORAGE_SIZE(j),
      JSON_TYPE(j->'$."10"'), JSON_TYPE(j->'$."9"') FROM shop.orders ORDER BY id;
    SELECT * FROM shop.\`Köln ?\` ORDER BY v; SHOW CREATE TABLE shop.items`);
}

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort, nodeCount: 1, hasProductionOptions: true });
  session = await createConnection({
    ...anyTls,
    host: '127.0.0.1',
    port: basePort + 101,
    user: 'administrator',
    password: readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim(),
    multipleStatements: true,
    dateStrings: true,
    jsonStrings: true,
  });
  await session.query(schema);
  original = await contents();
  await session.query(`DELETE FROM orders WHERE id IN (0, 2); INSERT INTO orders (id) VALUES (50);
    DROP TABLE \`Köln ?\`; TRUNCATE cart`);
  await mustSucceed(['backup', backup, ...admin]);
});

afterAll(async () => {
  session?.destroy();
  await cluster?.[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

test('a statement that ran twice in two spellings is listed twice, and none is chosen', async () => {
  const refused = await runCommand([
    'restore',
    backup,
    '--dry-run',
    '--before',
    'TRUNCATE TABLE shop.cart',
  ]);
  expect(refused.status).toBe(1);
  expect(refused.output).toMatch(
    /several statements match.*TRUNCATE TABLE cart.*\n.*TRUNCATE cart/s,
  );
});

test('a wrong DELETE is found in the log, and tables are copied back exactly', async () => {
  const log = await mustSucceed(['backup', 'log', backup, '--table', 'shop.orders', '--json']);
  const { transactions } = JSON.parse(log) as {
    transactions: { gtid: string; changes: { operation: string; rows: number }[] }[];
  };
  const changes = transactions.flatMap((one) =>
    one.changes.map(({ operation, rows }) => `${operation} ${rows}`),
  );
  expect(changes).toEqual([
    'insert 2',
    'update 1',
    'update 1',
    'insert 2',
    'update 1',
    'delete 2',
    'insert 1',
  ]);
  const gtid = transactions.find((one) => one.changes[0]?.operation === 'delete')?.gtid ?? '';

  const output = await mustSucceed([
    ...['restore', backup, '--into', join(directory, 'then'), '--before-gtid', gtid],
    ...['--copy-back', 'shop.orders', '--copy-back', 'shop.Köln ?', '--yes'],
    ...['--port', String(basePort + 50), ...admin],
  ]);

  expect(output).toMatch(
    new RegExp(
      `Stops before: +DELETE shop.orders \\(2 rows\\)\n.* [+-]\\d\\d:\\d\\d, GTID ${gtid}\n`,
    ),
  );
  expect(output).toContain('The swap undoes 1 later transaction on shop.orders');
  expect(await contents()).toEqual(original);
  const [, kept = ''] = /is kept as (\w+)\.orders/.exec(output) ?? [];
  expect(await rowsOf(`SELECT id FROM ${kept}.orders ORDER BY id`)).toEqual([
    { id: 1 },
    { id: 3 },
    { id: 50 },
  ]);
  expect(await rowsOf("SHOW DATABASES LIKE 'restoring%'")).toEqual([]);

  // Triggers, ids and foreign keys in both directions go on working.
  await session.query('INSERT INTO orders () VALUES (); INSERT INTO `Köln ?` VALUES (4)');
  expect(await rowsOf("SELECT id FROM orders WHERE c = 'by trigger'")).toEqual([{ id: 51 }]);
  expect(await rowsOf('SELECT MAX(v) AS v FROM `Köln ?`')).toEqual([{ v: 40 }]);
  await expect(session.query('UPDATE orders SET customer = 9')).rejects.toThrow('of_customer');
  await session.query('DELETE FROM orders WHERE id = 3');
  expect(await rowsOf('SELECT * FROM items')).toEqual([]);
  await session.query('UPDATE orders SET customer = NULL; DELETE FROM customers');
});

test('a table whose trigger would be refused is not copied back, and keeps that trigger', async () => {
  await using root = await connectRoot(cluster.node('n1'));
  await root.query(
    'CREATE TRIGGER shop.undoing AFTER INSERT ON shop.cart FOR EACH ROW ROLLBACK TO s',
  );
  const { output } = await runCommand([
    ...['restore', backup, '--into', join(directory, 'refused'), '--copy-back', 'shop.cart'],
    ...['--port', String(basePort + 50), ...admin],
  ]);
  expect(output).toMatch(/shop.cart was not copied back, and is unchanged: trigger shop.undoing/);
  await session.query('DROP TRIGGER shop.undoing');
});

test('a proof that needs several read views stops the restore at the log index of each', async () => {
  let views = 0;
  let skippedMs = 0;
  const clock = new SystemClock();
  // Until the third view is open, each one is too old as soon as it has been used.
  vi.spyOn(clock, 'monotonicMs').mockImplementation(() => {
    if (views < 3) skippedMs += 61_000;
    return performance.now() + skippedMs;
  });
  vi.spyOn(clock, 'delay').mockImplementation((ms) => setTimeout(Math.min(ms, 100)));
  const subject: ProofSubject = {
    findPrimary: async () => {
      views += 1;
      await session.query(`INSERT INTO cart VALUES (${views}); INSERT INTO \`Köln ?\` VALUES (1)`);
      return (await findLogNodes(new Map([['', { host: '127.0.0.1', port: basePort + 105 }]])))[0];
    },
    backupUpTo: async () => {
      await session.query('DELETE FROM cart');
      await mustSucceed(['backup', backup, ...admin]);
      return await openBackup(directoryStore(backup));
    },
  };
  const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };
  const shell = { clock, terminal, findMySql: testInstallation };

  await proveBackup(
    subject,
    { directory, port: basePort + 50 },
    shell,
    new AbortController().signal,
  );

  expect(views).toBe(3);
  expect(terminal.line).toHaveBeenLastCalledWith(expect.stringMatching(/^proven .*: 6 tables/));
});

test('a proof fails when a restore computes other rows than the cluster, and status says so', async () => {
  await session.query(`CREATE TABLE shop.thirds (n INT PRIMARY KEY, v TEXT AS (n / 3) STORED);
    INSERT INTO shop.thirds (n) VALUES (100)`);
  await mustSucceed(['backup', backup, ...admin]);
  const store = directoryStore(backup);
  const { clusterId, serverSettings } = (await openBackup(store)).identity;
  // MySQL 8 stores nine decimal places for any smaller value.
  const options = { div_precision_increment: '12' };
  const writer = await BackupWriter.open({ store, clusterId });
  await writer.updateIdentity(() => ({
    serverSettings: serverSettings.map((one) => ({ ...one, options })),
  }));

  const proof = await runCommand([
    'backup',
    backup,
    '--prove-in',
    directory,
    '--port',
    String(basePort + 50),
    ...admin,
  ]);

  expect(proof).toEqual({
    status: 1,
    output: expect.stringContaining("the content of shop.thirds differs from the cluster's"),
  });
  const { summary } = JSON.parse(await mustSucceed(['status', '--json', ...admin]));
  expect(summary.problems).toContainEqual(expect.objectContaining({ code: 'backup-proof' }));
  const metrics = await (await fetch(`http://127.0.0.1:${basePort + 105}/metrics`)).text();
  expect(metrics).toMatch(/^binraft_backup_proof_failed\{target=".*archive"\} 1$/m);
});
