import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { assert } from '../../base/assert.ts';
import { renderTable } from '../../tools/text/table.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { runMySqlClient } from '../support/mysql-client.ts';
import { type Ended, mustSucceed, runCommand } from '../support/run-command.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

// The same tables, backed up and brought back in three ways, each up to the disk. One node, as it
// needs eight times their size already. `node test/load/backup-speed.ts [--mebibytes 5120]`

const { values } = parseArgs({
  options: {
    mebibytes: { type: 'string', default: '5120' },
    'base-port': { type: 'string', default: '16000' },
  },
});

const mebibytes = Number(values.mebibytes);
const basePort = Number(values['base-port']);
const statementMebibytes = 16;

using folder = temporaryFolder();
const at = (name: string): string => join(folder.path, name);
await using cluster = await BinraftCluster.start({
  basePort,
  nodeCount: 1,
  settings: 'snapshots: { everyLogMiB: 100000, kept: 1, mebibytesPerSecond: 2000 }',
});
const { ports } = await cluster.leader();
await fillTable();
const admin = ['--admin', String(ports.admin)];
const rows: string[][] = [];

await compare('binraft', {
  out: async () => {
    await mustSucceed(['snapshot', ...admin]);
    return await runCommand(['backup', at('out'), ...admin]);
  },
  back: () =>
    runCommand([
      'restore',
      at('out'),
      '--into',
      at('back'),
      '--exit',
      '--port',
      `${basePort + 50}`,
    ]),
});
await compare('file copy', {
  out: () => copy(join(cluster.node('n1').directory, 'mysql', 'data', 'speed'), at('out')),
  back: () => copy(at('out'), at('back')),
});
await using plain = await StockMySql.start();
const source = [`--port=${ports.readWrite}`, '--user=app', `--password=${cluster.appPassword}`];
const dump = ['--no-tablespaces', '--set-gtid-purged=OFF', '--databases', 'speed'];
const target = ['--host=127.0.0.1', `--port=${plain.port}`, '--user=root'];
await compare('mysqldump', {
  out: () =>
    runMySqlClient('mysqldump', ['--host=127.0.0.1', ...source, ...dump], { output: at('out') }),
  back: () => runMySqlClient('mysql', target, { input: at('out') }),
});
const headers = [`${mebibytes} MiB of rows`, 'backup MB/s', 'restore MB/s'];
process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);

/** Rows of 1 KiB. */
async function fillTable(): Promise<void> {
  await using app = await connectApp(cluster, ports.readWrite);
  const count = statementMebibytes * 1024;
  await app.query(`CREATE DATABASE speed; SET cte_max_recursion_depth = ${count}`);
  await app.query('CREATE TABLE speed.t (id INT AUTO_INCREMENT PRIMARY KEY, body VARCHAR(1020))');
  for (let done = 0; done < mebibytes; done += statementMebibytes) {
    if (done % 512 === 0) process.stderr.write(`${done}/${mebibytes} MiB\n`);
    await app.query(`INSERT INTO speed.t (body)
      WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${count})
      SELECT HEX(RANDOM_BYTES(510)) FROM numbers`);
  }
}

async function compare(
  name: string,
  { out, back }: Readonly<Record<'out' | 'back', () => Ended | Promise<Ended>>>,
): Promise<void> {
  const row = [name];
  for (const step of [out, back]) {
    execFileSync('sync');
    const begunMs = performance.now();
    const { status, output } = await step();
    assert(status === 0, output);
    execFileSync('sync');
    row.push(((mebibytes * 2 ** 20) / 1000 / (performance.now() - begunMs)).toFixed(0));
  }
  process.stderr.write(`${row.join(' ')}\n`);
  rows.push(row);
  for (const made of ['out', 'back']) rmSync(at(made), { recursive: true, force: true });
}

function copy(from: string, to: string): Ended {
  return { status: 0, output: execFileSync('cp', ['-r', '--reflink=never', from, to]).toString() };
}
