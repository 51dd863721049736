import { parseArgs } from 'node:util';
import { allNodesBack as siteIsBack } from '../../cli/fault-test/nemesis/recovery.ts';
import { renderTable } from '../../cli/text/table.ts';
import { cutOff, primaryOf, startPlainSite } from '../faults/site/plain-site.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { type ClientOutcome, OutcomeLoad, type OutcomeReport } from '../support/outcome-load.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';

// Kills and isolates the leader repeatedly under load, and checks each reported outcome against the
// table. Exits with status 1 if an outcome is wrong, or if a client that can reach the majority
// does not learn the outcome of a plain command.
// `node test/load/outcomes.ts [--kills 100] [--partitions 10]`

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '100' },
    partitions: { type: 'string', default: '10' },
    'base-port': { type: 'string', default: '16500' },
  },
});
const basePort = Number(values['base-port']);
const faults = ['mysqld', 'both', 'mysqld', 'sidecar'] as const;
/** One partition heals before the former leader finds that it is isolated, and one afterwards. */
const durationsMs = [3000, 8000];
const columns: readonly ClientOutcome[] = ['OK', 'committed', 'not kept', 'unknown', 'lost'];
const kills: OutcomeReport[] = [];
const majority: OutcomeReport[] = [];
const minority: OutcomeReport[] = [];

await killLeaders(Number(values.kills));
await isolateLeaders(Number(values.partitions));

const situations = {
  kill: kills,
  'partition, majority': majority,
  'partition, minority': minority,
};
const rows = Object.entries(situations).flatMap(([situation, reports]) =>
  OutcomeLoad.kinds.map((kind) => [
    situation,
    kind,
    ...columns.map((outcome) => String(sum(reports, ({ count }) => count(outcome, kind)))),
  ]),
);
const wrong = Object.entries(situations).flatMap(([situation, reports]) =>
  reports.flatMap((report) => report.wrong.map((operation) => `${situation}: ${operation}`)),
);
const needless = sum(
  [...kills, ...majority],
  ({ count }) => count('unknown') - count('unknown', 'CALL'),
);
const table = renderTable(['situation', 'command', ...columns], rows, { colours: false });
process.stdout.write(`\n${[table, `${wrong.length} wrong answers`, ...wrong].join('\n')}\n`);
process.stdout.write(`${needless} unknown outcomes in the majority, of commands other than CALL\n`);
if (wrong.length > 0 || needless > 0) process.exitCode = 1;

async function killLeaders(count: number): Promise<void> {
  if (count === 0) return;
  // An outcome is unknown if no primary comes in time, which a busy machine must not cause.
  await using cluster = await BinraftCluster.start({ basePort, isPatient: true });
  await using load = await OutcomeLoad.start(cluster, 'outcomes');
  for (let kill = 0; kill < count; kill += 1) {
    await load.progress(100);
    await strikeLeader(cluster, faults[kill % faults.length] ?? 'both');
    await load.progress(20);
    await allNodesBack(cluster);
    process.stderr.write(`\r${kill + 1} of ${count} kills`);
  }
  kills.push(await load.finish());
  process.stderr.write('\n');
}

/** This cluster has the deadlines of production, for which `durationsMs` are chosen. */
async function isolateLeaders(count: number): Promise<void> {
  if (count === 0) return;
  await using stack = new AsyncDisposableStack();
  const { site } = await startPlainSite(stack, basePort);
  const { appPassword } = site;
  for (let round = 0; round < count; round += 1) {
    const { node } = await primaryOf(site);
    const others = site.nodes.filter(({ id }) => id !== node);
    await using connected = await OutcomeLoad.start(
      { nodes: others, appPassword },
      `majority${round}`,
    );
    await using isolated = await OutcomeLoad.start(
      { nodes: [site.node(node)], appPassword },
      `minority${round}`,
    );
    await Promise.all([connected.progress(100), isolated.progress(50)]);
    await cutOff(site, node, durationsMs[round % durationsMs.length] ?? 0);
    await siteIsBack(site);
    majority.push(await connected.finish());
    minority.push(await isolated.finish());
    process.stderr.write(`\r${round + 1} of ${count} partitions`);
  }
}

function sum(reports: readonly OutcomeReport[], of: (report: OutcomeReport) => number): number {
  return reports.reduce((total, report) => total + of(report), 0);
}
