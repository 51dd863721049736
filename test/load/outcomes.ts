import { parseArgs } from 'node:util';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { type ClientOutcome, OutcomeLoad } from '../support/outcome-load.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';

// Kills the leader repeatedly under load, and checks each reported outcome against the table.
// `node test/load/outcomes.ts [--kills 100]`

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '100' },
    'base-port': { type: 'string', default: '16500' },
  },
});
const kills = Number(values.kills);
const faults = ['mysqld', 'both', 'mysqld', 'sidecar'] as const;
const columns: readonly ClientOutcome[] = ['OK', 'committed', 'not kept', 'unknown', 'lost'];

// An outcome is unknown if no primary comes in time, which a busy machine must not cause.
await using cluster = await BinraftCluster.start({
  basePort: Number(values['base-port']),
  isPatient: true,
});
await using load = await OutcomeLoad.start(cluster, 'outcomes');
for (let kill = 0; kill < kills; kill += 1) {
  await load.progress(100);
  await strikeLeader(cluster, faults[kill % faults.length] ?? 'both');
  await load.progress(20);
  await allNodesBack(cluster);
  process.stderr.write(`\r${kill + 1} of ${kills} kills`);
}
const report = await load.finish();
process.stderr.write('\n');
print('command', columns);
for (const kind of OutcomeLoad.kinds)
  print(
    kind,
    columns.map((outcome) => String(report.count(outcome, kind))),
  );
process.stdout.write(`${[`${report.wrong.length} wrong answers`, ...report.wrong].join('\n')}\n`);
const needless = report.count('unknown') - report.count('unknown', 'CALL');
process.stdout.write(`${needless} unknown outcomes of commands other than CALL\n`);
if (report.wrong.length > 0 || needless > 0) process.exitCode = 1;

function print(name: string, cells: readonly string[]): void {
  process.stdout.write(`${name.padEnd(16)}${cells.map((cell) => cell.padStart(11)).join('')}\n`);
}
