import { hash } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { cachedDirectory } from './cached-directory.ts';
import { runAt } from './followed-source.ts';
import {
  type SourceOptions,
  type SourceSeries,
  sourcePassword,
  sourceSeries,
  startSource,
} from './source-server.ts';
import type { StockMySql } from './stock-mysql.ts';

// A server that MySQL 5.7 has created, and that was upgraded in place through 8.0 to 8.4.

/** Its host is not in UTC, and its logs and temporary tablespaces are on another disk. */
const host = {
  zone: 'Europe/Berlin',
  elsewhere: {
    innodb_log_group_home_dir: 'redo/',
    innodb_undo_directory: 'undo/',
    innodb_temp_data_file_path: 'temporary/ibtmp1:12M:autoextend',
    loose_innodb_temp_tablespaces_dir: 'sessions/',
    log_bin: 'binlogs/old-bin',
  },
} as const;

/** These tables of the schema `shop` have the columns `id` and `note`. */
export const agedTables: readonly string[] = [
  ...['in_system', 'redundant', 'zipped', 'punched', 'in_shared', 'parts', 'searched', 'computed'],
  ...['widened', 'old_checksums'],
];

const columns = 'id INT AUTO_INCREMENT PRIMARY KEY, note TEXT';
/** The accounts of MySQL 5.7 need this in 8.4. */
const nativePasswords = '--loose-mysql-native-password=ON';
const identified = `IDENTIFIED BY '${sourcePassword}'`;

function addRows(table: string): string {
  return `INSERT INTO ${table} (note) SELECT REPEAT(CONCAT(name, ' '), 20) FROM mysql.help_keyword LIMIT 200`;
}

const history: Readonly<Record<SourceSeries, readonly string[]>> = {
  '5.7': [
    'CREATE DATABASE shop',
    'USE shop',
    'CREATE TABLE orders (id INT PRIMARY KEY)',
    `CREATE TABLE in_system (${columns}) TABLESPACE innodb_system`,
    `CREATE TABLE redundant (${columns}) ROW_FORMAT = REDUNDANT`,
    `CREATE TABLE zipped (${columns}) KEY_BLOCK_SIZE = 4`,
    `CREATE TABLE punched (${columns}) COMPRESSION = 'zlib'`,
    "CREATE TABLESPACE shared ADD DATAFILE 'shared.ibd'",
    `CREATE TABLE in_shared (${columns}) TABLESPACE shared`,
    `CREATE TABLE parts (${columns}) PARTITION BY HASH (id) (PARTITION Even, PARTITION Odd)`,
    `CREATE TABLE searched (${columns}, FULLTEXT (note))`,
    `CREATE TABLE computed (${columns}, made TIMESTAMP NOT NULL DEFAULT '2015-10-21 03:00:00',
       day DATE AS (DATE(made)) STORED, size INT AS (LENGTH(note)), KEY (day), KEY (size))`,
    `CREATE TABLE widened (${columns}, obsolete INT) ROW_FORMAT = COMPACT`,
    `CREATE TABLE old_checksums (${columns})`,
    ...agedTables.map(addRows),
    'SET GLOBAL innodb_checksum_algorithm = innodb',
    addRows('old_checksums'),
    'CREATE VIEW total AS SELECT COUNT(*) AS n FROM orders',
    "CREATE TRIGGER noted BEFORE INSERT ON redundant FOR EACH ROW SET NEW.note = IFNULL(NEW.note, '')",
    "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2035-07-01 03:00:00' DO DO 0",
    "CREATE EVENT once ON SCHEDULE AT '2035-01-01 03:00:00' DO DO 'é'",
    "CREATE EVENT odd ON SCHEDULE EVERY '1:30' HOUR_MINUTE STARTS '2034-01-01' ENDS '2035-07-01' DO DO 0",
    `CREATE USER clerk ${identified}, leaver ${identified}, ghost ${identified}`,
    'GRANT ALL ON shop.* TO clerk',
    'GRANT ALL ON mysql.* TO ghost',
    'GRANT SELECT (id), DELETE ON shop.orders TO ghost',
    'GRANT PROXY ON root@localhost TO ghost',
    // Before 5.7, every server let everybody use schemas with such names.
    "INSERT INTO mysql.db (Host, Db, User, Select_priv, Create_priv) VALUES ('%', 'test\\_%', '', 'Y', 'Y')",
  ],
  '8.0': [
    'USE shop',
    'ALTER TABLE widened ADD added INT NOT NULL DEFAULT 7 AFTER id, DROP obsolete, ALGORITHM = INSTANT',
    'ALTER TABLE in_system ADD added INT DEFAULT 8, ALGORITHM = INSTANT',
    "CREATE UNDO TABLESPACE spare ADD DATAFILE 'spare.ibu'",
    ...['widened', 'in_system', 'searched'].map(addRows),
    'CREATE ROLE mighty, lost',
    'GRANT ALL ON *.* TO mighty',
    'GRANT SYSTEM_VARIABLES_ADMIN ON *.* TO ghost',
    'GRANT mighty TO ghost',
    'GRANT lost TO clerk',
    'SET DEFAULT ROLE ALL TO ghost, clerk',
    "DELETE FROM mysql.user WHERE User IN ('ghost', 'lost')",
  ],
  '8.4': [
    'USE shop',
    addRows('widened'),
    'ALTER TABLE widened ADD latest INT, ALGORITHM = INSTANT',
  ],
};

/** Starts MySQL 8.4 on a copy of that server, with an empty binlog. */
export async function startAgedServer(wanted: Partial<SourceOptions> = {}): Promise<StockMySql> {
  const digest = hash('sha256', readFileSync(import.meta.filename)).slice(0, 12);
  const files = await cachedDirectory(`aged-${digest}`, liveThroughHistory);
  const options = [nativePasswords, ...(wanted.options ?? [])];
  return await startSource({ ...host, series: '8.4', files, ...wanted, options });
}

async function liveThroughHistory(cache: string): Promise<void> {
  await using servers = new AsyncDisposableStack();
  let files: string | undefined;
  for (const series of sourceSeries) {
    const options = [nativePasswords, '--innodb-fast-shutdown=0', '--innodb-log-file-size=8M'];
    const server = servers.use(
      await startSource({ ...host, series, options, ...(files && { files }) }),
    );
    await runAt(server, ...history[series]);
    await server.stop();
    const [from, data] = [dirname(server.dataDirectory), server.dataDirectory];
    // A crash has left the file of an ALTER TABLE, which the data dictionary does not know.
    if (series === '8.4')
      writeFileSync(join(data, 'shop/#sql-ib41-7.ibd'), Buffer.alloc(65_536, 1));
    files = series === '8.4' ? cache : join(from, 'next');
    for (const name of ['data', 'disk'])
      cpSync(join(from, name), join(files, name), {
        recursive: true,
        filter: (path) => !/old-bin|auto\.cnf|_tmp$/.test(path),
      });
  }
}
