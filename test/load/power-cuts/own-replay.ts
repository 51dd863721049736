import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { SeededRandom } from '../../../base/random.ts';
import { eventually } from '../../support/eventually.ts';
import { connectRoot } from '../../support/root-connection.ts';
import { restartWithOwnMounts } from '../../support/volume.ts';
import { connectAdministrator } from './clients.ts';
import type { Host } from './host.ts';
import { createHosts, settled, untilUnsynced } from './hosts.ts';

// MySQL 9.7 stores a row that refers to the parent 0 while its own key is being generated, and a
// stock applier refuses that row. This cuts the primary's power before the row is on its disk, so
// that all three servers must get it from the log. Prints the result as JSON.
// `node test/load/power-cuts/own-replay.ts BASE_PORT`

if (!process.argv.includes('--inside')) restartWithOwnMounts();

/** A cut that comes just after a sync loses nothing, and is repeated. */
const cutsMax = 8;
const directory = mkdtempSync(join(tmpdir(), 'binraft-power-'));
const hosts = await createHosts(directory, Number(process.argv[2]));
const password = readFileSync(join(directory, 'administrator.password'), 'utf8').trim();
const random = new SeededRandom(1);
const insert = (parent: string) => `INSERT INTO shop.cat (parent) VALUES (${parent})`;

try {
  for (const host of hosts) host.start();
  await write(await settled(hosts), [
    'CREATE DATABASE shop',
    'CREATE TABLE shop.cat (id INT AUTO_INCREMENT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES cat (id))',
  ]);
  let [cuts, replayed] = [0, 0];
  for (; replayed < 2 && cuts < cutsMax; cuts += 1) replayed = await writeAndCut();
  await write(await settled(hosts), [insert('NULL')]);
  await settled(hosts);
  const counts = await Promise.all(hosts.map(countOn));
  const rebuilds = hosts.reduce((sum, host) => sum + host.count(/"event":"server-condemned"/), 0);
  process.stdout.write(JSON.stringify({ replayed, counts, written: 2 * cuts + 1, rebuilds }));
} finally {
  await Promise.all(hosts.map((host) => host.remove()));
  rmSync(directory, { recursive: true });
}

/** Returns how many rows the former primary had lost, and has inserted again. */
async function writeAndCut() {
  const primary = await settled(hosts);
  await untilUnsynced(primary);
  // MySQL 8 refuses the row on the primary.
  const takesOrphan = Number.parseInt((await primary.status()).mysql.version, 10) >= 9;
  await write(primary, [insert(takesOrphan ? '0' : 'NULL'), insert('NULL')]);
  await primary.freeze();
  await primary.losePower(random);
  primary.start();
  await settled(hosts);
  await using root = await connectRoot(primary.node);
  const [rows] = await root.query<RowDataPacket[]>(
    "SHOW GLOBAL STATUS LIKE 'Innodb_rows_inserted'",
  );
  return Number(rows[0]?.['Value']);
}

async function write({ node }: Host, statements: readonly string[]) {
  const login = { port: node.readWritePort, password };
  const session = await eventually(() => connectAdministrator(login), 'a login');
  for (const sql of statements) await session.query(sql);
  session.destroy();
}

async function countOn({ node }: Host) {
  await using root = await connectRoot(node);
  const [rows] = await root.query<RowDataPacket[]>('SELECT id FROM shop.cat');
  return rows.length;
}
