import { mkdtempSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Browser } from 'playwright-core';
import { parse, stringify } from 'yaml';
import { assert } from '../../base/assert.ts';
import { messageOf } from '../../base/errors.ts';
import { summarize } from '../../cluster/status/cluster-summary.ts';
import { fetchCluster } from '../../tools/client/admin-client.ts';
import { startGuard } from '../faults/site/guard.ts';
import { forgetRun, noteRun } from '../faults/site/leftovers.ts';
import { ownIdentity } from '../faults/site/run-identity.ts';
import { type RunningSite, startSite } from '../faults/site/start-site.ts';
import { launchBrowser } from '../support/browser.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { Prometheus } from '../support/prometheus.ts';
import { runCommand } from '../support/run-command.ts';
import { steadyLoad } from './steady-load.ts';
import { trialFaults } from './trial-faults.ts';

// `npm run test:alerts [FAULT…]`, as root: a rolling restart must fire no alert, and each fault
// must fire its own. For each fault it prints what the status and the page say on every node.

/** During the faults, the durations in the rules are this many times shorter. */
const speed = 45;
const waitMs = 180_000;
const { positionals } = parseArgs({ allowPositionals: true });
const names = positionals.length > 0 ? positionals : Object.keys(trialFaults);
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'binraft-alerts-')));
const backupFolder = join(folder, 'backup');
const run = ownIdentity();
noteRun(run, { folders: [join(folder, 'cluster')], temporary: folder });
const dismissGuard = startGuard(run);
const failures = await trial();
await forgetRun(run, { hasVerdict: false });
dismissGuard();
print(failures.length === 0 ? '\nAll alerts fired as they should.' : `\n${failures.join('\n')}`);
process.exit(failures.length === 0 ? 0 : 1);

async function trial(): Promise<string[]> {
  await using site = await startSite(
    {
      run,
      nodeCount: 3,
      withSpare: false,
      directory: join(folder, 'cluster'),
      basePort: basePortOf('page'),
      tickMs: 100,
      confirmsOnce: false,
      network: 'namespaces',
      withDisks: true,
      withClocks: true,
      onLine: () => undefined,
    },
    new AbortController().signal,
  );
  using _load = steadyLoad(site, 500);
  const targets = site.nodes.map(({ host, adminPort }) => `${host}:${adminPort}`);
  const found = await rollingRestart(site, targets);
  await using prometheus = await Prometheus.start(targets, speed);
  await using browser = await launchBrowser();
  for (const name of names) {
    const failure = await tryFault(name, { site, prometheus, browser }).catch(messageOf);
    if (failure !== undefined) found.push(`${name}: ${failure}`);
  }
  print(`\n${(await runCommand(['history', '--last', '300', ...site.asking('n1')])).output}`);
  return found;
}

/** The rules have their real durations here. The restart also applies settings that faults need. */
async function rollingRestart(site: RunningSite, targets: readonly string[]): Promise<string[]> {
  await using prometheus = await Prometheus.start(targets, 1);
  for (const { id, configPath } of site.nodes) {
    const config = parse(readFileSync(configPath, 'utf8'));
    const mysql = { ...config.mysql, readerHoldMs: waitMs };
    const backup = { target: backupFolder };
    writeFileSync(configPath, stringify({ ...config, mysql, backup, snapshots: {} }));
    await site.stop(id);
    site.revive(id);
    await healthyLeader(site);
  }
  const fired = await prometheus.firing(3600);
  print(`== rolling restart\nalerts: ${fired.join(', ') || 'none'}`);
  return fired.map((alert) => `the rolling restart fired ${alert}`);
}

async function tryFault(
  name: string,
  tools: { readonly site: RunningSite; readonly prometheus: Prometheus; readonly browser: Browser },
): Promise<void> {
  const { site, prometheus, browser } = tools;
  const fault = trialFaults[name];
  assert(fault !== undefined, `the faults are ${Object.keys(trialFaults).join(', ')}`);
  const leader = await healthyLeader(site);
  const isQuiet = async (): Promise<true | null> =>
    (await prometheus.firing()).length === 0 || null;
  await eventually(isQuiet, 'no alert fires', waitMs);
  const victim = site.nodes.findLast(({ id }) => id !== leader)?.id ?? '';
  print(`\n== ${name} on ${victim}, while ${leader} leads`);
  const repair = await fault.strike({ site, leader, victim, backupFolder });
  try {
    const areFiring = async (): Promise<true | null> => {
      const firing = await prometheus.firing();
      return fault.alerts.every((alert) => firing.includes(alert)) || null;
    };
    await eventually(areFiring, `${fault.alerts.join(' and ')} fire`, waitMs);
  } finally {
    print(`alerts: ${(await prometheus.firing()).join(', ')}`);
    for (const { id } of site.nodes) print(await viewOf(site, id, browser));
    await repair();
  }
  await healthyLeader(site);
  print('repaired');
}

async function viewOf(site: RunningSite, id: string, browser: Browser): Promise<string> {
  const { host, adminPort: port } = site.node(id);
  const cluster = await fetchCluster({ host, port }).catch(() => null);
  if (cluster === null) return `${id} does not answer`;
  const { reason, failuresSurvived, problems } = summarize(cluster, Date.now());
  await using page = await browser.newPage();
  await page.goto(`http://${host}:${port}/`);
  await page.locator('#nodes').waitFor();
  const shown = await page.locator('h1, #problems h3 code').allTextContents();
  return [
    `${id} status: ${reason ?? `writes are possible, ${failuresSurvived} may fail`}`,
    ...problems.map(({ nodes, text, command }) => `     ${nodes}: ${text}\n       $ ${command}`),
    `${id} page:   ${shown.join('; ')}`,
  ].join('\n');
}

function healthyLeader(site: RunningSite): Promise<string> {
  const { host, adminPort: port } = site.node('n1');
  const ask = async (): Promise<string | null> => {
    const { primary, problems, failuresSurvived } = summarize(
      await fetchCluster({ host, port }),
      Date.now(),
    );
    return problems.length === 0 && failuresSurvived === 1 ? primary : null;
  };
  return eventually(ask, 'the cluster is healthy', waitMs);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
