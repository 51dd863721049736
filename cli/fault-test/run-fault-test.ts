import { accessSync, constants, mkdtempSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { addressText } from '../../base/host.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import type { ScratchOptions } from '../scratch/start-scratch.ts';
import type { Terminal } from '../text/terminal.ts';
import { timeText } from '../text/time-text.ts';
import type { RunRecord } from './checks/check-run.ts';
import { checkRun } from './checks/check-run.ts';
import { completenessChecks } from './checks/completeness.ts';
import { overloadText } from './checks/overload.ts';
import { verdictOf } from './checks/verdict.ts';
import { shareRate } from './load/rate.ts';
import type { FaultTestResult } from './report/result-text.ts';
import { writeReport } from './report/write-report.ts';
import { runOnScratchCluster } from './scratch-run.ts';
import type { UserCluster } from './user-cluster-run.ts';
import { runOnUserCluster } from './user-cluster-run.ts';
import { linearizablePrefix, prefix } from './workloads/prefix.ts';
import { standardClientProgram, standardWorkloads } from './workloads/standard.ts';

export interface FaultTestOptions {
  readonly cluster: ScratchOptions | UserCluster;
  readonly seconds: number;
  readonly ratePerSecond: number;
  readonly seed: number;
  /** An empty or new directory for the report. Null: a new one in the temporary directory. */
  readonly out: string | null;
  readonly readOnlyAsLinearizable: boolean;
}

/** `binraft fault-test`. It prints its progress, and returns null if it was interrupted. */
export async function runFaultTest(
  options: FaultTestOptions,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<FaultTestResult | null> {
  const { cluster, ratePerSecond, seed } = options;
  const out = makeReportDirectory(options.out);
  const title = titleOf(options);
  terminal.line(title);
  if (options.readOnlyAsLinearizable) terminal.line(expectedFailure);
  const workloads = standardWorkloads.map((workload) =>
    workload === prefix && options.readOnlyAsLinearizable ? linearizablePrefix : workload,
  );
  const load = {
    workloads,
    clientProgram: standardClientProgram,
    plannedMs: options.seconds * 1000,
    ratePerSecond,
    seed,
    out,
    terminal,
    signal,
  };
  let record: RunRecord;
  try {
    record = await ('addresses' in cluster
      ? runOnUserCluster(cluster, load)
      : runOnScratchCluster(cluster, load));
  } catch (thrown) {
    rmSync(join(out, 'clients'), { recursive: true, force: true });
    if (readdirSync(out).length > 0) terminal.line(`The files of this run are in ${out}`);
    else if (options.out === null) rmdirSync(out);
    if (thrown instanceof Error && thrown.name === 'AbortError') return null;
    throw thrown;
  }
  // The merged history has everything that the clients logged.
  rmSync(join(out, 'clients'), { recursive: true });
  reportLeftOut(record, terminal);
  terminal.line('… checking every answer');
  const checked = await checkRun(record);
  const workloadRates = shareRate(ratePerSecond, workloads);
  // A slow machine may have had time for only the required faults.
  const completeness = completenessChecks(
    { ...checked, schedule: record.schedule, workloadRates },
    0,
  );
  const run = { ...checked, checks: [...checked.checks, ...completeness] };
  const startedAt = new Date(performance.timeOrigin + record.load.originMs).toISOString();
  const note = options.readOnlyAsLinearizable ? ` ${expectedFailure}` : '';
  const { overloadedNodes = [] } = record;
  const overload = overloadedNodes.length > 0 ? ` ${overloadText(overloadedNodes)}` : '';
  const { page } = await writeReport(run, {
    out,
    title: `${title} Started at ${timeText(startedAt)}.${note}${overload}`,
    about: { seed, ratePerSecond, startedAt },
  });
  const seen =
    record.schedule === null
      ? { faults: null, failovers: null }
      : { faults: run.faults.length, failovers: run.failovers.length };
  return {
    ...verdictOf(run),
    ...seen,
    copying: record.copying ?? null,
    overloadedNodes,
    startedAt,
    seconds: Math.round(run.stoppedMs / 1000),
    seed,
    report: page,
  };
}

function reportLeftOut({ schedule }: RunRecord, terminal: Terminal): void {
  if (schedule === null || schedule.leftOut === 0) return;
  terminal.line(`The time was too short for ${schedule.leftOut} of ${schedule.planned} faults.`);
}

const expectedFailure =
  'This run should fail: it demands fresh reads from the read-only port, which may be stale.';

function titleOf({ cluster, ratePerSecond, seed }: FaultTestOptions): string {
  const subject =
    'addresses' in cluster
      ? cluster.addresses.map(({ host, port }) => addressText(host, port)).join(', ')
      : `${cluster.nodeCount} scratch nodes`;
  return `Fault test of ${subject}, at ${ratePerSecond} operations per second, with seed ${seed}.`;
}

function makeReportDirectory(given: string | null): string {
  try {
    if (given === null) return mkdtempSync(join(tmpdir(), 'binraft-fault-test-'));
    makeDirectory(given);
    accessSync(given, constants.W_OK);
    if (readdirSync(given).length === 0) return given;
  } catch (cause) {
    const message = `cannot write the report to ${given ?? tmpdir()}: ${messageOf(cause)}; give another directory with --out`;
    throw new FatalError('DATA_NOT_WRITABLE', message, { cause });
  }
  throw new FatalError(
    'CONFIG_INVALID',
    `${given} is not empty; give --out a new or empty directory`,
  );
}
