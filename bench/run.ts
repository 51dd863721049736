import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { SystemClock } from '../base/clock.ts';
import { codeOf, messageOf, OperationalError } from '../base/errors.ts';
import { silentLogger } from '../base/logger.ts';
import { defaultCacheDirectory, findMySql } from '../cli/find-mysql/find-mysql.ts';
import type { FetchProgress, PackageFetchOptions } from '../cli/find-mysql/package-fetch.ts';
import { renderTable } from '../cli/text/table.ts';
import { createTerminal, type Terminal } from '../cli/text/terminal.ts';
import { readHostSystem } from '../mysql-bridge/server/machine.ts';
import { deathLauncher } from '../mysql-bridge/server/process/launcher.ts';
import { checkPortsFree } from '../node/ports.ts';
import { packageVersion } from '../node/version.ts';
import { changedFiles, headCommit } from './checkout.ts';
import type { Comparison } from './comparisons/comparison.ts';
import { comparisons } from './comparisons/registry.ts';
import { isSurelyMissed, type Verdict } from './core/bars.ts';
import type { ComparisonPlan } from './core/comparison.ts';
import { latencyChart } from './core/latency-chart.ts';
import { barTable, resultTable } from './core/report.ts';
import { BenchError } from './errors.ts';
import { describeMachine } from './machine.ts';
import { type BenchOptions, readOptions, savingOptions, usage } from './options.ts';
import { measureOwnCluster, type OwnCluster, ownClusterPlan } from './own-cluster.ts';
import { updatePages } from './performance-page.ts';
import { benchPorts, portsUsed } from './ports.ts';
import { type ResultFile, writeResults } from './results.ts';
import { type ComparisonResult, type Progress, runComparison } from './runner.ts';
import { makeTemplate } from './systems/plain-server.ts';
import { findTools } from './tools.ts';
import { makeWorkDirectory } from './work-directory.ts';

// `npm run bench` finds the programs, runs the chosen comparisons one at a time, and writes the
// results.

const exitFailed = 1;
const exitUsage = 2;
const exitInterrupted = 130;
const lingerMs = 500;
const checkout = dirname(import.meta.dirname);

const environment = process.env;
const terminal = createTerminal(process.stdout, { noColor: environment['NO_COLOR'] !== undefined });
const clock = new SystemClock();
const stop = new AbortController();
// The first signal stops the run gracefully. The second has its default action, and ends the
// process.
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(name, () => stop.abort());
}
process.exitCode = await main();
// All results are written, but an interrupted turn may still be waiting, for example for a dead
// server. This timer then forces the exit.
setTimeout(() => process.exit(), lingerMs).unref();

async function main(): Promise<number> {
  const args = process.argv.slice(2);
  if (args.includes('--help')) {
    terminal.line(usage);
    return 0;
  }
  try {
    const options = readOptions(args, environment['BINRAFT_MYSQLD']);
    if (options.cluster !== null) return await runOnCluster(options, options.cluster);
    return await run(
      options,
      options.chosen.map((name) => chosenComparison(name, options)),
    );
  } catch (thrown) {
    if (stop.signal.aborted) {
      terminal.line('interrupted; nothing is left running');
      return exitInterrupted;
    }
    return report(thrown);
  }
}

/** Keeps binraft's contenders, and the peers and limits that were requested. */
function chosenComparison(name: string, options: BenchOptions): Comparison {
  const make = comparisons.get(name);
  if (make === undefined) throw new BenchError('BENCH_OPTION', `there is no comparison ${name}`);
  const whole = make(options);
  const { peers, withLimits, alone } = options;
  if (alone !== undefined) {
    const only = whole.contenders.find((contender) => contender.name === alone);
    if (only !== undefined) return { ...whole, contenders: [only] };
    const names = whole.contenders.map((contender) => contender.name).join(', ');
    throw new BenchError('BENCH_OPTION', `--alone: ${name} has no ${alone}; it has: ${names}`);
  }
  const [first, ...others] = whole.contenders.filter((contender) => {
    const { isOurs, isLimit = false, isOnRequest = false } = contender;
    if (isOurs || (isLimit && withLimits)) return true;
    return peers === null ? !isLimit && !isOnRequest : peers.includes(contender.name);
  });
  return { ...whole, contenders: [first ?? whole.contenders[0], ...others] };
}

async function fetchOptions(): Promise<PackageFetchOptions & { readonly searchPath: string }> {
  return {
    searchPath: environment['PATH'] ?? '',
    cacheDirectory: defaultCacheDirectory({
      xdgCacheHome: environment['XDG_CACHE_HOME'],
      home: homedir(),
    }),
    machine: await readHostSystem(),
    clock,
    logger: silentLogger,
    signal: stop.signal,
    onProgress: ({ phase, done, total }: FetchProgress) =>
      terminal.progress(`fetching: ${phase}`, total === null ? 0 : done / total),
  };
}

async function runOnCluster(options: BenchOptions, cluster: OwnCluster): Promise<number> {
  const { result, report: machine } = await measureOwnCluster(cluster, options, {
    tools: await findTools(['sysbench'], await fetchOptions()),
    launcher: await deathLauncher(),
    signal: stop.signal,
    terminal,
    progress: (doing, share) => terminal.progress(doing.padEnd(30), share),
  });
  const comparison = ownClusterPlan(options, cluster);
  await publish(options, { comparison, result, binraft: null, machine });
  terminal.line(`Samples and charts are in ${options.out}`);
  return 0;
}

