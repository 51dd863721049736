import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { allowAdoption, contentsOf, untilPrinted, Workplace } from '../support/adopting.ts';
import { runAt } from '../support/followed-source.ts';
import { whilePaused } from '../support/processes.ts';
import { startSource } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// What `binraft adopt` refuses. The servers are MySQL 8.0, whose keyring needs only an option.

vi.stubEnv('BINRAFT_MYSQLD', mysqldOfSeries('8.0'));
const place = new Workplace();
const into = place.path('cluster');
afterAll(() => place[Symbol.dispose]());

async function refusal(from: string, ...flags: readonly string[]): Promise<string> {
  rmSync(into, { recursive: true, force: true });
  const output = await place.run(['adopt', from, '--into', into, ...flags], 1);
  expect(output).toContain('ADOPT_REFUSED');
  expect(existsSync(join(into, 'n1/restoring'))).toBe(false);
  return output;
}

describe('a server with everything that a cluster cannot have', () => {
  const objections = [
    ...['myisam', 'memory', 'csv', 'archive'].map((name) => `table odd.${name}.*only InnoDB`),
    'table odd.secret.*encrypted',
    'tablespace vault.*encrypted',
    'table odd.away.*outside the data directory',
    'table odd.parts#p#far.*outside the data directory',
    'tablespace far.*outside the data directory',
    'XA transaction "pending".*prepared',
    'view odd.broken.*does not exist',
    'procedure odd.unlogged.*PROXY_SETTING_REFUSED',
    'event odd.purger.*PROXY_STATEMENT_REFUSED',
    'trigger odd.meddler.*PROXY_SYSTEM_TABLE',
    'table odd.computed.*PROXY_NOT_REPLICATED',
    'table odd.invoices.*numbers each group of rows.*add a key',
    'trigger odd.undoer: it calls procedure odd.undo_all, which runs ROLLBACK TO.*DROP TRIGGER `odd`.`undoer`',
    'table odd.weekly.*DAYNAME.*DROP INDEX `k`',
    'option lower_case_table_names: the data needs "0"',
  ];
  const contradiction = '--mysql-option=lower_case_table_names=1';
  const outside = place.path('outside');
  let source: StockMySql;
  let from: string;

  beforeAll(async () => {
    mkdirSync(outside);
    const keyring = [
      '--early-plugin-load=keyring_file.so',
      `--loose-keyring-file-data=${place.path('keys')}`,
    ];
    source = await startSource({
      series: '8.0',
      options: [...keyring, `--innodb-directories=${outside}`],
    });
    from = await allowAdoption(source);
    await runAt(
      source,
      'CREATE DATABASE odd',
      'USE odd',
      ...['myisam', 'memory', 'csv', 'archive'].map(
        (name) => `CREATE TABLE ${name} (id INT NOT NULL) ENGINE = ${name}`,
      ),
      "CREATE TABLE secret (id INT) ENCRYPTION = 'Y'",
      "CREATE TABLESPACE vault ENCRYPTION = 'Y'",
      `CREATE TABLE away (id INT) DATA DIRECTORY = '${outside}'`,
      `CREATE TABLE parts (id INT) PARTITION BY HASH (id) (PARTITION near, PARTITION far DATA DIRECTORY = '${outside}')`,
      `CREATE TABLESPACE far ADD DATAFILE '${outside}/far.ibd'`,
      'CREATE TABLE gone (id INT)',
      'CREATE VIEW broken AS SELECT id FROM gone',
      'DROP TABLE gone',
      'CREATE PROCEDURE unlogged () BEGIN SET sql_log_bin = 0; DELETE FROM away; END',
      'CREATE EVENT purger ON SCHEDULE EVERY 1 DAY DISABLE DO PURGE BINARY LOGS BEFORE NOW()',
      'CREATE TRIGGER meddler AFTER DELETE ON parts FOR EACH ROW DELETE FROM mysql.db',
      "CREATE TABLE computed (a TEXT, b BLOB AS (CONCAT('it''s', AES_ENCRYPT(a, 'key'))))",
      'CREATE TABLE invoices (y INT, id INT AUTO_INCREMENT, PRIMARY KEY (y, id)) ENGINE = MyISAM',
      "CREATE PROCEDURE undo_all () BEGIN DO 'it''s'; SAVEPOINT s; ROLLBACK TO s; END",
      'CREATE TRIGGER undoer AFTER INSERT ON parts FOR EACH ROW CALL undo_all()',
      'CREATE TABLE weekly (d DATE, KEY k ((DAYNAME(d))))',
      ...['INSERT INTO away VALUES (1), (2)', 'DELETE FROM away'],
      ...[
        "XA START 'pending'",
        'INSERT INTO away VALUES (3)',
        "XA END 'pending'",
        "XA PREPARE 'pending'",
      ],
    );
    return () => source[Symbol.asyncDispose]();
  });

  function expectAll(output: string): void {
    expect(
      objections.filter((pattern) => !new RegExp(pattern).test(output)),
      output,
    ).toEqual([]);
    expect(existsSync(into)).toBe(false);
  }

  test('while it runs, all objections are named before anything is copied', async () => {
    expectAll(await refusal(from, contradiction));
  });

  test('its directory gets the same objections, and is unchanged even with --take-over', async () => {
    await source.stop();
    const before = [source.dataDirectory, outside].map(contentsOf);
    expectAll(await refusal(source.dataDirectory, '--take-over', contradiction));
    expect([source.dataDirectory, outside].map(contentsOf)).toEqual(before);
  });

  test('encrypted logs and an encrypted dictionary are refused', async () => {
    await source.restart();
    await runAt(
      source,
      "ALTER TABLESPACE mysql ENCRYPTION = 'Y'",
      'SET GLOBAL innodb_redo_log_encrypt = ON',
    );
    expect(await refusal(from)).toMatch(/innodb_redo_log_encrypt.*tablespace mysql/s);
    await source.stop();
    expect(await refusal(source.dataDirectory)).toContain('file mysql.ibd: it is encrypted');
  });
});

