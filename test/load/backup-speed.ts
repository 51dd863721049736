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

// Backs up and restores the same rows with binraft, cp and mysqldump, each up to the disk, and then
// with binraft again from many tables. binraft's time includes taking the snapshot, and it copies
// the rows twice: in the snapshot and in the log. One node, because this needs eight times their
// size. `node test/load/backup-speed.ts [--mebibytes 1024] [--tables 2000]`

const { values } = parseArgs({
  options: {
    mebibytes: { type: 'string', default: '1024' },
    tables: { type: 'string', default: '2000' },
    'base-port': { type: 'string', default: '16000' },
  },
});

const mebibytes = Number(values.mebibytes);
const basePort = Number(values['base-port']);
const readWritePort = basePort + 101;
const admin = ['--admin', String(basePort + 105)];
const statementRowsMax = 16 * 1024;
/** Makes a Node.js process print its peak memory when it exits. */
const reportMemory = `--import=data:text/javascript,${encodeURIComponent(
  'process.on("exit", () => console.log("peak KiB", process.resourceUsage().maxRSS))',
)}`;

using folder = temporaryFolder();
const at = (name: string): string => join(folder.path, name);
const rows: string[][] = [];

{
  await using cluster = await filledCluster(1);
  await measureBinraft('binraft, 1 table');
  await measure('cp', {
    out: () => copy(join(cluster.node('n1').directory, 'mysql', 'data', 'speed'), at('out')),
    back: () => copy(at('out'), at('back')),
  });
  await using plain = await StockMySql.start();
  const source = [`--port=${readWritePort}`, '--user=app', `--password=${cluster.appPassword}`];
  const dump = ['--no-tablespaces', '--set-gtid-purged=OFF', '--databases', 'speed'];
  const target = ['--host=127.0.0.1', `--port=${plain.port}`, '--user=root'];
  await measure('mysqldump', {
    out: () =>
      runMySqlClient('mysqldump', ['--host=127.0.0.1', ...source, ...dump], { output: at('out') }),
    back: () => runMySqlClient('mysql', target, { input: at('out') }),
  });
}
{
  await using _cluster = await filledCluster(Number(values.tables));
  await measureBinraft(`binraft, ${values.tables} tables`);
}
const headers = [
  `${mebibytes} MiB of rows`,
  'backup s',
  'MB/s',
  'peak MiB',
  'restore s',
  'MB/s',
  'peak MiB',
];
process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);

/** Rows of 1 KiB, spread evenly over the tables. */
async function filledCluster(tables: number): Promise<BinraftCluster> {
  const cluster = await BinraftCluster.start({
    basePort,
    nodeCount: 1,
    settings: 'snapshots: { everyLogMiB: 100000, kept: 1, mebibytesPerSecond: 2000 }',
  });
  await using app = await connectApp(cluster, readWritePort);
  await app.query(`CREATE DATABASE speed; SET cte_max_recursion_depth = ${statementRowsMax}`);
  for (let table = 0; table < tables; table += 1) {
    await app.query(
      `CREATE TABLE speed.t${table} (id INT AUTO_INCREMENT PRIMARY KEY, body VARCHAR(1020))`,
    );
    for (let left = Math.round((mebibytes * 1024) / tables); left > 0; left -= statementRowsMax)
      await app.query(`INSERT INTO speed.t${table} (body)
        WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${Math.min(left, statementRowsMax)})
        SELECT HEX(RANDOM_BYTES(510)) FROM numbers`);
  }
  return cluster;
}

async function measureBinraft(name: string): Promise<void> {
  const before = process.env['NODE_OPTIONS'] ?? '';
  process.env['NODE_OPTIONS'] = `${before} ${reportMemory}`;
  await measure(name, {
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
  process.env['NODE_OPTIONS'] = before;
}

async function measure(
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
    const seconds = (performance.now() - begunMs) / 1000;
    const [, peak] = /peak KiB (\d+)/.exec(output) ?? [];
    const memory = peak === undefined ? '-' : (Number(peak) / 1024).toFixed(0);
    row.push(seconds.toFixed(1), ((mebibytes * 2 ** 20) / 1e6 / seconds).toFixed(0), memory);
  }
  process.stderr.write(`${row.join(' ')}\n`);
  rows.push(row);
  for (const made of ['out', 'back']) rmSync(at(made), { recursive: true, force: true });
}

function copy(from: string, to: string): Ended {
  return { status: 0, output: execFileSync('cp', ['-r', '--reflink=never', from, to]).toString() };
}
