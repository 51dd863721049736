import { mkdtempSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { renderTable } from '../../../cli/text/table.ts';
import { steadyLoad } from '../../monitoring/steady-load.ts';
import { chromiumPath, launchBrowser, noChromium } from '../../support/browser.ts';
import { prepareServers } from '../../support/prepare-servers.ts';
import {
  dashboardQueries,
  hasPrometheus,
  noPrometheus,
  Prometheus,
} from '../../support/prometheus.ts';
import { mustSucceed } from '../../support/run-command.ts';
import { startGuard } from '../site/guard.ts';
import { saveRunState } from '../site/leftovers.ts';
import { ownIdentity } from '../site/run-identity.ts';
import { startSite } from '../site/start-site.ts';
import { namedFaults } from './faults.ts';
import { adminOf, healthyPrimary, within } from './observers.ts';
import { tryRollingRestart } from './rolling-restart.ts';
import { healedMsMax, Trial, type TrialSetting } from './trial.ts';

// `npm run test:alerts -- [--pictures DIRECTORY] [FAULT…]` injects faults into a real cluster, one
// at a time. For each it checks what `binraft status` and the page say on every node, which alerts
// fire, and whether the suggested command helps. It needs root, Prometheus, Chromium, strace, and
// the programs of the other fault tests.

/** No duration in an alert rule is longer than this during the faults. */
const ruleSecondsMax = 30;
const allNames = ['rolling-restart', ...Object.keys(namedFaults)];

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { pictures: { type: 'string' } },
});
const names = positionals.length === 0 ? allNames : positionals;
if (!names.every((name) => allNames.includes(name)))
  refuse(`The faults are: ${allNames.join(', ')}`);
if (process.getuid?.() !== 0) refuse('Only root can make these faults.');
if (!hasPrometheus) refuse(noPrometheus);
if (chromiumPath === null) refuse(noChromium);

const run = ownIdentity();
const out = realpathSync(mkdtempSync(join(tmpdir(), 'diagnosis-')));
const directory = join(out, 'cluster');
saveRunState(run, { folders: [directory, join(out, 'backup')], temporary: out });
// The guard removes the run's directory, and whatever else is left when this process ends.
startGuard(run);

print('Starting three nodes.');
const withDisks = names.includes('full-disk');
// Disks of their own would hide the prepared directories.
if (!withDisks) await prepareServers(directory, ['n1', 'n2', 'n3']);
await using site = await startSite(
  {
    run,
    directory,
    nodeCount: 3,
    withSpare: false,
    basePort: 7000,
    tickMs: null,
    confirmsOnce: false,
    // By default, a node ends a reader that blocks replication before the lag fires an alert.
    settings: { snapshots: {}, mysql: { readerHoldMs: 600_000 } },
    network: 'namespaces',
    withDisks,
    withClocks: names.includes('wrong-clock'),
    onLine: () => undefined,
  },
  new AbortController().signal,
);
using load = steadyLoad(site, 500);
await using prometheus = await Prometheus.start(site.nodes.map(adminOf), ruleSecondsMax);
await using browser = await launchBrowser();
const setting: TrialSetting = {
  site,
  load,
  prometheus,
  browser,
  out,
  pictures: values.pictures,
  print,
};

const rows: string[][] = [];
for (const name of names) {
  const leader = await within(healedMsMax, () => healthyPrimary(site.nodes));
  if (leader === null) break;
  print(`\n## ${name}\n`);
  const fault = namedFaults[name];
  const { named, alerts, repair, failures } = await (fault === undefined
    ? tryRollingRestart(setting)
    : new Trial(name, fault, setting).run(leader));
  const fired = alerts.join(', ').replaceAll('Binraft', '') || 'none';
  rows.push([name, failures.length === 0 ? 'ok' : 'FAILED', named, repair, fired]);
  if (failures.length > 0) process.exitCode = 1;
}
if (rows.length < names.length) fail('The other faults were not made: the cluster is not healthy.');
if (allNames.every((name) => names.includes(name))) await checkDashboard();
print(
  `\n$ binraft history\n${await mustSucceed(['history', '--last', '2000', ...site.asking('n1')])}`,
);
print(renderTable(['fault', 'verdict', 'named as', 'repair', 'alerts'], rows, { colours: false }));

/** After all these faults, every panel of the dashboard has something to show. */
async function checkDashboard(): Promise<void> {
  const queries = dashboardQueries();
  for (const query of queries) {
    const series = await prometheus.query(`last_over_time((${query})[1h:10s])`);
    if (series.length === 0) fail(`A query of the dashboard has no data: ${query}`);
  }
  print(`\nThe ${queries.length} queries of the dashboard were run.`);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function fail(line: string): void {
  print(line);
  process.exitCode = 1;
}

function refuse(line: string): never {
  print(line);
  process.exit(2);
}
