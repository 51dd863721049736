import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { parse } from 'yaml';
import { messageOf } from '../../../base/errors.ts';
import { renderTable } from '../../../cli/text/table.ts';
import { eventually } from '../../support/eventually.ts';
import { enterBox } from '../box.ts';
import { startLoad } from '../load.ts';
import { changeSteps } from './change-steps.ts';
import { faultSteps } from './fault-steps.ts';
import { kubectl } from './kubectl.ts';
import { lifecycleSteps } from './lifecycle-steps.ts';
import { keepPodLogs } from './pod-logs.ts';
import { primarySteps } from './primary-steps.ts';
import { chart, Release } from './release.ts';
import { startDns, startKubernetes } from './start-kubernetes.ts';
import type { Site, Step } from './step.ts';

// Installs the chart on a real kubelet, and takes the cluster through faults and changes.
// `node test/deploy/kubernetes/run.ts [STEP... | faults | changes | primary | lifecycle] [--hold]`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { hold: { type: 'boolean' } },
});
const groups = {
  faults: faultSteps,
  changes: changeSteps,
  primary: primarySteps,
  lifecycle: lifecycleSteps,
};
const names = [groups, ...Object.values(groups)].flatMap(Object.keys);
const unknown = positionals.find((name) => !names.includes(name));
if (unknown !== undefined) {
  process.stderr.write(`There is no step ${unknown}. Choose from: ${names.join(', ')}\n`);
  process.exit(2);
}

const results = ['kubernetes', ...positionals].join('-');
enterBox('kubernetes', { results, hasLastRelease: true });
const { appVersion } = parse(readFileSync(join(chart, 'Chart.yaml'), 'utf8'));
await startKubernetes(`localhost/binraft:${appVersion}`);
keepPodLogs();
const site: Site = { db: new Release('db'), dns: startDns() };
const finished: string[] = [];
try {
  await runStep('install', install);
  await runUnderLoad([...selected('faults'), ...selected('changes')]);
  for (const [name, step] of [...selected('primary'), ...selected('lifecycle')])
    await runStep(name, step);
  print('All steps have passed.');
} catch (thrown) {
  process.exitCode = 1;
  print(inspect(thrown));
  print(await kubectl('get', 'pods,pvc,jobs'));
  print(await site.db.exec('sh', '-c', 'binraft status 2>&1; true').catch(messageOf));
}
print(`The logs are in test-results/${results}.`);
if (!values.hold) process.exit();
print(`Kubernetes keeps running until Ctrl-C. For a shell with kubectl and helm, run:
  cd ~/.cache/binraft-test-deploy
  nsenter --all --target "$(pgrep --parent "$(cat boxes/kubernetes/pid)")" \\
    env HOME=/var/lib PATH="$PWD/conda/bin:$PATH" bash`);

function selected(group: keyof typeof groups): readonly [string, Step][] {
  const isWhole = positionals.length === 0 || positionals.includes(group);
  return Object.entries(groups[group]).filter(([name]) => isWhole || positionals.includes(name));
}

async function install({ db }: Site): Promise<void> {
  await db.install('--wait', '--wait-for-jobs');
  await eventually(() => db.query('CREATE DATABASE IF NOT EXISTS shop'), 'the Service answers');
  await db.query('CREATE TABLE shop.steps (name VARCHAR(40) PRIMARY KEY)');
}

/** After each step the cluster must heal, take a row, and have the rows of all earlier steps. */
async function runStep(name: string, step: Step): Promise<void> {
  const startedMs = performance.now();
  print(`${name} ...`);
  await step(site);
  await site.db.healthy();
  finished.push(name);
  await eventually(() => site.db.query(`REPLACE INTO shop.steps VALUES ('${name}')`), 'a write');
  const rows = await site.db.query('SELECT name FROM shop.steps');
  assert.deepEqual(new Set(rows.map((row) => row['name'])), new Set(finished));
  print(`${name} passed in ${seconds(performance.now() - startedMs)} s`);
}

async function runUnderLoad(steps: readonly [string, Step][]): Promise<void> {
  if (steps.length === 0) return;
  const password = await site.db.password('app');
  const authority = await site.db.exec('cat', 'data/ca.pem');
  const stopLoad = await startLoad({ password, authority }, [
    `--cluster=${await site.db.address('-primary')}:3306,${await site.db.address()}:3306`,
    `--read-only=${await site.db.address('-read-only')}:3306`,
  ]);
  const spans: { readonly name: string; readonly fromMs: number; readonly toMs: number }[] = [];
  for (const [name, step] of steps) {
    const fromMs = Date.now();
    await runStep(name, step);
    spans.push({ name, fromMs, toMs: Date.now() });
  }
  const { verdict, acknowledgedWrites, lostWrites, staleReads, pauses, startedAt } =
    await stopLoad();
  const rows = spans.map(({ name, fromMs, toMs }) => {
    const longest = pauses.find(({ atMs, ms }) => {
      const middleMs = Date.parse(startedAt) + atMs + ms / 2;
      return fromMs < middleMs && middleMs <= toMs;
    });
    return [name, seconds(toMs - fromMs), longest === undefined ? '-' : seconds(longest.ms)];
  });
  print(renderTable(['step', 'seconds', 'longest pause of writes'], rows, { colours: false }));
  print(`${acknowledgedWrites} acknowledged writes, ${lostWrites} lost, ${staleReads} stale reads`);
  assert.equal(verdict, 'passed');
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
