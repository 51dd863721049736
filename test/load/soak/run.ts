import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { stringify } from 'yaml';
import { messageOf } from '../../../base/errors.ts';
import { dataPath } from '../../../node/directory/layout.ts';
import { connectApp } from '../../support/app-connection.ts';
import { BinraftCluster } from '../../support/binraft-cluster.ts';
import { testSettings } from '../../support/cluster-settings.ts';
import { eventually } from '../../support/eventually.ts';
import { completeUntilMs } from '../../support/following-backup.ts';
import { MixedLoad } from '../../support/mixed-load.ts';
import { sampleNode } from '../../support/node-metrics.ts';
import { mustSucceed } from '../../support/run-command.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { judge, type Sample, switchoverLoad } from './judge.ts';
import { measureDisk, measureProcesses } from './measure.ts';
import { progressLine, tables } from './report.ts';
import { ballastMiB, ruleOf, settingsOf, snapshotNode } from './rules.ts';
import { SideLoads } from './side-loads.ts';

// Looks for leaks under heavy load, short connections, failed logins, switchovers and a continuous
// backup. The memory, descriptors and threads of every process must stay level, and every kind of
// file level or within its limit. The minutes begin after a warm-up. In their third quarter, one
// node stays the primary. `--judge` judges the samples of an earlier run again.
// `node test/load/soak/run.ts [--minutes 120] [--threads 16] [--judge samples.jsonl]`

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '120' },
    threads: { type: 'string', default: '16' },
    /**
     * About 20,000 transactions fill the cache of Raft entries. Evicted entries then wait for a
     * full garbage collection, so memory nears its working size after the cache has turned twice.
     */
    'warm-up-transactions': { type: 'string', default: '60000' },
    judge: { type: 'string' },
    'base-port': { type: 'string', default: '15000' },
    /** This directory is kept. The default is a temporary directory. */
    'data-dir': { type: 'string' },
  },
});

const sampleEveryMs = 5000;
const samplesPerLine = 12;
const patienceMs = 30 * 60_000;
const diskMiBMax = 14_000;
const nodeIds = ['n1', 'n2', 'n3'];
const startedAt = new Date().toISOString().slice(0, 19).replaceAll(':', '');
const results = join(import.meta.dirname, '../../../test-results/soak', startedAt);
/** Each line is a sample, or the text of a finding that the samples do not show. */
const samplesPath = values.judge ?? join(results, 'samples.jsonl');
const snapshotsSeen = new Set<number>();
let isInterrupted = false;

if (values.judge === undefined) {
  mkdirSync(results, { recursive: true });
  writeFileSync(samplesPath, '');
  print(`The samples go to ${samplesPath}`);
  await attempt('the run', soak);
}
const lines = readFileSync(samplesPath, 'utf8').split('\n').filter(Boolean);
const entries = lines.map((line): Sample | string => JSON.parse(line));
const samples = entries.filter((entry) => typeof entry !== 'string');
const verdict = judge(samples, ruleOf);
const findings = new Set([
  ...entries.filter((one) => typeof one === 'string'),
  ...verdict.findings,
]);
print(`\n${tables(samples, verdict)}\n`);
for (const finding of findings) print(`FINDING: ${finding}`);
print(`${findings.size} findings in ${samples.length} samples`);
// A connection of a side load that hangs must not keep this process alive.
process.stdout.write('', () => process.exit(findings.size === 0 ? 0 : 1));

async function soak(): Promise<void> {
  using scratch = temporaryDirectory();
  const root = resolve(values['data-dir'] ?? scratch.path);
  const backup = join(root, 'backup');
  await using cluster = await startCluster(root, backup);
  using _logs = { [Symbol.dispose]: () => keepLogs(cluster) };
  process.on('uncaughtException', (thrown) => record(`uncaught: ${messageOf(thrown)}`));
  await fillBufferPools(cluster);
  // It ends with the process: to wait for it could take for ever if the cluster hangs.
  const load = await MixedLoad.start(cluster, Number(values.threads));
  using side = new SideLoads(cluster);
  await attempt('the warm-up', () => warmUp(load, side));
  await takeSamples(root, { cluster, load, side });

  for (const [kind, count] of side.errors) print(`${String(count).padStart(6)} × ${kind}`);
  for (const finding of side.findings) record(finding);
  const endMs = Date.now();
  await attempt('the backup', () =>
    eventually(async () => (await completeUntilMs(backup)) > endMs || null, 'it is up to date'),
  );
  side[Symbol.dispose]();
  void load.stop();
  await cluster.killEverything();
  print(await mustSucceed(['backup', 'verify', backup], { timeoutMs: patienceMs }));
}

