import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { readSecret } from '../../node/config/secret-files.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import {
  digests,
  insertBlobs,
  insertMany,
  killInTheMiddle,
  type LargeReport,
  largeDatabase,
  largeTable,
  largeViolations,
  prepareLarge,
  runLarge,
} from '../support/large-transactions.ts';

// The long form of `test/e2e/large-transactions.test.ts`: larger ones, and several kills.
// `node test/load/large.ts [--mebibytes 1024] [--rows 4000000] [--kills 5] [--timing]`

const { values } = parseArgs({
  options: {
    mebibytes: { type: 'string', default: '1024' },
    rows: { type: 'string', default: '4000000' },
    kills: { type: 'string', default: '5' },
    /** For an idle machine: the leader must stay even with the default deadlines. */
    timing: { type: 'boolean', default: false },
    'base-port': { type: 'string', default: '16500' },
    /** This directory is kept, with its logs. The default is a temporary directory. */
    'data-dir': { type: 'string' },
  },
});

const growthMiBMax = 256;
const rowMiB = 64;
const blobRows = Math.ceil(Number(values.mebibytes) / rowMiB);
const reports: LargeReport[] = [];
const violations: string[] = [];
{
  await using cluster = await BinraftCluster.start({
    basePort: Number(values['base-port']),
    isPatient: !values.timing,
    ...(values['data-dir'] !== undefined && { directory: values['data-dir'] }),
  });
  await prepareLarge(cluster);
  await refuseRow(cluster);
  await measure(cluster, 'blobs', insertBlobs('blobs', blobRows, rowMiB));
  await measure(cluster, 'many', insertMany(Number(values.rows)));
  for (let round = 0; round < Number(values.kills); round += 1) await killOnce(cluster, round);
}
print(largeTable(reports));
print(violations.length === 0 ? 'no violation' : violations.join('\n'));
process.exitCode = violations.length === 0 ? 0 : 1;

async function measure(cluster: BinraftCluster, table: string, statement: string): Promise<void> {
  const report = await runLarge(cluster, table, (session) => session.query(statement));
  reports.push(report);
  violations.push(...largeViolations(report, growthMiBMax), ...(await differences(cluster, table)));
}

/** A row that is too large for a binlog event must end only its own session. */
async function refuseRow(cluster: BinraftCluster): Promise<void> {
  const { ports, raft } = await cluster.leader();
  const password = readSecret(join(cluster.directory, 'administrator.password'));
  const login = { host: '127.0.0.1', port: ports.readWrite, user: 'administrator', password };
  const session = (await createConnection(login)).on('error', () => undefined);
  await session.query(`CREATE TABLE ${largeDatabase}.wide (a LONGBLOB, b LONGBLOB)`);
  const half = `REPEAT('x', ${520 * 2 ** 20})`;
  const begunMs = performance.now();
  const outcome = await session
    .query(`INSERT INTO ${largeDatabase}.wide VALUES (${half}, ${half})`)
    .then(() => 'acked', messageOf);
  session.destroy();
  print(`a row of 1040 MiB, after ${Math.round(performance.now() - begunMs)} ms: ${outcome}`);
  if (!outcome.includes('memory limit')) violations.push('that row was not refused with the limit');
  if ((await cluster.settled()).some((status) => status.raft.term !== raft.term))
    violations.push('that row cost a failover');
}

/**
 * A killed transaction leaves none of its rows, or all; each round adds to what the others left.
 */
async function killOnce(cluster: BinraftCluster, round: number): Promise<void> {
  const { outcome, rowsBefore: before } = await killInTheMiddle(
    cluster,
    insertBlobs('killed', 4, rowMiB),
  );
  const after = (await digests(cluster, 'killed'))[0]?.rows ?? 0;
  const allowed = outcome === 'acked' ? [4] : [0, 4];
  print(`kill ${round + 1}: ${outcome}, ${after - before} of 4 rows are there`);
  if (!allowed.includes(after - before)) {
    violations.push(`kill ${round + 1}: ${outcome}, yet ${after - before} of 4 rows are there`);
  }
  violations.push(...(await differences(cluster, 'killed')));
}

async function differences(cluster: BinraftCluster, table: string): Promise<readonly string[]> {
  const found = new Set((await digests(cluster, table)).map((digest) => JSON.stringify(digest)));
  return found.size === 1 ? [] : [`${table} differs between nodes: ${[...found].join(' ')}`];
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
