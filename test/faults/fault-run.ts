import { mkdirSync, mkdtempSync, realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { withColours } from '../../base/paint.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';
import { type ConductOptions, conduct } from '../../fault-test/run-plan.ts';
import { BackupTrial } from './judge/backup-trial.ts';
import { ChangesTrial } from './judge/changes-trial.ts';
import { type Check, isSound } from '../../fault-test/checks/check.ts';
import type { ControlRun } from './judge/control-run.ts';
import { judgeRun, type RunRecord } from '../../fault-test/checks/check-run.ts';
import { minimaFor } from './judge/minima.ts';
import { LeaderWatch } from '../../fault-test/leader-watch.ts';
import { startLoad } from '../../fault-test/load/start-load.ts';
import { type WorkloadName, workloadNames } from '../../fault-test/load/load.ts';
import type { Family } from './nemesis/catalogue.ts';
import { commandLine, type FaultOptions } from './options.ts';
import { type PlannedFault, planFaults, plannedMsOf, planRounds } from '../../fault-test/plan.ts';
import { ProgressLine } from '../../fault-test/progress-log.ts';
import { verdictTable } from './judge/verdict-table.ts';
import { writeReport } from '../../fault-test/report/write-report.ts';
import { concludeLoad, controlFor } from '../../fault-test/record-run.ts';
import { ServiceMeter } from './service-meter.ts';
import { startGuard } from './site/guard.ts';
import { forgetRun, noteRun, remainsOf, removeDeadRuns, removeRun } from './site/leftovers.ts';
import { type Possible, possibleHere } from './site/possible-here.ts';
import { ownIdentity, type RunIdentity } from './site/run-identity.ts';
import { type RunningSite, startSite } from './site/start-site.ts';
import type { FaultEvent } from './site.ts';
import { WriteMeter } from '../../fault-test/write-meter.ts';

// One run from its beginning to its verdict. What it makes outside its folder is gone when it ends,
// however that is.

export interface RunControls {
  /** Aborts when a person wants no more of it. */
  readonly signal: AbortSignal;
  /** From now on there is nothing to be removed: what follows is computation, and files. */
  onNothingLeft(): void;
}

interface RunPlace {
  readonly run: RunIdentity;
  readonly out: string;
  readonly cluster: string;
}

/** How long the load runs at least when the last fault is over. */
const quietMs = 15_000;
/** Whoever interrupts does not wait for leadership to be handed over. */
const hurryMs = 500;

/** Answers the exit status. Rejects when there is no verdict. */
export async function runFaults(given: FaultOptions, controls: RunControls): Promise<number> {
  const run = ownIdentity();
  const made = given.out === null ? mkdtempSync(join(tmpdir(), 'faults-')) : resolve(given.out);
  mkdirSync(made, { recursive: true });
  // As the kernel names it in its list of mounts.
  const out = realpathSync(made);
  const place: RunPlace = { run, out, cluster: join(out, 'cluster') };
  const folders = [place.cluster, ...['control', 'probe', 'backup'].map((name) => join(out, name))];
  noteRun(run, { folders, temporary: given.out === null ? out : null });
  const dismissGuard = startGuard(run);
  try {
    return await runIn(place, given, controls);
  } finally {
    // An interrupted run may have tools under way, so its guard looks again when it is gone.
    if (controls.signal.aborted) await removeRun(run);
    else {
      await forgetRun(run, { hasVerdict: true });
      dismissGuard();
    }
  }
}

async function runIn(place: RunPlace, given: FaultOptions, controls: RunControls): Promise<number> {
  const { run, out } = place;
  for (const name of await removeDeadRuns()) print(`removed what ${name} left behind`);
  const possible = await possibleHere(given, { run, probeFolder: join(out, 'probe') });
  for (const why of possible.missing) print(why);
  const isShortened = possible.nemeses.length < given.nemeses.length;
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
  const control = await controlFor(workloadsOf(given), { out, seed: given.seed, signal });
  if (control !== null) {
    print(`one plain server shows ${control.anomalies.join(', ') || 'no anomaly'}`);
  }
  const drawn = { seed: given.seed, nemeses: possible.nemeses };
  const plan =
    given.rounds === null
      ? planFaults({ ...drawn, durationMs: given.minutes * 60_000 })
      : planRounds(drawn, given.rounds);
  const record = await observe(place, { given, possible, plan, control }, signal);
  const remains = await remainsOf(run);
  if (remains.length > 0) print(`left behind: ${remains.join(', ')}`);
  controls.onNothingLeft();
  const isSoundRun = await judge(record, { out, given, control });
  return isSoundRun && remains.length === 0 ? 0 : 1;
}

interface Asked {
  readonly given: FaultOptions;
  readonly possible: Possible;
  readonly plan: readonly PlannedFault[];
  readonly control: ControlRun | null;
}

/** Faults and load on a cluster that is gone when this settles. */
async function observe(place: RunPlace, asked: Asked, signal: AbortSignal): Promise<RunRecord> {
  const { given, possible, plan } = asked;
  const has = (family: Family): boolean =>
    possible.nemeses.some((entry) => entry.family === family);
  print(`starting ${given.nodes} nodes`);
  const site = await startSite(
    {
      run: place.run,
      nodeCount: given.nodes,
      withSpare: plan.some(({ nemesis }) => nemesis === 'replace'),
      directory: place.cluster,
      basePort: given.basePort,
      tickMs: given.tickMs,
      confirmsOnce: given.confirmsOnce,
      network: possible.network,
      withDisks: has('disk'),
      withClocks: has('clock'),
      onLine: (line) => log(place.out, line),
    },
    signal,
  );
  try {
    return await strikeAndRecord(site, asked, { out: place.out, signal });
  } finally {
    if (signal.aborted) await site.close(hurryMs);
    else await site[Symbol.asyncDispose]();
  }
}

async function strikeAndRecord(
  site: RunningSite,
  { given, plan, control }: Asked,
  { out, signal }: { readonly out: string; readonly signal: AbortSignal },
): Promise<RunRecord> {
  const isTimed = given.rounds === null;
  const durationMs = isTimed ? given.minutes * 60_000 : plannedMsOf(plan);
  writeFileSync(join(out, 'plan.json'), `${JSON.stringify(plan, null, 2)}\n`);
  const workloads = workloadsOf(given);
  const { ratePerSecond, seed } = given;
  print('making tables and clients');
  await using load = await startLoad(site, {
    workloads,
    ratePerSecond,
    seed,
    out,
    signal,
    plannedMs: durationMs,
  });
  const backupPlace = { folder: join(out, 'backup'), port: given.basePort + 50 };
  using backup = given.withBackup ? new BackupTrial(site, { ...backupPlace, isTimed }) : null;
  using changes = given.withChanges ? await ChangesTrial.start(site, out) : null;
  await using watch = new LeaderWatch(site);
  const events: FaultEvent[] = [];
  const originMs = performance.now();
  using progress = new ProgressLine({
    endMs: originMs + durationMs,
    counts: () => load.counts(),
    events,
    watch,
  });
  const onEvent = (event: FaultEvent): void => {
    events.push(event);
    progress.line(eventLine(event, originMs));
  };
  const course = { site, plan, originMs, onEvent };
  const conducted = isTimed
    ? conductTimed(
        { ...course, durationMs },
        new ServiceMeter(() => load.counts(), minimaFor(ratePerSecond).service),
        signal,
      )
    : conductToEnd(course, new WriteMeter(() => load.counts()), signal);
  const { leftOut, checks } = await unlessAborted(signal, conducted);
  // Nodes that took long to come back leave no time after the last fault, and what was not seen
  // then proves nothing.
  const endMs = Math.max(isTimed ? originMs + durationMs : 0, performance.now() + quietMs);
  await delay(Math.max(0, endMs - performance.now()), undefined, { signal });
  progress[Symbol.dispose]();
  const concluded = await unlessAborted(signal, concludeLoad({ site, load, events, isTimed }));
  const leaders = [...watch.sightings];
  // Before the backup's trial, which destroys the cluster.
  const rebuilt = changes === null ? [] : [await unlessAborted(signal, changes.conclude())];
  const restored = backup === null ? [] : [await unlessAborted(signal, backup.conclude())];
  return {
    ...concluded,
    others: [...concluded.others, ...rebuilt, ...restored, ...checks],
    isTimed,
    events,
    control,
    ratePerSecond,
    workloads,
    leaders,
    schedule: given.nemeses.length === 0 ? null : { planned: plan.length, leftOut },
  };
}

interface Conducted {
  readonly leftOut: number;
  readonly checks: readonly Check[];
}

async function conductTimed(
  course: Omit<ConductOptions, 'served'>,
  meter: ServiceMeter,
  signal: AbortSignal,
): Promise<Conducted> {
  const leftOut = await conduct({ ...course, served: (until) => meter.served(until) }, signal);
  if (course.plan.length > 0) await meter.served(signal);
  return { leftOut, checks: [] };
}

async function conductToEnd(
  course: Omit<ConductOptions, 'served' | 'durationMs'>,
  meter: WriteMeter,
  signal: AbortSignal,
): Promise<Conducted> {
  await meter.served(signal);
  const leftOut = await conduct(
    { ...course, durationMs: Infinity, served: (until) => meter.served(until) },
    AbortSignal.any([signal, meter.standstill]),
  );
  await meter.served(signal);
  return { leftOut, checks: [meter.check()] };
}

async function judge(
  record: RunRecord,
  run: {
    readonly out: string;
    readonly given: FaultOptions;
    readonly control: ControlRun | null;
  },
): Promise<boolean> {
  const { out, given, control } = run;
  const judged = await judgeRun(record);
  print(withColours(verdictTable(judged, { colours: process.stdout.isTTY === true })));
  const title = `${given.nodes} nodes, ${lengthText(given)}, ${given.workloads.join(' ')}, ${given.ratePerSecond} ops/s, seed ${given.seed}`;
  const { page } = await writeReport(judged, { out, title, about: { options: given, control } });
  print(page);
  return isSound(judged.checks);
}

function lengthText({ minutes, rounds }: FaultOptions): string {
  if (rounds === null) return `${minutes} minutes`;
  return rounds === 1 ? '1 round' : `${rounds} rounds`;
}

function workloadsOf(asked: FaultOptions): readonly WorkloadName[] {
  return workloadNames.filter((name) => asked.workloads.includes(name));
}

function eventLine(event: FaultEvent, originMs: number): string {
  const at = ((event.atMs - originMs) / 1000).toFixed(1).padStart(7);
  const mark = event.confirmed ? '' : ' NOT CONFIRMED';
  return `${at} s  #${event.fault} ${event.nemesis} ${event.variant} ${event.phase}${mark}: ${event.detail}`;
}

function log(out: string, line: string): void {
  const at = new Date().toISOString();
  writeFileSync(join(out, 'site.log'), `${at} ${line}\n`, { flag: 'a' });
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