async function startCluster(root: string, backup: string): Promise<BinraftCluster> {
  const directory = join(root, 'cluster');
  for (const id of nodeIds) {
    mkdirSync(join(directory, id), { recursive: true, mode: 0o700 });
    const settings = stringify(testSettings(settingsOf(id, backup)));
    writeFileSync(join(directory, id, 'node.yaml'), settings, { mode: 0o600 });
  }
  // What the nodes leave in the temporary directory is measured too.
  process.env['TMPDIR'] = join(root, 'tmp');
  mkdirSync(join(root, 'tmp'), { recursive: true });
  // The load takes all processor time, which must not cause a failover or a restart of MySQL.
  return await BinraftCluster.start({
    basePort: Number(values['base-port']),
    directory,
    isPatient: true,
  });
}

async function fillBufferPools(cluster: BinraftCluster): Promise<void> {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query(
    'CREATE DATABASE ballast; CREATE TABLE ballast.t (id INT PRIMARY KEY, b LONGBLOB)',
  );
  for (let id = 0; id < ballastMiB * 4; id += 1)
    await app.query(`INSERT INTO ballast.t VALUES (${id}, REPEAT('x', 250 * 1024))`);
}

async function warmUp(load: MixedLoad, side: SideLoads): Promise<void> {
  const transactions = Number(values['warm-up-transactions']);
  const haveAllLed = (): boolean => (side.counts[switchoverLoad]?.done ?? 0) >= nodeIds.length;
  await eventually(
    async () => (load.transactions >= transactions && haveAllLed()) || null,
    `${transactions} transactions have filled the caches, and each node has been the primary`,
    patienceMs,
  );
}

interface Running {
  readonly cluster: BinraftCluster;
  readonly load: MixedLoad;
  readonly side: SideLoads;
}

async function takeSamples(root: string, running: Running): Promise<void> {
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.once(signal, () => {
      isInterrupted = true;
    });
  const rounds = Math.round((Number(values.minutes) * 60_000) / sampleEveryMs);
  const startMs = performance.now();
  for (let round = 0; round < rounds; round += 1) {
    running.side.isCalm = Math.floor((4 * round) / rounds) === 2;
    await delay(Math.max(0, startMs + (round + 1) * sampleEveryMs - performance.now()));
    if (isInterrupted) return record('the run was interrupted');
    const seconds = Math.round((performance.now() - startMs) / 1000);
    const taken = await attempt('a sample', () => takeSample(root, running, seconds));
    if (taken === null) continue;
    record(taken);
    if ((round + 1) % samplesPerLine === 0) print(progressLine(taken, taken.diskMiB));
    if (taken.diskMiB > diskMiBMax) return record(`the files exceed ${diskMiBMax} MiB`);
  }
}

async function takeSample(
  root: string,
  { cluster, load, side }: Running,
  seconds: number,
): Promise<Sample & { readonly diskMiB: number; readonly metrics: unknown }> {
  const answers = await Promise.all(nodeIds.map((id) => cluster.nodeStatus(id).catch(() => null)));
  const statuses = answers.filter((status) => status !== null);
  const { pids, readings } = measureProcesses(statuses);
  const disk = measureDisk(root);
  const reports = statuses.flatMap(({ backups = [] }) => backups.flatMap((b) => b.report ?? []));
  for (const { gap } of reports) if (gap !== null) record(`the backup has a gap: ${gap}`);
  for (const { index } of statuses.find(({ node }) => node === snapshotNode)?.snapshots?.held ?? [])
    snapshotsSeen.add(index);
  const backedUp = Math.max(0, ...reports.map(({ index }) => index));
  return {
    seconds,
    isCalm: side.isCalm,
    loads: {
      transactions: { done: load.transactions, errors: load.failures },
      ...side.counts,
      'log entries in the backup': { done: backedUp, errors: 0 },
      snapshots: { done: snapshotsSeen.size, errors: 0 },
    },
    pids,
    readings: [...readings, ...disk.readings],
    diskMiB: disk.totalMiB,
    // The heap, the buffers and the delay of the event loop help to explain a finding.
    metrics: await Promise.all(statuses.map((status) => sampleNode(status).catch(() => null))),
  };
}

function keepLogs({ nodes }: BinraftCluster): void {
  for (const { id, directory } of nodes) {
    cpSync(join(directory, 'node.log'), join(results, `${id}-node.log`));
    cpSync(dataPath(directory, 'mysqlErrorLog'), join(results, `${id}-mysqld.log`));
  }
}

/** A failure becomes a finding, so that what was measured is still judged. */
async function attempt<Value>(what: string, work: () => Promise<Value>): Promise<Value | null> {
  try {
    return await work();
  } catch (thrown) {
    record(`${what} failed: ${messageOf(thrown)}`);
    return null;
  }
}

function record(entry: Sample | string): void {
  appendFileSync(samplesPath, `${JSON.stringify(entry)}\n`);
  if (typeof entry === 'string') print(entry);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
