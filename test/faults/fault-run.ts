import { mkdirSync, mkdtempSync, realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { unlessAborted } from '../../base/unless-aborted.ts';
import { allChecksHeld } from '../../cli/fault-test/checks/check.ts';
import { checkRun, type RunRecord } from '../../cli/fault-test/checks/check-run.ts';
import { completenessChecks } from '../../cli/fault-test/checks/completeness.ts';
import type { ClientWorkload } from '../../cli/fault-test/load/client-workload.ts';
import { endpointsOf } from '../../cli/fault-test/load/load.ts';
import { shareRate } from '../../cli/fault-test/load/rate.ts';
import { startLoad } from '../../cli/fault-test/load/start-load.ts';
import { createTables } from '../../cli/fault-test/load/tables.ts';
import type { FaultEvent } from '../../cli/fault-test/nemesis/site.ts';
import {
  type PlannedFault,
  planFaults,
  plannedMsOf,
  planRounds,
} from '../../cli/fault-test/plan.ts';
import { recordRun } from '../../cli/fault-test/record-run.ts';
import { writeReport } from '../../cli/fault-test/report/write-report.ts';
import { lastResortMs } from '../../cli/fault-test/write-meter.ts';
import { standardOutput as terminal } from '../../cli/shell/standard-streams.ts';
import { BackupTrial } from './checks/backup-trial.ts';
import { ChangesTrial } from './checks/changes-trial.ts';
import type { ControlRun } from './checks/control-run.ts';
import { runControl, toleratedBy } from './checks/control-run.ts';
import { hitsCheck, loggedWorkCheck } from './checks/hits.ts';
import { minimaFor } from './checks/minima.ts';
import { checkContents } from './checks/node-contents.ts';
import { ratedWindows, vacuityChecks } from './checks/vacuity.ts';
import { verdictTable } from './checks/verdict-table.ts';
import { createAccounts, faultsDatabase } from './load/accounts.ts';
import {
  allWorkloads,
  allWorkloadsProgram,
  listAppendRepeatableRead,
} from './load/workloads/registry.ts';
import { needsDisks } from './nemesis/catalogue.ts';
import { nemeses } from './nemesis/nemeses.ts';
import { commandLine, type FaultOptions } from './options.ts';
import { ServiceMeter } from './service-meter.ts';
import { usualSnapshots } from './site/cluster-files.ts';
import { startGuard } from './site/guard.ts';
import { forgetRun, remainsOf, removeDeadRuns, removeRun, saveRunState } from './site/leftovers.ts';
import { type Possible, possibleHere } from './site/possible-here.ts';
import { ownIdentity, type RunIdentity } from './site/run-identity.ts';
import { type RunningSite, startSite } from './site/start-site.ts';

// One fault run, from the start of the cluster to the verdict. Everything that it creates outside
// its directory is removed, however it ends.

export interface RunControls {
  /** Aborts when the user interrupts the run. */
  readonly signal: AbortSignal;
  /** Called once nothing needs cleaning up. After that, the run only checks and writes files. */
  onNothingLeft(): void;
}

interface RunContext {
  readonly run: RunIdentity;
  readonly out: string;
  readonly cluster: string;
}

/** The minimum time that the load continues after the last fault. */
const quietMs = 15_000;
/** The shutdown deadline of an interrupted run, which does not wait for a leadership transfer. */
const interruptedStopMs = 500;
/** A backup or a consumer must not lose its place in the log to a few large transactions. */
const heldForReadersMiB = 256;

/** Returns the exit status. Rejects if the run reaches no verdict. */
export async function runFaults(given: FaultOptions, controls: RunControls): Promise<number> {
  const run = ownIdentity();
  const made = given.out === null ? mkdtempSync(join(tmpdir(), 'faults-')) : resolve(given.out);
  mkdirSync(made, { recursive: true });
  // The kernel's mount table lists the real path.
  const out = realpathSync(made);
  const context: RunContext = { run, out, cluster: join(out, 'cluster') };
  const directories = [
    context.cluster,
    ...['control', 'probe', 'backup'].map((name) => join(out, name)),
  ];
  saveRunState(run, { folders: directories, temporary: given.out === null ? out : null });
  const dismissGuard = startGuard(run);
  try {
    return await runIn(context, given, controls);
  } finally {
    // An interrupted run may still have tools running, so its guard cleans up again after the exit.
    if (controls.signal.aborted) await removeRun(run);
    else {
      await forgetRun(run, { hasVerdict: true });
      dismissGuard();
    }
  }
}

async function runIn(
  context: RunContext,
  given: FaultOptions,
  controls: RunControls,
): Promise<number> {
  const { run, out } = context;
  for (const name of await removeDeadRuns()) print(`removed what ${name} left behind`);
  const possible = await possibleHere(given, { run, probeDirectory: join(out, 'probe') });
  for (const why of possible.missing) print(why);
  const isShortened = variantCount(possible) < variantCount(given);
  if (isShortened && given.rounds !== null && process.env['CI'] === 'true') {
    throw new Error(
      'CI=true allows no fault to be left out; provide what is missing, or choose others with --nemesis',
    );
  }
  const names = given.nemeses.map(({ name }) => name);
  print(`${given.nodes} nodes, ${lengthText(given)}, ${names.join(' ') || 'no faults'}`);
  print(`again: ${commandLine(given)}`);
  print(`out: ${out}`);
  const { signal } = controls;
  signal.throwIfAborted();
  const control = workloadsOf(given).includes(listAppendRepeatableRead)
    ? await runControl({ out: join(out, 'control'), seed: given.seed, terminal, signal })
    : null;
  if (control !== null) {
    print(`one plain server shows ${control.anomalies.join(', ') || 'no anomaly'}`);
  }
  const drawn = { seed: given.seed, nemeses: possible.nemeses };
  const plan =
    given.rounds === null
      ? planFaults({ ...drawn, durationMs: given.minutes * 60_000 })
      : planRounds(drawn, given.rounds);
  const record = await observe(context, { given, possible, plan }, signal);
  const remains = await remainsOf(run);
  if (remains.length > 0) print(`left behind: ${remains.join(', ')}`);
  controls.onNothingLeft();
  const hasPassed = await checkAndReport(record, { out, given, control });
  return hasPassed && remains.length === 0 ? 0 : 1;
}

interface Asked {
  readonly given: FaultOptions;
  readonly possible: Possible;
  readonly plan: readonly PlannedFault[];
}

/** Starts a cluster, runs the load and the faults, and stops the cluster. */
async function observe(context: RunContext, asked: Asked, signal: AbortSignal): Promise<RunRecord> {
  const { given, possible, plan } = asked;
  const hasReader = given.withBackup || given.withChanges;
  print(`starting ${given.nodes} nodes`);
  const site = await startSite(
    {
      run: context.run,
      nodeCount: given.nodes,
      withSpare: plan.some(({ nemesis }) => nemesis === 'replace'),
      directory: context.cluster,
      basePort: given.basePort,
      tickMs: given.tickMs,
      confirmsOnce: given.confirmsOnce,
      network: possible.network,
      settings: hasReader
        ? { snapshots: { ...usualSnapshots, heldLogMiB: heldForReadersMiB } }
        : {},
      withDisks: possible.nemeses.some(needsDisks),
      withClocks: possible.nemeses.some(({ family }) => family === 'clock'),
      onLine: (line) => log(context.out, line),
    },
    signal,
  );
  try {
    return await strikeAndRecord(site, asked, { out: context.out, signal });
  } finally {
    if (signal.aborted) await site.close(interruptedStopMs);
    else await site[Symbol.asyncDispose]();
  }
}

async function strikeAndRecord(
  site: RunningSite,
  { given, plan }: Asked,
  { out, signal }: { readonly out: string; readonly signal: AbortSignal },
): Promise<RunRecord> {
  const isTimed = given.rounds === null;
  const durationMs = isTimed ? given.minutes * 60_000 : plannedMsOf(plan);
  writeFileSync(join(out, 'plan.json'), `${JSON.stringify(plan, null, 2)}\n`);
  const workloads = workloadsOf(given);
  const { ratePerSecond, seed } = given;
  print(`making tables and clients, on MySQL ${(await site.status('n1'))?.mysql.version}`);
  // Clients also try the machines on which a node may run later.
  const endpoints = endpointsOf([...site.nodes, ...site.spares]);
  const loadSite = { endpoints, login: site.target, schema: faultsDatabase };
  if (workloads.some(({ sessions }) => sessions.some(({ account }) => account !== undefined)))
    await unlessAborted(signal, createAccounts(site.nodes));
  await createTables(loadSite, workloads, { terminal, signal, withinMs: lastResortMs });
  await using load = await startLoad(loadSite, {
    clientProgram: allWorkloadsProgram,
    terminal,
    workloads,
    ratePerSecond,
    seed,
    out,
    signal,
    plannedMs: durationMs,
  });
  const backupOptions = { directory: join(out, 'backup'), port: given.basePort + 50 };
  using backup = given.withBackup ? new BackupTrial(site, { ...backupOptions, isTimed }) : null;
  using changes = given.withChanges ? await ChangesTrial.start(site, out) : null;
  const timedBy = new ServiceMeter(() => load.counts(), minimaFor(ratePerSecond).service);
  const run = {
    site,
    cluster: site,
    plan,
    nemeses,
    load,
    terminal,
    durationMs,
    quietMs,
    requiredFaults: isTimed ? 0 : plan.length,
    eventText,
  };
  const record = await recordRun(isTimed ? { ...run, timedBy } : run, signal);
  const contents = await unlessAborted(signal, checkContents(site.nodes));
  const logs = site.nodes.map(({ id }) => site.logOf(id)).join('');
  const work = [hitsCheck(record.events), loggedWorkCheck(logs)];
  // This must precede the backup check, which destroys the cluster.
  const rebuilt = changes === null ? [] : [await unlessAborted(signal, changes.conclude())];
  const restored = backup === null ? [] : [await unlessAborted(signal, backup.conclude())];
  return {
    ...record,
    others: [...record.others, contents, ...rebuilt, ...restored, ...work],
    schedule: given.nemeses.length === 0 ? null : record.schedule,
  };
}

async function checkAndReport(
  record: RunRecord,
  run: {
    readonly out: string;
    readonly given: FaultOptions;
    readonly control: ControlRun | null;
  },
): Promise<boolean> {
  const { out, given, control } = run;
  const checked = await checkRun(record, toleratedBy(control?.anomalies ?? []));
  const input = {
    ...checked,
    schedule: record.schedule,
    workloadRates: shareRate(given.ratePerSecond, workloadsOf(given)),
    minima: minimaFor(given.ratePerSecond),
  };
  const windows = ratedWindows(input);
  const vacuity = given.rounds === null ? vacuityChecks(input, windows) : completenessChecks(input);
  const faultsOf = { ...checked, checks: [...checked.checks, ...vacuity] };
  print(verdictTable(faultsOf, { colours: terminal.hasColours }));
  const title = `${given.nodes} nodes, ${lengthText(given)}, ${given.workloads.join(' ')}, ${given.ratePerSecond} ops/s, seed ${given.seed}`;
  const { page } = await writeReport(faultsOf, {
    out,
    title,
    about: { options: given, control },
    more: { windows },
  });
  print(page);
  return allChecksHeld(faultsOf.checks);
}

function variantCount({ nemeses: entries }: Pick<FaultOptions, 'nemeses'>): number {
  return entries.flatMap(({ variants }) => variants).length;
}

function lengthText({ minutes, rounds }: FaultOptions): string {
  if (rounds === null) return `${minutes} minutes`;
  return rounds === 1 ? '1 round' : `${rounds} rounds`;
}

function workloadsOf(asked: FaultOptions): readonly ClientWorkload[] {
  return allWorkloads.filter(({ name }) => asked.workloads.includes(name));
}

function eventText(event: FaultEvent): string {
  const mark = event.confirmed ? '' : ' NOT CONFIRMED';
  return `#${event.fault} ${event.nemesis} ${event.variant} ${event.phase}${mark}: ${event.detail}`;
}

function log(out: string, line: string): void {
  const at = new Date().toISOString();
  writeFileSync(join(out, 'site.log'), `${at} ${line}\n`, { flag: 'a' });
}

function print(text: string): void {
  terminal.line(text);
}
