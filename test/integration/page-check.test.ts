import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { PageScanner } from '../../mysql-bridge/formats/innodb/page-check.ts';
import { verifyClone } from '../../mysql-bridge/storage/snapshot/write-copy.ts';
import { findDamagedPages } from '../support/damaged-pages.ts';
import { chosenMysqld } from '../support/mysql-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const { signal } = new AbortController();

interface Table {
  readonly name: string;
  readonly options: string;
  readonly pageKib: number;
}

function tablesOf(pageKib: number): readonly Table[] {
  return [
    { name: 'plain', options: '', pageKib },
    // Page compression needs pages that are larger than a block of the file system.
    ...(pageKib === 4 ? [] : ['zlib', 'lz4']).map((name) => ({
      name,
      options: `COMPRESSION = '${name}'`,
      pageKib,
    })),
    ...(pageKib > 16 ? [] : [1, pageKib]).map((kib) => ({
      name: `compressed${kib}`,
      options: `ROW_FORMAT = COMPRESSED KEY_BLOCK_SIZE = ${kib}`,
      pageKib: kib,
    })),
  ];
}

async function writeRows(connection: Connection, names: readonly string[]): Promise<void> {
  for (const name of names) {
    await connection.query(`INSERT INTO ${name} (k, body)
      WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 50)
      SELECT n, REPEAT(SHA2(n, 256), IF(n = 1, 1000, 2)) FROM s`);
    await connection.query(`DELETE FROM ${name} ORDER BY id LIMIT 10`);
  }
  // This writes the pages with the current checksum algorithm.
  await connection.query(`FLUSH TABLES ${names.join()} FOR EXPORT`);
  await connection.query('UNLOCK TABLES');
}

async function cloneUnderLoad(
  connection: Connection,
  location: string,
  write: () => Promise<void>,
): Promise<void> {
  let isCloning = true;
  const clone = connection.query('CLONE LOCAL DATA DIRECTORY = ?', [location]).finally(() => {
    isCloning = false;
  });
  const load = async (): Promise<void> => {
    while (isCloning) await write();
  };
  await Promise.all([clone, load()]);
}

function flipBit(path: string, offset: number): void {
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 4, offset);
  writeFileSync(path, bytes);
}

/** MySQL's own tool must agree, if it is installed. */
function expectInnochecksum(path: string, status: number): void {
  const result = spawnSync(join(dirname(chosenMysqld), 'innochecksum'), [path]);
  if (result.error === undefined) expect(result.status, String(result.stderr)).toBe(status);
}

test.for([4, 8, 16, 32, 64])(
  'with pages of %i KiB, a clone taken under load is intact, and a flipped bit is found',
  async (pageKib) => {
    await using server = await StockMySql.start({ options: [`--innodb-page-size=${pageKib}k`] });
    const [admin, writer] = [await server.connect(), await server.connect()];
    const tables = tablesOf(pageKib);
    await admin.query("INSTALL PLUGIN clone SONAME 'mysql_clone.so'");
    await admin.query('CREATE DATABASE d');
    await admin.query("CREATE UNDO TABLESPACE more ADD DATAFILE 'more.ibu'");
    await admin.query("CREATE TABLESPACE shared ADD DATAFILE 'shared.ibd'");
    const inShared = ['shared', 'innodb_system'].map((name) => ({
      name,
      options: `TABLESPACE ${name}`,
    }));
    const columns = 'id INT AUTO_INCREMENT PRIMARY KEY, k INT, body LONGBLOB, KEY (k)';
    for (const { name, options } of [...tables, ...inShared])
      await admin.query(`CREATE TABLE d.${name} (${columns}) ${options}`);
    const names = [...tables, ...inShared].map(({ name }) => `d.${name}`);
    const write = async (): Promise<void> => {
      await writeRows(writer, names);
      await writer.query('CREATE TABLE d.brief (KEY (k)) SELECT * FROM d.plain LIMIT 100');
      await writer.query('DROP TABLE d.brief');
    };

    for (const algorithm of ['crc32', 'innodb', 'none']) {
      using directory = temporaryDirectory();
      const location = join(directory.path, 'clone');
      await admin.query('SET GLOBAL innodb_checksum_algorithm = ?', [algorithm]);
      await write();
      await cloneUnderLoad(admin, location, write);

      expect(await findDamagedPages(location, { signal }), algorithm).toEqual([]);
      await verifyClone(location, () => undefined);
      expectInnochecksum(join(location, 'd/plain.ibd'), 0);
      const scanner = new PageScanner('d/plain.ibd');
      const bytes = readFileSync(join(location, 'd/plain.ibd'));
      const pieces = [bytes.subarray(0, 7), bytes.subarray(7, 70_001), bytes.subarray(70_001)];
      expect(pieces.flatMap((piece) => scanner.take(piece))).toEqual([]);
      if (algorithm === 'none') continue;

      const others = ['ibdata1', 'more.ibu', 'mysql.ibd', 'shared.ibd', 'undo_001'];
      const sizes = new Map([
        ...tables.map((table) => [`d/${table.name}.ibd`, table.pageKib] as const),
        ...others.map((file) => [file, pageKib] as const),
      ]);
      for (const [file, kib] of sizes) flipBit(join(location, file), 2 * kib * 1024 + 40);
      expectInnochecksum(join(location, 'd/plain.ibd'), 1);
      expect(await findDamagedPages(location, { signal }), algorithm).toEqual(
        [...sizes.keys()].toSorted().map((file) => ({ file, page: 2 })),
      );
    }
  },
);
