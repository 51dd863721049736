import { parseArgs } from 'node:util';
import { connectApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { eventually } from '../../test/support/eventually.ts';
import { ReleasedProgram } from '../../test/support/released-program.ts';

// What the verification after DDL costs a migration of many small statements. Two clusters take
// turns: one of a release that verifies nothing, and one of this checkout.
// `node bench/programs/migration.ts [--statements 500] [--rounds 3]`

const { values } = parseArgs({
  options: {
    statements: { type: 'string', default: '500' },
    rounds: { type: 'string', default: '3' },
    release: { type: 'string', default: 'fe9e15c' },
    'base-port': { type: 'string', default: '16000' },
  },
});
const basePort = Number(values['base-port']);
const ratioMax = 1.2;
const steps = [
  'CREATE TABLE $ (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40))',
  'ALTER TABLE $ ADD made DATETIME',
  'CREATE INDEX by_name ON $ (name)',
  'ALTER TABLE $ MODIFY name VARCHAR(60)',
  'CREATE VIEW $_names AS SELECT name FROM $',
];

using released = new ReleasedProgram(values.release);
await using unverified = await BinraftCluster.start({ basePort, main: released.main });
await using verified = await BinraftCluster.start({ basePort: basePort + 500 });
const ratios: number[] = [];
print('round', 'unverified ms', 'verified ms', 'ratio');
for (let round = 1; round <= Number(values.rounds); round += 1) {
  const withoutMs = await migrate(unverified, `round${round}`);
  const withMs = await migrate(verified, `round${round}`);
  ratios.push(withMs / withoutMs);
  print(String(round), withoutMs.toFixed(0), withMs.toFixed(0), (withMs / withoutMs).toFixed(2));
}
const median = ratios.toSorted((one, other) => one - other)[Math.floor(ratios.length / 2)] ?? 0;
print('median', '', '', median.toFixed(2));
process.exitCode = median <= ratioMax ? 0 : 1;

/** Returns how long the client waited, once the cluster has nothing left to do. */
async function migrate(cluster: BinraftCluster, schema: string): Promise<number> {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query(`CREATE DATABASE ${schema}; USE ${schema}`);
  const begunMs = performance.now();
  for (let at = 0; at < Number(values.statements); at += 1) {
    const table = `t${Math.floor(at / steps.length)}`;
    await app.query(steps[at % steps.length]?.replaceAll('$', table) ?? '');
  }
  const tookMs = performance.now() - begunMs;
  await eventually(async () => {
    const statuses = await cluster.settled();
    return statuses.some(({ verification }) => verification?.unverifiedStatements) ? null : true;
  }, 'all statements are verified');
  return tookMs;
}

function print(...cells: string[]): void {
  process.stdout.write(`${cells.map((cell) => cell.padStart(15)).join('')}\n`);
}
