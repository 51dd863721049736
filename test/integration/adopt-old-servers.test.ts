import {
  chmodSync,
  cpSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { readDirectory, whyUnfinished } from '../../cli/adopt/directory-facts.ts';
import { directorySource } from '../../cli/adopt/directory-source.ts';
import { isLocked } from '../../cli/adopt/innodb-state.ts';
import { checkBuild } from '../../cli/adopt/server-build.ts';
import type { AdoptingHost } from '../../cli/adopt/source.ts';
import { FindingList } from '../../cli/import/core/findings.ts';
import type { AdoptedCopy } from '../../cli/import/import-record.ts';
import { checkAdoptedCopy } from '../../cli/import/move/adopted-copy.ts';
import { OldServer } from '../../cli/import/old-server.ts';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { allowAdoption, contentsOf, Workplace } from '../support/adopting.ts';
import { startAgedServer } from '../support/aged-server.ts';
import { findDamagedPages } from '../support/damaged-pages.ts';
import { binlogEnd, runAt } from '../support/followed-source.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { addressOf, replicate, startSource } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// What `binraft adopt` concludes about servers with a history, and about their files.

const usual = await testInstallation();
vi.stubEnv('BINRAFT_MYSQLD', mysqldOfSeries('8.4'));
const place = new Workplace();
const into = place.path('cluster');
const notStopped = 'is running, or has crashed';
afterAll(() => place[Symbol.dispose]());

function adopt(wanted: number | string, ...args: readonly string[]): Promise<string> {
  return place.run(['adopt', ...args, '--into', into], wanted);
}

async function refusal(...args: readonly string[]): Promise<string> {
  rmSync(into, { recursive: true, force: true });
  const output = await adopt(1, ...args);
  expect(output).toContain('ADOPT_REFUSED');
  expect(output).not.toContain('fetching');
  return output;
}

/** Starts a plain server on the data that the first node would get. */
function startAdopted(...options: readonly string[]): Promise<StockMySql> {
  const files = join(into, 'n1/mysql/incoming');
  return startSource({ series: '8.4', files, options: ['--skip-grant-tables', ...options] });
}

/** The package of 8.0.28, which has the older format of the redo log, does not find its plugins. */
function installationOf(series: string) {
  const mysqld = mysqldOfSeries(series);
  return {
    mysqldCommand: [mysqld],
    mysqldOptions: [`--plugin-dir=${join(mysqld, '../../lib/plugin')}`],
  };
}

describe.each(['8.0.28', '8.0', '8.4', 'of the cluster'])('the directory of MySQL %s', (series) => {
  test('only a clean shutdown counts, wherever the temporary tablespaces are', async () => {
    await using server = await StockMySql.start({
      installation: series === 'of the cluster' ? usual : installationOf(series),
      options: ['--skip-log-bin'],
      elsewhere: {
        innodb_temp_data_file_path: 'temporary/ibtmp1:12M:autoextend',
        innodb_temp_tablespaces_dir: 'sessions/',
      },
    });
    const why = async () => whyUnfinished(await readDirectory(server.dataDirectory, {}));
    expect(isLocked(join(server.dataDirectory, 'ibdata1'))).toBe(true);
    expect(await why()).toContain(notStopped);
    const clone = `CLONE LOCAL DATA DIRECTORY = '${place.path(series)}'`;
    await runAt(server, "INSTALL PLUGIN clone SONAME 'mysql_clone.so'", clone);
    expect(await why(), 'a clone takes its locks away').toContain(notStopped);
    expect((await readDirectory(place.path(series), {})).kind).toBe('a clone');
    rmSync(place.path(series), { recursive: true });
    await server.kill();
    expect(await why()).toContain(notStopped);
    await server.restart();
    await runAt(server, 'CREATE DATABASE d', 'SET GLOBAL innodb_fast_shutdown = 2');
    await server.stop();
    expect(await why()).toContain(notStopped);
    await server.restart();
    await server.stop();
    writeFileSync(join(server.dataDirectory, 'ibtmp1'), 'from an earlier configuration');
    expect(await why()).toBeNull();
  });
});

describe('a server that MySQL 5.7 has created', () => {
  let source: StockMySql;
  let from: string;
  let layout: readonly string[];
  const disk = (path: string): string => join(dirname(source.dataDirectory), 'disk', path);
  const allFiles = () => [source.dataDirectory, disk('')].map(contentsOf);

  beforeAll(async () => {
    source = await startAgedServer({ options: ['--innodb-ft-min-token-size=6'] });
    from = await allowAdoption(source);
    layout = [
      `innodb_undo_directory=${disk('undo')}`,
      `innodb_log_group_home_dir=${disk('redo')}`,
      `log_bin=${disk('binlogs/old-bin')}`,
    ].map((option) => `--mysql-option=${option}`);
    return () => source[Symbol.asyncDispose]();
  });

  test.each([
    ['SET GLOBAL max_allowed_packet = 1048576', 'SET GLOBAL max_allowed_packet = 67108864'],
    ['ALTER INSTANCE DISABLE INNODB REDO_LOG', 'ALTER INSTANCE ENABLE INNODB REDO_LOG'],
  ])('after %s, the check names what CLONE demands', async (cause, remedy) => {
    await runAt(source, cause);
    expect(await refusal(from, '--check')).toMatch(new RegExp(`CLONE refuses.*run ${remedy}`));
    await runAt(source, remedy);
  });

  test('the check names tables that a copy would lack or could not open', async () => {
    await runAt(
      source,
      "INSTALL PLUGIN simple_parser SONAME 'mypluglib.so'",
      'CREATE DATABASE odd',
      'CREATE TABLE odd.parsed (a TEXT, FULLTEXT (a) WITH PARSER simple_parser)',
      'CREATE TABLE odd.discarded (a INT)',
      'ALTER TABLE odd.discarded DISCARD TABLESPACE',
    );
    const expected =
      /odd.parsed: a cluster lacks the full-text parser.*discarded.ibd: it is missing/s;
    expect(await refusal(from)).toMatch(expected);
    await source.stop();
    expect(await refusal(source.dataDirectory, ...layout)).toMatch(expected);
    await source.restart();
    await runAt(source, 'DROP DATABASE odd');
  });

  test('an option with which no node can start is named before the copy', async () => {
    expect(await refusal(from, '--mysql-option=no_such_option=1')).toContain('no_such_option = 1');
  });

  test('--take-over changes nothing while it runs, or after a crash', async () => {
    expect(await refusal(source.dataDirectory, '--take-over', ...layout)).toContain(notStopped);
    await source.kill();
    const before = allFiles();
    expect(await refusal(source.dataDirectory, '--take-over', ...layout)).toContain(notStopped);
    expect(await refusal(source.dataDirectory, '--take-over')).toMatch(
      /innodb_log_group_home_dir=DIRECTORY.*innodb_undo_directory=DIRECTORY/s,
    );
    expect(allFiles()).toEqual(before);
    await source.restart();
  });

  test('its old doublewrite buffer is not damage, and the pages after it are still verified', async () => {
    await source.stop();
    const path = join(source.dataDirectory, 'ibdata1');
    const pages = readFileSync(path);
    expect(pages.readUInt32BE(64 * 16_384 + 4), 'the number of another page').not.toBe(64);
    expect(pages.subarray(64 * 16_384, 65 * 16_384).some(Boolean)).toBe(true);
    for (const page of [63, 191, 192]) pages.write('damage', page * 16_384 + 1000);
    cpSync(path, place.path('damaged/ibdata1'));
    writeFileSync(place.path('damaged/ibdata1'), pages);
    const found = await findDamagedPages(place.path('damaged'), new AbortController());
    expect(found.map(({ page }) => page)).toEqual([63, 192]);
  });

  test('a broken mysqld-auto.cnf and a lost undo tablespace are named', async () => {
    const persisted = join(source.dataDirectory, 'mysqld-auto.cnf');
    writeFileSync(persisted, '{"Version": ');
    expect(await refusal(source.dataDirectory, ...layout)).toContain(`${persisted} is not valid`);
    rmSync(persisted);
    const before = allFiles();
    cpSync(disk('undo'), place.path('undo'), { recursive: true });
    rmSync(place.path('undo/spare.ibu'));
    const other = `--mysql-option=innodb_undo_directory=${place.path('undo')}`;
    expect(await refusal(source.dataDirectory, ...layout, other)).toMatch(
      /spare.*innodb_directories/,
    );
    expect(allFiles()).toEqual(before);
  });

  test('files that this user may not read get the command that allows it', async () => {
    const host = { given: {} } as AdoptingHost;
    const directory = directorySource({ path: source.dataDirectory, isTakenOver: false }, host);
    const user = process.geteuid?.() ?? 0;
    using closers = new DisposableStack();
    closers.defer(() => chmodSync(source.dataDirectory, 0o750));
    chmodSync(source.dataDirectory, 0);
    closers.defer(() => process.seteuid?.(user));
    process.seteuid?.(user || 'nobody');
    await expect(directory.check(new FindingList())).rejects.toThrow(
      /may not read.*sudo setfacl -R/,
    );
  });

  test('the files of all its disks are adopted, without what no table or account owns', async () => {
    await source.restart();
    await runAt(
      source,
      'CREATE TABLE shop.`my-texts` (a TEXT, b TEXT)',
      "INSERT INTO shop.`my-texts` VALUES ('about five words', 'ab')",
      'SET innodb_ft_enable_stopword = OFF',
      'ALTER TABLE shop.`my-texts` ADD FULLTEXT (a)',
      'ALTER TABLE shop.`my-texts` ADD FULLTEXT (b) WITH PARSER ngram',
      "CREATE USER ancient, loud IDENTIFIED BY 'any'",
      'GRANT ALL ON shop.* TO ancient',
      "UPDATE mysql.user SET plugin = '' WHERE User = 'ancient'",
      "UPDATE mysql.user SET Host = 'DB.Example' WHERE User = 'loud'",
      'ALTER TABLE mysql.slow_log ENGINE = MyISAM',
      // Only the accounts of MySQL itself keep the plugin of 5.7.
      'DROP USER clerk, leaver',
    );
    const [shown] = await runAt(source, 'SHOW CREATE TABLE shop.`my-texts`');
    await source.stop();
    cpSync(join(source.dataDirectory, 'mysql'), join(source.dataDirectory, 'saved'), {
      recursive: true,
    });
    const before = allFiles();

    rmSync(into, { recursive: true, force: true });
    const output = await adopt('recording', source.dataDirectory, ...layout);
    expect(await adopt(0, source.dataDirectory, ...layout)).toMatch(/Position: old-bin\.\d+:\d+/);

    expect(allFiles()).toEqual(before);
    expect(output).toMatch(
      /privileges of ancient@%.*#sql-ib41-7.ibd: left out.*time_zone, sql_mode/s,
    );
    expect(readFileSync(join(into, 'n1/node.yaml'), 'utf8')).not.toMatch(/undo|native/);
    await using adopted = await startAdopted();
    const found = "MATCH (a) AGAINST ('+five +about' IN BOOLEAN MODE) AND MATCH (b) AGAINST ('ab')";
    expect(await runAt(adopted, `SELECT 1 FROM shop.\`my-texts\` WHERE ${found}`)).toHaveLength(1);
    expect(await runAt(adopted, 'SHOW CREATE TABLE shop.`my-texts`')).toEqual([shown]);
    expect(await runAt(adopted, 'CREATE DATABASE saved', 'TABLE mysql.slow_log')).toEqual([]);
    expect(
      await runAt(adopted, "SELECT * FROM mysql.db WHERE User IN ('ancient', 'ghost', '')"),
    ).toEqual([]);
    expect(await runAt(adopted, "SELECT Host FROM mysql.user WHERE User = 'loud'")).toEqual([
      { Host: 'db.example' },
    ]);
  });

  test('a copy with a damaged page is kept until the user removes it', async () => {
    const table = join(source.dataDirectory, 'shop/orders.ibd');
    renameSync(table, place.path('intact'));
    const pages = readFileSync(place.path('intact'));
    pages.write('damage', 4 * 16_384 + 1000);
    writeFileSync(table, pages);
    const kept = join(into, 'n1/restoring');
    rmSync(into, { recursive: true });
    expect(await adopt(1, source.dataDirectory, ...layout)).toContain(
      `The copy is kept in ${kept}`,
    );
    renameSync(place.path('intact'), table);
    expect(await adopt(1, source.dataDirectory, ...layout)).toContain('remove that directory');
    expect(existsSync(join(kept, 'data/mysql.ibd'))).toBe(true);
    rmSync(kept, { recursive: true });
    await adopt('starting MySQL', source.dataDirectory, ...layout);
  });

  test('a take-over asks again whether the server runs, just before it removes the files', async () => {
    rmSync(into, { recursive: true });
    const args = [source.dataDirectory, '--take-over', ...layout];
    await adopt('removing the files', ...args);
    await source.restart();
    expect(await adopt(1, ...args)).toContain('a server runs on them');
    await source.restart();
    expect(await runAt(source, 'TABLE shop.`my-texts`')).toHaveLength(1);
  });

  test('the files of Percona Server are refused for nodes of another build', async () => {
    await runAt(source, 'CREATE TABLE mysql.compression_dictionary (id INT)');
    await source.stop();
    expect(await refusal(source.dataDirectory, ...layout)).toContain('COLUMN_FORMAT COMPRESSED');
    const findings = new FindingList();
    const version = 'mysqld  Ver 8.4.2-2 for Linux on x86_64 (Percona Server (GPL), Release 2)';
    await checkBuild(true, { mysqldCommand: ['sh', '-c', `echo '${version}'`] }, findings);
    expect(findings.all).toMatchObject([{ kind: 'note' }]);
  });
});

describe('indexes on computed values', () => {
  const dependent = {
    default_time_zone: ['by_day', 'by_hour', 'by_text'],
    lc_time_names: ['by_month'],
    sql_mode: ['by_length'],
  };
  const named = (output: string, option: string) =>
    output
      .split('\n')
      .filter((line) => line.includes(`depend on ${option}`))
      .flatMap((line) => line.match(/by_\w+/g) ?? []);

  test('they are refused by name unless the cluster computes them as the source does', async () => {
    const settings = [
      'default_time_zone=+09:00',
      'lc_time_names=de_DE',
      'sql_mode=TRADITIONAL,PAD_CHAR_TO_FULL_LENGTH',
    ];
    await using source = await startSource({
      series: '8.4',
      options: settings.map((one) => `--${one}`),
    });
    const from = await allowAdoption(source);
    await runAt(
      source,
      'CREATE DATABASE shop',
      `CREATE TABLE shop.t (ts TIMESTAMP, d DATE, c CHAR(5), j JSON, n INT,
         day DATE AS (DATE(ts)), größe INT AS (HOUR(ts)), shift INT AS (größe DIV 8), KEY by_day (day),
         KEY by_hour (shift), KEY by_text ((CAST(j ->> '$.at' AS DATETIME))), KEY by_month ((DATE_FORMAT(d, '%M'))),
         KEY by_length ((LENGTH(c))), KEY by_third ((n / 3)), KEY by_week ((EXTRACT(WEEK FROM d))),
         KEY by_name ((CAST(j ->> '$."time(a / b)"' AS CHAR(9)))))`,
      "INSERT INTO shop.t (ts) VALUES ('2020-01-02 03:00:00')",
      'CREATE TABLE shop.p (ts TIMESTAMP, h INT AS (HOUR(ts))) PARTITION BY HASH (h)',
    );
    const output = await refusal(from);
    for (const [option, indexes] of Object.entries(dependent))
      expect(named(output, option).sort(), output).toEqual(indexes);
    expect(output).toMatch(/the partitioning of shop.p.*"\+09:00" at the source/);

    const given = settings.map((one) => `--mysql-option=${one}`);
    await adopt(0, from, '--check', ...given);
    await source.stop();
    const unknown = await refusal(source.dataDirectory, ...given);
    expect(unknown.match(/by_\w+/g)?.sort(), unknown).toEqual(['by_third', 'by_week']);
    const others = ['div_precision_increment=4', 'default_week_format=0'];
    await adopt(0, source.dataDirectory, ...given, ...others.map((one) => `--mysql-option=${one}`));
    expect(readFileSync(join(into, 'n1/node.yaml'), 'utf8')).toMatch(
      /default_time_zone: .?\+09:00/,
    );
  });
});

test('a position counts only on the server that wrote it', async () => {
  const start = () => startSource({ series: '8.4', hasGtids: false });
  await using primary = await start();
  await using replica = await start();
  await replicate(replica, primary);
  const isOwn = async (copy: Partial<AdoptedCopy>, at: StockMySql) => {
    using server = await OldServer.open(addressOf(at));
    const context = { choices: { isForced: true }, clock: new SystemClock() };
    const adopted = copy as AdoptedCopy;
    return await checkAdoptedCopy(adopted, context as never, { server } as never).then(
      () => true,
      (thrown: Error) => (/does not continue/.test(thrown.message) ? false : thrown),
    );
  };
  // Both binlogs have the same name, and no transaction.
  const position = await binlogEnd(primary);
  expect(await binlogEnd(replica)).toEqual(position);
  const [{ uuid } = { uuid: '' }] = await runAt(primary, 'SELECT @@server_uuid AS uuid');
  for (const [upstream, own, other] of [
    [[], primary, replica],
    [[uuid], replica, primary],
  ] as const) {
    expect(await isOwn({ uuid: '', position, upstream }, own)).toBe(true);
    expect(await isOwn({ uuid: '', position, upstream }, other)).toBe(false);
    const { origin } = await readDirectory(own.dataDirectory, {});
    for (const copy of [origin, { ...origin, uuid: '' }]) {
      expect(await isOwn({ ...copy, position }, own)).toBe(true);
      expect(await isOwn({ ...copy, position }, other)).toBe(false);
    }
    // A server that was started on a snapshot of the disk has the same UUID and server id.
    const writer = origin.writer && { ...origin.writer, timestamp: origin.writer.timestamp + 60 };
    expect(await isOwn({ ...origin, position, writer }, own)).toBe(false);
  }
});