async function run(options: BenchOptions, chosen: readonly Comparison[]): Promise<number> {
  const { signal } = stop;
  checkPeers(options);
  const users = chosen.flatMap((comparison) => [comparison, ...comparison.contenders]);
  const toolNames = [...new Set(users.flatMap((user) => user.tools ?? []))];
  const fetching = await fetchOptions();
  const tools = await findTools(toolNames, fetching);
  const ports = Array.from({ length: portsUsed }, (_, index) => options.basePort + index);
  await checkPortsFree(
    '127.0.0.1',
    ports.map((port) => ({ port, purpose: 'benchmark' })),
  );
  const installation = await findMySql({ ...fetching, mysqld: options.mysqld });
  await using work = await makeWorkDirectory(options.dataDirectory);
  const machine = await describeMachine({ directory: work.path, installation, tools, toolNames });
  const launcher = await deathLauncher();
  const templateData = await makeTemplate({ installation, launcher }, join(work.path, 'template'));
  const benchEnvironment = {
    clock,
    installation,
    launcher,
    tools,
    ports: benchPorts(options.basePort),
    templateData,
  };
  const commit = await headCommit(checkout);
  let isComplete = true;
  for (const comparison of chosen) {
    const own = { ...options, rounds: comparison.rounds ?? options.rounds };
    const wasChanged = await isChangedSince(commit, options);
    const result = await runComparison(comparison, {
      environment: benchEnvironment,
      workDirectory: work.path,
      rounds: own.rounds,
      signal,
      onProgress: (progress) => showProgress(comparison, own, progress),
    });
    // Each node loads the source when it starts, so a change during the comparison counts too.
    const isChanged = wasChanged || (await isChangedSince(commit, options));
    const binraft = { version: packageVersion, commit, isChanged };
    const verdicts = await publish(own, { comparison, result, binraft, machine });
    const losses = comparison.hasBindingBars === true ? verdicts.filter(isSurelyMissed) : [];
    for (const { bar } of losses) terminal.line(`failed: a real loss in ${bar.title}`);
    isComplete &&= result.failures.length === 0 && losses.length === 0;
  }
  terminal.line(`Samples and charts are in ${options.out}`);
  return isComplete ? 0 : exitFailed;
}

/** Warns at once, so that nobody waits an hour for figures that a release will refuse. */
async function isChangedSince(commit: string | null, options: BenchOptions): Promise<boolean> {
  if (commit === null) return true;
  const files = await changedFiles(checkout, commit);
  if (files.length > 0 && options.updatesPage) {
    const some = `${files.slice(0, 5).join(', ')}${files.length > 5 ? ' and more' : ''}`;
    terminal.line(`warning: these figures are not for a release, because ${some} changed`);
  }
  return files.length > 0;
}

async function publish(
  options: BenchOptions,
  measured: Pick<ResultFile, 'comparison' | 'binraft' | 'machine' | 'result'>,
): Promise<readonly Verdict[]> {
  const { threads, clients, seconds, warmUpSeconds, rounds, faults } = options;
  const { out, updatesPage } = savingOptions(options, measured.result);
  const verdicts = await writeResults(out, {
    ...measured,
    options: { threads, clients, seconds, warmUpSeconds, rounds, faults },
    measuredAt: new Date(clock.wallMs()).toISOString(),
  });
  if (updatesPage) await updatePages(out);
  // One round of a few seconds is too little to judge a target by.
  print(measured.comparison, measured.result, options.isQuick ? [] : verdicts);
  if (out !== options.out) terminal.line(`This incomplete comparison is saved in ${out}`);
  return verdicts;
}

/** Refuses a peer name that no comparison has, because it is probably a typing error. */
function checkPeers(options: BenchOptions): void {
  const known = [...comparisons.values()]
    .flatMap((make) => make(options).contenders)
    .filter(({ isOurs }) => !isOurs)
    .map(({ name }) => name);
  const unknown = options.peers?.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const message = `--peers: there is no ${unknown}; there are: ${known.join(', ')}`;
  throw new BenchError('BENCH_OPTION', message);
}

function showProgress(comparison: Comparison, options: BenchOptions, progress: Progress): void {
  const { round, contender, doing, share, secondsLeft } = progress;
  const left = `${Math.max(1, Math.ceil(secondsLeft / 60))} min left`;
  const label = `${comparison.name} ${round}/${options.rounds} ${contender}: ${doing}, ${left}`;
  terminal.progress(label.padEnd(70), share);
}

function print(
  comparison: ComparisonPlan,
  result: ComparisonResult,
  verdicts: readonly Verdict[],
): void {
  const colours = { colours: terminal.hasColours };
  const table = resultTable(comparison, result.samples);
  const bars = barTable(verdicts.filter(({ outcome }) => outcome !== 'not measured'));
  terminal.line('');
  terminal.line(`${comparison.name}: ${comparison.title}`);
  terminal.line(renderTable(table.headers, table.rows, colours));
  if (bars.rows.length > 0) terminal.line(`\n${renderTable(bars.headers, bars.rows, colours)}`);
  if (comparison.headline !== undefined) {
    const { title, measure } = comparison.headline;
    terminal.line(['', title, '', ...latencyChart(result.samples, measure), ''].join('\n'));
  }
  for (const note of result.notes) terminal.line(`note: ${note}`);
  for (const failure of result.failures) terminal.line(`failed: ${failure}`);
}

function report(thrown: unknown): number {
  const complaints: Terminal = createTerminal(process.stderr, { noColor: true });
  if (thrown instanceof OperationalError) {
    complaints.line(`bench: ${thrown.code}: ${thrown.message}`);
    return thrown.code === 'BENCH_OPTION' ? exitUsage : exitFailed;
  }
  const trace = thrown instanceof Error ? (thrown.stack ?? thrown.message) : messageOf(thrown);
  complaints.line(`bench: INTERNAL ${codeOf(thrown) ?? ''} ${trace}`);
  return exitFailed;
}
