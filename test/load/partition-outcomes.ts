import { parseArgs } from 'node:util';
import { allNodesBack } from '../../cli/fault-test/nemesis/recovery.ts';
import { renderTable } from '../../cli/text/table.ts';
import { cutOff, primaryOf, startPlainSite } from '../faults/site/plain-site.ts';
import { type ClientOutcome, OutcomeLoad, type OutcomeReport } from '../support/outcome-load.ts';

// Isolates the leader repeatedly under load, and checks each reported outcome against the table.
// Exits with status 1 if an outcome is wrong, or if a client of the majority does not learn the
// outcome of a plain command.
// `node test/load/partition-outcomes.ts [--partitions 10]`

const { values } = parseArgs({
  options: {
    partitions: { type: 'string', default: '10' },
    'base-port': { type: 'string', default: '16500' },
  },
});
/** One partition heals before the former leader finds that it is isolated, and one afterwards. */
const durationsMs = [3000, 8000];
const columns: readonly ClientOutcome[] = ['OK', 'committed', 'not kept', 'unknown', 'lost'];
const majority: OutcomeReport[] = [];
const minority: OutcomeReport[] = [];

await using stack = new AsyncDisposableStack();
const { site } = await startPlainSite(stack, Number(values['base-port']));
const { appPassword } = site;
for (let round = 0; round < Number(values.partitions); round += 1) {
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
  await allNodesBack(site);
  majority.push(await connected.finish());
  minority.push(await isolated.finish());
  process.stderr.write(`\r${round + 1} of ${values.partitions} partitions`);
}

const rows = Object.entries({ majority, minority }).flatMap(([side, reports]) =>
  OutcomeLoad.kinds.map((kind) => [
    side,
    kind,
    ...columns.map((outcome) => String(sum(reports.map((report) => report.count(outcome, kind))))),
  ]),
);
const wrong = [...majority, ...minority].flatMap((report) => report.wrong);
const needless = sum(majority.map(({ count }) => count('unknown') - count('unknown', 'CALL')));
const table = renderTable(["client's node", 'command', ...columns], rows, { colours: false });
process.stdout.write(`\n${[table, `${wrong.length} wrong answers`, ...wrong].join('\n')}\n`);
process.stdout.write(`${needless} unknown outcomes in the majority, of commands other than CALL\n`);
if (wrong.length > 0 || needless > 0) process.exitCode = 1;

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}
