import { mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Connection } from 'mysql2/promise';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { fillTable, rewriteMebibyte } from '../support/blob-table.ts';
import { eventually } from '../support/eventually.ts';
import { foreignGtidSql } from '../support/hidden-write.ts';
import { whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { restartWithOwnMounts } from '../support/volume.ts';
import type { Host } from './power-cuts/host.ts';
import { createHosts, ids, settled } from './power-cuts/hosts.ts';

// Three nodes with the default settings, each on a file system of the size that the manual
// promises, take five times their data in updates. Halfway, a replica is rebuilt. No write may
// fail, no disk may fill, and the servers must end equal. Needs root and ext4.
// `node test/load/small-disks.ts [--tables-mib 400] [--disk-mib N] [--updates-mib N]
//   [--no-rebuild]`

const { values } = parseArgs({
  allowNegative: true,
  options: {
    'tables-mib': { type: 'string', default: '400' },
    'disk-mib': { type: 'string' },
    'updates-mib': { type: 'string' },
    rebuild: { type: 'boolean', default: true },
    'base-port': { type: 'string', default: '16000' },
    inside: { type: 'boolean', default: false },
  },
});

if (!values.inside) restartWithOwnMounts();

/** See docs/operating/sizing.md: 2 GiB, and MySQL's default redo log. */
const fixedMiB = 2048 + 100;
const mebibyte = 1024 * 1024;
const table = 'shop.big';
const tablesMiB = Number(values['tables-mib']);
const diskMiB = Number(values['disk-mib'] ?? 1.5 * tablesMiB + fixedMiB);
const updatesMiB = Number(values['updates-mib'] ?? 5 * tablesMiB);
const directory = mkdtempSync(join(tmpdir(), 'binraft-small-'));
const hosts = await createHosts(directory, Number(values['base-port']), {
  volumeBytes: diskMiB * mebibyte,
  settings: { timings: { tickMs: 200 } },
});
const leastFreeMiB = hosts.map(freeMiB);
const begunMs = performance.now();
print(`${tablesMiB} MiB of tables on disks of ${diskMiB} MiB; the logs are in ${directory}`);

try {
  using _watch = setInterval(() => {
    for (const [at, host] of hosts.entries())
      leastFreeMiB[at] = Math.min(leastFreeMiB[at] ?? 0, freeMiB(host));
  }, 200);
  await run();
} catch (thrown) {
  for (const host of hosts) print(await host.describe());
  throw thrown;
} finally {
  await Promise.all(hosts.map((host) => host.remove()));
  for (const id of ids) rmSync(join(directory, `${id}.volume`));
}
rmSync(directory, { recursive: true });

async function run(): Promise<void> {
  for (const host of hosts) host.start();
  const primary = await settled(hosts);
  const [replica = primary] = hosts.filter((host) => host !== primary);
  const app = await connectApp(primary);
  await app.query('CREATE DATABASE shop');
  await fillTable(app, table, tablesMiB);
  for (let done = 1; done <= updatesMiB; done += 1) {
    await rewriteMebibyte(app, table, done % tablesMiB);
    if (values.rebuild && done === Math.floor(updatesMiB / 2)) await writeUnlogged(replica);
    if (done % Math.ceil(updatesMiB / 10) === 0)
      print(`${done} MiB updated; MiB free: ${hosts.map(freeMiB).join(', ')}`);
  }
  app.destroy();
  await settled(hosts);
  const sums = new Set(await Promise.all(hosts.map(checksumOf)));
  for (const [at, host] of hosts.entries()) {
    const events = ['log-compacted', 'snapshot-taken', 'data-deleted', 'clone-received'];
    const counts = events.map((event) => `${event} ${host.count(new RegExp(`"${event}"`))}`);
    print(`${host.node.id}: at least ${leastFreeMiB[at]} MiB were free; ${counts.join(', ')}`);
  }
  if (sums.size !== 1) throw new Error(`the servers differ: ${[...sums].join(' ')}`);
  if (values.rebuild && replica.count(/"server-from-snapshot"/) === 0)
    throw new Error('no replica was rebuilt');
  if (hosts.some((host) => host.count(/DISK_FULL/) > 0)) throw new Error('a disk was full');
  print('No write failed, no disk was full, and the servers are equal.');
}

async function connectApp({ node }: Host): Promise<Connection> {
  const password = (await readFile(join(directory, 'app.password'), 'utf8')).trim();
  const login = { host: node.host, port: node.readWritePort, user: 'app', password };
  return await eventually(() => createConnection(login), 'a login');
}

/** A GTID that the log lacks has the whole server rebuilt. */
async function writeUnlogged(host: Host): Promise<void> {
  await using root = await connectRoot(host.node);
  await whilePaused((await host.status()).pid, async () => {
    await root.query('SET GLOBAL read_only = 0');
    await root.query('SET SESSION sql_log_bin = 0');
    await root.query(`INSERT INTO ${table} VALUES (-1, '')`);
    await root.query(foreignGtidSql);
  });
  print(`${host.node.id} got a write of its own, and must be rebuilt`);
}

async function checksumOf({ node }: Host): Promise<string> {
  await using root = await connectRoot(node);
  return JSON.stringify((await root.query(`CHECKSUM TABLE ${table}`))[0]);
}

function freeMiB({ node }: Host): number {
  const { bavail, frsize } = statfsSync(node.directory);
  return Math.floor((bavail * frsize) / mebibyte);
}

function print(line: string): void {
  const seconds = ((performance.now() - begunMs) / 1000).toFixed(0);
  process.stdout.write(`${seconds.padStart(4)} s  ${line}\n`);
}
