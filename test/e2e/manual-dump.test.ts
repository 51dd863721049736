import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { quoteForShell } from '../../base/shell-quote.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { codeBlock } from '../support/code-block.ts';
import { eventually } from '../support/eventually.ts';
import { runMySqlClient } from '../support/mysql-client.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// Runs the dump commands of docs/operating/backup.md, and loads their files into a plain MySQL.

const schema = `CREATE DATABASE shop CHARSET utf8mb4; USE shop;
  CREATE TABLE orders (id SERIAL PRIMARY KEY, note TEXT, code BLOB);
  CREATE TRIGGER noted BEFORE INSERT ON orders FOR EACH ROW SET NEW.note = CONCAT(NEW.note, '!');
  CREATE PROCEDURE tidy() DELETE FROM orders WHERE id < 0;
  CREATE VIEW notes AS SELECT note FROM orders;
  SET time_zone = '+09:00';
  CREATE EVENT running ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO CALL tidy();
  CREATE EVENT paused ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DISABLE DO CALL tidy();
  INSERT INTO orders VALUES (NULL, 'Köln', 0x00ff)`;
const contents = [
  `SELECT EVENT_NAME, STATUS, TIME_ZONE, STARTS, DEFINER, EVENT_DEFINITION
    FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'shop' ORDER BY 1`,
  "SELECT ROUTINE_DEFINITION FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'shop'",
  "SELECT ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop'",
  "SELECT VIEW_DEFINITION FROM information_schema.VIEWS WHERE TABLE_SCHEMA = 'shop'",
  'TABLE shop.orders',
];
let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('examples') + 20, isPatient: true });
  await using app = await connectApp(cluster, cluster.node('n1').readWritePort);
  for (const sql of schema.split(';')) await app.query(sql);
  for (const { readOnlyPort } of cluster.nodes) {
    await using reader = await connectApp(cluster, readOnlyPort);
    const hasRow = async () => JSON.stringify(await contentsOf(reader)).includes('Köln') || null;
    await eventually(hasRow, 'the replicas have the row');
  }
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

async function contentsOf(session: Pick<Connection, 'query'>): Promise<unknown[]> {
  const results = [];
  for (const sql of contents) results.push((await session.query(sql))[0]);
  return results;
}

/** Fills in the ports and the password of the cluster. */
async function runBlock(block: string, cwd: string): Promise<void> {
  const { readOnlyPort, readWritePort } = cluster.node('n1');
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const program = ((await testInstallation()).mysqlCommand ?? [])
    .map((part) => quoteForShell(part.replace(/(?<=^|\/)mysql$/, 'mysqldump')))
    .join(' ');
  const script = block
    .replaceAll('--port=7101', `--port=${readWritePort}`)
    .replaceAll('--port=7102', `--port=${readOnlyPort}`)
    .replaceAll('--password', `--password=${quoteForShell(password)}`)
    .replaceAll('mysqldump', `${program} --no-defaults`);
  await promisify(execFile)('sh', ['-ec', script], { cwd });
}

test.each([
  ['the primary', 'mysqldump'],
  ['a replica', '--port=7102'],
])(
  "the manual's dump of %s has the rows and the objects, and the events as they run",
  async (_, text) => {
    using folder = temporaryDirectory();
    await using plain = await StockMySql.start();
    await using app = await connectApp(cluster, cluster.node('n1').readWritePort);

    await runBlock(codeBlock('operating/backup.md', text), folder.path);

    const login = ['--host=127.0.0.1', `--port=${plain.port}`, '--user=root'];
    const loaded = await runMySqlClient('mysql', login, { input: join(folder.path, 'shop.sql') });
    expect(loaded).toEqual({ status: 0, output: '' });
    await using root = await plain.connect();
    const found = await contentsOf(root);
    expect(found).toEqual(await contentsOf(app));
    expect(found[0]).toMatchObject([{ STATUS: 'DISABLED' }, { STATUS: 'ENABLED' }]);
  },
);
