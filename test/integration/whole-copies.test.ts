import { open, rm, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { PageDamagedError } from '../../mysql-bridge/server/copy/file-sum.ts';
import type { ManifestHead } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { rootPasswordName } from '../../mysql-bridge/server/disk/data-directory.ts';
import { ServerDirectory } from '../../mysql-bridge/storage/snapshot/server-directory.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// Goal: a copy that lacks a table or a page in use is refused, and a healthy one never is (G11).

const clock = new SystemClock();
const columns = 'id INT AUTO_INCREMENT PRIMARY KEY, k INT, body LONGTEXT, KEY (k)';
const tables = {
  plain: `(${columns})`,
  '`odd-ñame`': `(${columns})`,
  zipped: `(${columns}) ROW_FORMAT = COMPRESSED KEY_BLOCK_SIZE = 1`,
  punched: `(${columns}) COMPRESSION = 'zlib'`,
  parts: `(${columns}) PARTITION BY HASH (id) PARTITIONS 2`,
  words: `(${columns}, FULLTEXT (body))`,
  general: `(${columns}) TABLESPACE shared`,
  inside: `(${columns}) TABLESPACE innodb_system`,
};
const schemaChanges = [
  `CREATE TABLE brief (${columns})`,
  'INSERT INTO brief SELECT * FROM plain LIMIT 3000',
  'RENAME TABLE moved TO aside, brief TO moved, aside TO brief',
  'ALTER TABLE moved ADD KEY (body(200))',
  'ALTER TABLE brief FORCE',
  'TRUNCATE brief',
  'DROP TABLE brief',
  'ALTER TABLE parts TRUNCATE PARTITION p1',
  'ALTER TABLE general ADD KEY more (body(200))',
  'ALTER TABLE general DROP KEY more',
];

let server: StockMySql;
let admin: Connection;
let data: string;
let files: ServerDirectory;

beforeAll(async () => {
  server = await StockMySql.start({
    options: [
      '--plugin-load=mysql_clone.so',
      '--innodb-buffer-pool-load-at-startup=OFF',
      '--innodb-buffer-pool-size=32M',
    ],
  });
  admin = await server.connect();
  await run(admin, [
    'CREATE DATABASE d',
    'USE d',
    "CREATE TABLESPACE shared ADD DATAFILE 'shared.ibd'",
  ]);
  data = (await admin.query<RowDataPacket[]>('SELECT @@datadir AS path'))[0][0]?.['path'];
  const serverDirectory = dirname(data);
  await writeFile(join(serverDirectory, rootPasswordName), '');
  files = new ServerDirectory({ serverDirectory, mebibytesPerSecond: 100, clock });
});

afterAll(() => server?.[Symbol.asyncDispose]());

test('copies of all kinds of tablespaces pass while rows are written and tables change', async () => {
  await run(admin, [
    ...Object.entries(tables).map(([name, rest]) => `CREATE TABLE ${name} ${rest}`),
    ...Object.keys(tables).map(insertInto),
    'CREATE TABLE moved LIKE plain',
    'CREATE TABLESPACE unused',
    "CREATE UNDO TABLESPACE more ADD DATAFILE 'more.ibu'",
    // Undo tablespaces are then truncated again and again.
    'SET GLOBAL innodb_max_undo_log_size = 10485760, GLOBAL innodb_purge_rseg_truncate_frequency = 1',
    ...['plain', 'words', 'parts'].map((name) => `CREATE TABLE no_${name} LIKE ${name}`),
    'ALTER TABLE no_plain DISCARD TABLESPACE',
    'ALTER TABLE no_words DISCARD TABLESPACE',
    'ALTER TABLE no_parts DISCARD PARTITION p0 TABLESPACE',
  ]);
  let isCopying = true;
  const repeat = async (statements: readonly string[]): Promise<void> => {
    const connection = await connect();
    while (isCopying) await run(connection, statements);
  };
  const load = Promise.all([repeat(Object.keys(tables).map(insertInto)), repeat(schemaChanges)]);

  try {
    for (let round = 0; round < 3; round += 1) expect(await damageOfCopy()).toBeNull();
  } finally {
    isCopying = false;
    await load;
  }
  await restart();
  expect(await damageOfCopy()).toBeNull();
  await admin.query(`DROP TABLE moved, ${Object.keys(tables).join()}`);
});

test('a copy passes after the build of an index has failed half-way', async () => {
  await createVictim(tables.plain);
  await admin.query('UPDATE victim SET body = REPEAT(SHA2(id, 256), 10), k = LEAST(id, 299)');

  const build = admin.query('ALTER TABLE victim ADD KEY (body(700)), ADD UNIQUE (k)');

  await expect(build).rejects.toThrow(/Duplicate/);
  expect(await damageOfCopy()).toBeNull();
});

test.for([
  ['plain', 'd/victim.ibd', 16_384, 7],
  // Lower pages may have held the table's former definition, so purge frees them at any time.
  ['zipped', 'd/victim.ibd', 1024, 17],
  ['punched', 'd/victim.ibd', 16_384, 7],
  ['parts', 'd/victim#p#p1.ibd', 16_384, 7],
] as const)('a page of zeros in a table like %s is refused', async ([kind, file, bytes, page]) => {
  await createVictim(tables[kind]);
  await restart();
  // Now the redo log has records of this table too.
  await admin.query(insertInto('victim'));

  await zero(file, { page, bytes });

  expect(await damageOfCopy()).toBe(
    `page ${page} of ${file} is damaged: it is in use, but has only zeros`,
  );
});

test.for([
  ['was removed', (file: string) => rm(join(data, file)), /victim.ibd is missing/],
  [
    'begins with zeros',
    (file: string) => zero(file, { page: 0, bytes: 16_384 }),
    /victim.ibd is missing/,
  ],
  ['was cut short', (file: string) => truncate(join(data, file), 8 * 16_384), /page 8 of d.victim/],
] as const)(
  'a copy is refused if the file of a table %s before a start',
  async ([, damage, text]) => {
    await createVictim(tables.plain);
    await restart();
    await damage('d/victim.ibd');
    await restart();

    expect(await damageOfCopy()).toMatch(text);
  },
);

test('a file that is removed under a running server is named, until its table is dropped', async () => {
  await createVictim(tables.plain);

  await rm(join(data, 'd/victim.ibd'));

  expect(await damageOfCopy()).toMatch(/victim.ibd is missing/);
  await admin.query('DROP TABLE victim');
  expect(await damageOfCopy()).toBeNull();
});

/** Copies the server. Any damage must also be found in the server's own files. */
async function damageOfCopy(): Promise<string | null> {
  const endpoint = { kind: 'socket', path: join(dirname(data), 'socket') } as const;
  try {
    await files.receive({
      head: {} as ManifestHead,
      source: {
        kind: 'own',
        connect: () => new SqlConnection({ user: 'root', password: '', endpoint }, clock),
      },
      signal: new AbortController().signal,
      confirm: () => Promise.resolve(0),
      onProgress: () => undefined,
    });
    return null;
  } catch (thrown) {
    // MySQL itself sometimes gives up a clone under this load. A node then tries again too.
    if (String(thrown).includes('Innodb Clone Corrupt Page')) return await damageOfCopy();
    if (!(thrown instanceof PageDamagedError)) throw thrown;
    expect(await files.isPageDamaged(thrown.page), thrown.message).toBe(true);
    return thrown.message;
  }
}

async function createVictim(definition: string): Promise<void> {
  await admin.query('DROP TABLE IF EXISTS victim');
  // MySQL does not remove a file that it could not open.
  await rm(join(data, 'd/victim.ibd'), { force: true });
  await run(admin, [
    `CREATE TABLE victim ${definition}`,
    'ALTER TABLE victim STATS_AUTO_RECALC = 0',
    insertInto('victim'),
  ]);
}

function insertInto(table: string): string {
  return `INSERT INTO ${table} (k, body)
    WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 300)
    SELECT n, REPEAT(SHA2(n, 256), IF(n < 3, 1000, 4)) FROM s`;
}

async function zero(file: string, { page, bytes }: { page: number; bytes: number }): Promise<void> {
  await using handle = await open(join(data, file), 'r+');
  await handle.write(Buffer.alloc(bytes), 0, bytes, page * bytes);
}

async function restart(): Promise<void> {
  admin.destroy();
  await server.restart();
  admin = await connect();
}

async function connect(): Promise<Connection> {
  const connection = await server.connect();
  await connection.query('USE d');
  return connection;
}

async function run(connection: Connection, statements: readonly string[]): Promise<void> {
  for (const sql of statements) await connection.query(sql);
}
