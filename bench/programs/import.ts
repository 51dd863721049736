import { appendFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { assert } from '../../base/assert.ts';
import { SeededRandom } from '../../base/random.ts';
import { renderTable } from '../../cli/text/table.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { runMySqlClient } from '../../test/support/mysql-client.ts';
import { runCommand } from '../../test/support/run-command.ts';
import { StockMySql } from '../../test/support/stock-mysql.ts';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';

// One dump, in turns: by `mysql` into a plain server, and by `binraft import` into three nodes. Its
// table is that of sysbench. `node bench/programs/import.ts [--rows 1000000] [--rounds 3]`

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: '1000000' },
    rounds: { type: 'string', default: '3' },
    'base-port': { type: 'string', default: '16000' },
  },
});

/** About a megabyte, as mysqldump cuts them. */
const statementRows = 5000;

using directory = temporaryDirectory();
const dump = join(directory.path, 'dump.sql');
writeDump(Number(values.rows));
await using cluster = await BinraftCluster.start({ basePort: Number(values['base-port']) });
await using plain = await StockMySql.start();
const root = await plain.connect();
const table: string[][] = [];
for (let round = 1; round <= Number(values.rounds); round += 1) {
  process.stderr.write(`round ${round}: ${Math.round(statSync(dump).size / 1e6)} MB\n`);
  const schema = `round${round}`;
  await root.query(`CREATE DATABASE ${schema}`);
  const login = ['--host=127.0.0.1', `--port=${plain.port}`, '--user=root', schema];
  const admin = String((await cluster.leader()).ports.admin);
  const alone = await secondsOf(runMySqlClient('mysql', login, { input: dump }));
  const imported = await secondsOf(runCommand(['import', '--admin', admin, dump, schema]));
  const later = await secondsOf(cluster.settled().then(() => ({ status: 0, output: '' })));
  const times = [alone, imported, later].map((seconds) => `${seconds.toFixed(1)} s`);
  table.push([...times, (imported / alone).toFixed(2)]);
}
root.destroy();
const headers = ['plain server', 'import', 'replicas later', 'import to plain'];
process.stdout.write(`${renderTable(headers, table, { colours: false })}\n`);

async function secondsOf(
  run: Promise<{ readonly status: number | null; readonly output: string }>,
): Promise<number> {
  const begunMs = performance.now();
  const { status, output } = await run;
  assert(status === 0, output);
  return (performance.now() - begunMs) / 1000;
}

function writeDump(rows: number): void {
  const random = new SeededRandom(1);
  const digits = (groups: number): string =>
    Array.from({ length: groups }, () => random.below(1e8, 1e9)).join('-');
  const head = [
    '-- MySQL dump 10.13',
    'SET UNIQUE_CHECKS=0, FOREIGN_KEY_CHECKS=0;',
    'CREATE TABLE `t` (',
    ...['  `id` int NOT NULL,', '  `k` int NOT NULL,', '  `c` char(120),', '  `pad` char(60),'],
    ...['  PRIMARY KEY (`id`),', '  KEY `k` (`k`)', ') ENGINE=InnoDB;\n'],
  ];
  appendFileSync(dump, head.join('\n'));
  for (let first = 0; first < rows; first += statementRows) {
    const tuples = Array.from(
      { length: statementRows },
      (_, at) => `(${first + at},${random.below(0, rows)},'${digits(12)}','${digits(6)}')`,
    );
    appendFileSync(dump, `INSERT INTO \`t\` VALUES ${tuples.join(',')};\n`);
  }
  appendFileSync(dump, '-- Dump completed\n');
}