test('a directory that a later release cannot check names the release that can', async () => {
  const mysqld = mysqldOfSeries('8.0.31');
  await using source = await StockMySql.start({
    installation: { mysqldCommand: [mysqld], mysqldOptions: [] },
  });
  await source.stop();
  expect(await refusal(source.dataDirectory)).toContain('give --mysqld with MySQL 8.0.31');
  await place.run(['adopt', source.dataDirectory, '--into', into, '--check', '--mysqld', mysqld]);
});

describe('an ordinary server', () => {
  let source: StockMySql;
  let from: string;
  const file = (name: string): string => join(source.dataDirectory, name);

  beforeAll(async () => {
    source = await startSource({ series: '8.0' });
    await runAt(
      source,
      'CREATE DATABASE shop',
      'CREATE TABLE shop.orders (id INT)',
      'INSERT INTO shop.orders VALUES (1)',
    );
    return () => source[Symbol.asyncDispose]();
  });

  function without(name: string): Disposable {
    renameSync(file(name), place.path(`${basename(name)}.aside`));
    return {
      [Symbol.dispose]: () => renameSync(place.path(`${basename(name)}.aside`), file(name)),
    };
  }

  test('another series, the missing plugin and missing privileges are named together', async () => {
    const output = await refusal(
      `managed@127.0.0.1:${source.port}`,
      '--mysqld',
      mysqldOfSeries('8.4'),
    );
    expect(output).toMatch(
      /cannot clone it.*INSTALL PLUGIN clone.*BACKUP_ADMIN, XA_RECOVER_ADMIN/s,
    );
    from = await allowAdoption(source);
  });

  test('--check leaves nothing behind', async () => {
    expect(await place.run(['adopt', from, '--into', into, '--check'])).toContain(
      'Nothing was changed',
    );
    expect(existsSync(into)).toBe(false);
  });

  test('a MyISAM table that is created after the check is not adopted without its rows', async () => {
    const adopt = place.start(['adopt', from, '--into', into]);
    await untilPrinted(adopt, /fetching/);
    await whilePaused(adopt.child.pid ?? Number.NaN, async () => {
      await runAt(source, 'CREATE TABLE shop.late (id INT) ENGINE = MyISAM');
    });
    expect(await adopt.ended, adopt.output).toBe(1);
    expect(adopt.output).toMatch(/table shop.late.*ADOPT_REFUSED/s);
    await runAt(source, 'DROP TABLE shop.late');
  });

  test('its directory is refused while it runs, and after a crash', async () => {
    expect(await refusal(source.dataDirectory)).toContain('is running, or has crashed');
    await source.kill();
    expect(await refusal(source.dataDirectory)).toContain('is running, or has crashed');
    await source.restart();
    await source.stop();
  });

  test('a directory of another series, and one without a server, are refused', async () => {
    expect(await refusal(source.dataDirectory, '--mysqld', mysqldOfSeries('8.4'))).toContain(
      'give --mysqld with MySQL 8.0',
    );
    expect(await refusal(file('shop'))).toContain('has no mysql.ibd');
    expect(await refusal(source.dataDirectory, '--into', file('new'))).toContain(
      'inside each other',
    );
  });

  test.each(['shop/orders.ibd', 'undo_002', 'ibdata1'])(
    'a directory without %s is refused',
    async (name) => {
      using _moved = without(name);
      expect(await refusal(source.dataDirectory)).toContain(`${name}: it is missing`);
    },
  );

  test('a symbolic link to a table is refused', async () => {
    using _moved = without('shop/orders.ibd');
    symlinkSync(place.path('orders.ibd.aside'), file('shop/orders.ibd'));
    expect(await refusal(source.dataDirectory)).toContain('symbolic link');
  });

  test('a backup that is not prepared is refused', async () => {
    using _moved = without('auto.cnf');
    writeFileSync(file('xtrabackup_checkpoints'), 'backup_type = full-backuped\n');
    expect(await refusal(source.dataDirectory)).toContain('not prepared. Run xtrabackup --prepare');
    using _packed = without('mysql.ibd');
    writeFileSync(file('mysql.ibd.zst'), '');
    const output = await refusal(source.dataDirectory);
    expect(output).toContain('compressed and not prepared. Run xtrabackup --decompress');
    expect(output).not.toContain('import');
  });

  test('a take-over gives up if the server has run since it was interrupted', async () => {
    const args = ['adopt', source.dataDirectory, '--into', into, '--take-over'];
    await place.run(args, 'removing the files');
    await source.restart();
    expect(await place.run(args, 1)).toContain('have changed since the check');
    await source.restart();
    expect(await runAt(source, 'TABLE shop.orders')).toEqual([{ id: 1 }]);
    await source.stop();
  });

  test('a damaged page is found before a directory is taken over', async () => {
    const table = openSync(file('shop/orders.ibd'), 'r+');
    writeSync(table, 'damage', 4 * 16_384 + 1000);
    closeSync(table);
    const before = contentsOf(source.dataDirectory);
    expect(await refusal(source.dataDirectory, '--take-over')).toContain(
      'page 4 of shop/orders.ibd is damaged',
    );
    expect(contentsOf(source.dataDirectory)).toEqual(before);
  });
});
