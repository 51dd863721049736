import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { assert } from '../../base/assert.ts';
import { renderTable } from '../../cli/text/table.ts';
import { connectApp, runAsApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { mustSucceed } from '../support/run-command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// Measures the peak memory of backups and restores at several sizes of one table, and fails if it
// exceeds the bounds in docs/operating/backup.md. The rows are random, so they do not compress.
// `node test/load/backup-memory.ts [--mebibytes 200,1000]`

const { values } = parseArgs({
  options: {
    mebibytes: { type: 'string', default: '200,1000' },
    'base-port': { type: 'string', default: '16000' },
  },
});

const commandMiBMax = 1024;
const serverMiBMax = 768;
const statementRows = 1024;
const basePort = Number(values['base-port']);
const admin = ['--admin', String(basePort + 105)];
/** Makes a Node.js process print its peak memory when it exits. */
const reportMemory = `--import=data:text/javascript,${encodeURIComponent(
  'process.on("exit", () => console.log("peak KiB", process.resourceUsage().maxRSS))',
)}`;

using directory = temporaryDirectory();
const [backupDirectory, restored] = [
  join(directory.path, 'archive'),
  join(directory.path, 'restored'),
];
await using cluster = await BinraftCluster.start({
  basePort,
  nodeCount: 1,
  isPatient: true,
  settings: 'snapshots: { everyLogMiB: 100000, kept: 1, mebibytesPerSecond: 2000 }',
});
process.env['NODE_OPTIONS'] = reportMemory;
await runAsApp(cluster, [
  'CREATE DATABASE memory',
  'CREATE TABLE memory.t (id INT AUTO_INCREMENT PRIMARY KEY, body VARBINARY(1020))',
]);

const rows: string[][] = [];
const excesses: string[] = [];
const sizes = values.mebibytes.split(',').map(Number);
for (const [at, size] of sizes.entries()) {
  await addRows(size - (sizes[at - 1] ?? 0));
  await measure(size, 'backup', ['backup', backupDirectory, ...admin]);
  await measureRestore(size, 'restore, applying the log');
  rmSync(backupDirectory, { recursive: true });
  await measure(size, 'backup --snapshot', ['backup', backupDirectory, '--snapshot', ...admin]);
  await measureRestore(size, 'restore from the snapshot');
  rmSync(backupDirectory, { recursive: true });
}
const headers = ['MiB of rows', 'action', 'binraft MiB', 'mysqld MiB'];
process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);
assert(excesses.length === 0, `too much memory: ${excesses.join('; ')}`);

async function addRows(mebibytes: number): Promise<void> {
  await using app = await connectApp(cluster, basePort + 101);
  await app.query(`SET cte_max_recursion_depth = ${statementRows}`);
  for (let done = 0; done < mebibytes; done += 1)
    await app.query(`INSERT INTO memory.t (body)
      WITH RECURSIVE numbers (n) AS
        (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${statementRows})
      SELECT RANDOM_BYTES(1020) FROM numbers`);
}

async function measureRestore(size: number, action: string): Promise<void> {
  const port = String(basePort + 50);
  await measure(size, action, [
    'restore',
    backupDirectory,
    '--into',
    restored,
    '--exit',
    '--mysql-option',
    'innodb_buffer_pool_size=128M',
    '--port',
    port,
  ]);
  rmSync(restored, { recursive: true });
}

async function measure(size: number, action: string, args: readonly string[]): Promise<void> {
  let serverMiB = 0;
  const timer = setInterval(() => {
    serverMiB = Math.max(serverMiB, restoredServerPeakMiB());
  }, 100);
  const output = await mustSucceed(args).finally(() => clearInterval(timer));
  const commandMiB = Math.round(Number(/peak KiB (\d+)/.exec(output)?.[1]) / 1024);
  if (!(commandMiB <= commandMiBMax && serverMiB <= serverMiBMax))
    excesses.push(`${action} of ${size} MiB`);
  rows.push([`${size}`, action, `${commandMiB}`, `${serverMiB || '-'}`]);
}

/** 0 while no such server runs. */
function restoredServerPeakMiB(): number {
  try {
    const pid = Number(readFileSync(join(restored, 'data', 'mysqld.pid'), 'utf8'));
    const [, peak = 0] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
    return Math.round(Number(peak) / 1024);
  } catch {
    return 0;
  }
}
