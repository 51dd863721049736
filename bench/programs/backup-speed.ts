import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { assert } from '../../base/assert.ts';
import { renderTable } from '../../cli/text/table.ts';
import { connectApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { eventually } from '../../test/support/eventually.ts';
import { runMySqlClient } from '../../test/support/mysql-client.ts';
import { type Ended, runCommand } from '../../test/support/run-command.ts';
import { StockMySql } from '../../test/support/stock-mysql.ts';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';

// Backs up and restores the same rows with binraft, cp and mysqldump, each up to the disk. A first
// backup copies the log if that has never been compacted, and otherwise a snapshot, whose time is
// included. With `--snapshot` and a whole log it copies both. One node, because this needs eight
// times the size of the rows. `--tables 0` leaves out the last part, with many tables.
// `node bench/programs/backup-speed.ts [--mebibytes 1024] [--tables 2000] [--no-restore]`

const { values } = parseArgs({
  allowNegative: true,
  options: {
    mebibytes: { type: 'string', default: '1024' },
    tables: { type: 'string', default: '2000' },
    restore: { type: 'boolean', default: true },
    'base-port': { type: 'string', default: '16000' },
  },
});

const mebibytes = Number(values.mebibytes);
const basePort = Number(values['base-port']);
const readWritePort = basePort + 101;
const admin = ['--admin', String(basePort + 105)];
const statementRowsMax = 4096;
/**
 * InnoDB extends the file of a table from 0.5 to 9 MiB when it needs its 33rd page. With more rows
 * in each, 2,000 tables would be 18 GiB of files, and no longer the same bytes as one table.
 */
const smallTableRowsMax = 400;
const fillingSessions = 4;
/** Makes a Node.js process print its peak memory when it exits. */
const reportMemory = `--import=data:text/javascript,${encodeURIComponent(
  'process.on("exit", () => console.log("peak KiB", process.resourceUsage().maxRSS))',
)}`;

using directory = temporaryDirectory();
const at = (name: string): string => join(directory.path, name);
const rows: string[][] = [];

{
  await using cluster = await filledCluster(1);
  await measureBinraft('binraft, from the log', []);
  await measureBinraft('binraft, log and snapshot');
  await measure('cp', {
    out: () => copy(join(cluster.node('n1').directory, 'mysql', 'data', 'speed'), at('out')),
    back: () => copy(at('out'), at('back')),
  });
  await using plain = values.restore ? await StockMySql.start() : null;
  const source = [`--port=${readWritePort}`, '--user=app', `--password=${cluster.appPassword}`];
  const dump = ['--no-tablespaces', '--set-gtid-purged=OFF', '--databases', 'speed'];
  const target = ['--host=127.0.0.1', `--port=${plain?.port}`, '--user=root'];
  await measure('mysqldump', {
    out: () =>
      runMySqlClient('mysqldump', [
        '--host=127.0.0.1',
        `--result-file=${at('out')}`,
        ...source,
        ...dump,
      ]),
    back: () => runMySqlClient('mysql', target, { input: at('out') }),
  });
}
{
  await using cluster = await filledCluster(1, Math.ceil(mebibytes / 4));
  await compactLog(cluster);
  await measureBinraft('binraft, from a snapshot');
}
if (Number(values.tables) > 0) {
  await using _cluster = await filledCluster(Number(values.tables));
  await measureBinraft(`binraft, log and snapshot of ${values.tables} tables`);
}
const headers = [
  `${mebibytes} MiB of rows`,
  ...(values.restore ? ['backup s', 'restore s'] : ['backup s']).flatMap((time) => [
    time,
    'MB/s',
    'peak MiB',
  ]),
];
process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);

async function filledCluster(tables: number, everyLogMiB = 100_000): Promise<BinraftCluster> {
  const cluster = await BinraftCluster.start({
    basePort,
    nodeCount: 1,
    settings: `snapshots: { everyLogMiB: ${everyLogMiB}, kept: 1, mebibytesPerSecond: 2000 }`,
  });
  const names = Array.from({ length: tables }, (_, table) => `speed.t${table}`);
  await runAll(cluster, ['CREATE DATABASE speed']);
  await runAll(
    cluster,
    names.map((name) => `CREATE TABLE ${name} (id INT PRIMARY KEY, body VARCHAR(1020))`),
  );
  await runAll(cluster, inserts(names));
  return cluster;
}

/** Leaves the cluster as after some time in service, with a change since its newest snapshot. */
async function compactLog(cluster: BinraftCluster): Promise<void> {
  // The node refuses while it takes a snapshot by itself.
  await eventually(
    async () => (await runCommand(['snapshot', ...admin])).status === 0 || null,
    'a snapshot holds all rows',
  );
  await eventually(
    async () => (await cluster.nodeStatus('n1')).raft.firstIndex > 1 || null,
    'the log is compacted',
  );
  await runAll(cluster, ["INSERT INTO speed.t0 VALUES (0, 'new')"]);
}

/** Rows of 1 KiB. The first table gets those for which the others have no room. */
function inserts([first = '', ...others]: readonly string[]): readonly string[] {
  const total = mebibytes * 1024;
  const each = Math.min(smallTableRowsMax, Math.floor(total / (others.length + 1)));
  const insert = (table: string, from: number, count: number): string =>
    `INSERT INTO ${table}
     WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${count})
     SELECT ${from} + n, HEX(RANDOM_BYTES(510)) FROM numbers`;
  const statements = others.map((table) => insert(table, 0, each));
  for (let done = each * others.length; done < total; done += statementRowsMax)
    statements.push(insert(first, done, Math.min(statementRowsMax, total - done)));
  return statements;
}

async function runAll(cluster: BinraftCluster, statements: readonly string[]): Promise<void> {
  const left = statements.values();
  const run = async (): Promise<void> => {
    await using app = await connectApp(cluster, readWritePort);
    await app.query(`SET cte_max_recursion_depth = ${statementRowsMax}`);
    for (const statement of left) await app.query(statement);
  };
  await Promise.all(Array.from({ length: fillingSessions }, run));
}

async function measureBinraft(
  name: string,
  flags: readonly string[] = ['--snapshot'],
): Promise<void> {
  const before = process.env['NODE_OPTIONS'] ?? '';
  process.env['NODE_OPTIONS'] = `${before} ${reportMemory}`;
  await measure(name, {
    out: () => runCommand(['backup', at('out'), ...flags, ...admin]),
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
  for (const step of values.restore ? [out, back] : [out]) {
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
  rows.push(row);
  for (const made of ['out', 'back']) rmSync(at(made), { recursive: true, force: true });
}

function copy(from: string, to: string): Ended {
  return { status: 0, output: execFileSync('cp', ['-r', '--reflink=never', from, to]).toString() };
}
