import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { cpus } from 'node:os';
import { join, relative } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { mysqldOfSeries } from './other-mysql.ts';
import type { PassedParts } from './passed-parts.ts';
import type { Stage } from './stage.ts';
import type { StageOutcome, StageResult } from './summary.ts';

export interface StageOptions {
  /** Where the reports of vitest are kept. */
  readonly directory: string;
  readonly passed: PassedParts;
  /** Whether the output of a stage goes to the terminal, as it does by default. */
  readonly stdio?: 'inherit' | 'ignore';
}

/** The parts of vitest's JSON report that are used. */
interface VitestReport {
  readonly numPassedTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[];
  }[];
}

const nothingRan: StageOutcome = { passed: 0, failed: [], skipped: [], files: [] };

export async function runStage(stage: Stage, options: StageOptions): Promise<StageResult> {
  process.stdout.write(`\n━━ ${stage.name} ━━\n`);
  const startedMs = performance.now();
  const before = processorTimes();
  const outcome = await runCommandOf(stage, options);
  const after = processorTimes();
  return {
    ...outcome,
    name: stage.name,
    wallMs: performance.now() - startedMs,
    busyShare: 1 - (after.idleMs - before.idleMs) / Math.max(1, after.totalMs - before.totalMs),
  };
}

async function runCommandOf(
  { name, command, mysqlSeries, environment, hasFileParts }: Stage,
  { directory, passed, stdio = 'inherit' }: StageOptions,
): Promise<StageOutcome> {
  const env = { ...process.env, ...environment };
  try {
    if (mysqlSeries !== undefined) env['BINRAFT_MYSQLD'] = mysqldOfSeries(mysqlSeries);
  } catch (thrown) {
    return { ...nothingRan, skipped: [`${name}: ${messageOf(thrown)}`] };
  }
  const reportPath = join(directory, `${name}.json`);
  const timesPath = join(directory, `${name}-times.json`);
  env['BINRAFT_TEST_TIMES'] = timesPath;
  env['BINRAFT_TEST_PASSED'] = passed.directory;
  for (const path of [reportPath, timesPath]) rmSync(path, { force: true });
  const reporters = [
    '--reporter=default',
    `--reporter=${join(import.meta.dirname, 'file-times.ts')}`,
    ...(hasFileParts ? [`--reporter=${join(import.meta.dirname, 'passed-files.ts')}`] : []),
    '--reporter=json',
    `--outputFile.json=${reportPath}`,
  ];
  const [program = '', ...args] =
    'vitest' in command ? ['vitest', 'run', ...reporters, ...command.vitest] : command.program;

  const [status] = await once(spawn(program, args, { stdio, env }), 'close');

  // A program counts as one test.
  const outcome = existsSync(reportPath)
    ? {
        ...outcomeOf(JSON.parse(readFileSync(reportPath, 'utf8'))),
        files: JSON.parse(readFileSync(timesPath, 'utf8')),
      }
    : { ...nothingRan, passed: Number(status === 0) };
  return status === 0 || outcome.failed.length > 0 ? outcome : { ...outcome, failed: [name] };
}

function outcomeOf({ numPassedTests, testResults }: VitestReport): Omit<StageOutcome, 'files'> {
  const files = testResults.map(({ name, status, assertionResults }) => {
    const path = relative(process.cwd(), name);
    const failed: string[] = [];
    const skipped: string[] = [];
    for (const test of assertionResults.filter((each) => each.status !== 'passed'))
      (test.status === 'failed' ? failed : skipped).push(`${path}: ${test.fullName}`);
    // A file that cannot be loaded, or whose cluster does not start, has no failed test.
    if (status === 'failed' && failed.length === 0) failed.push(path);
    // The tests after a failure are skipped because of it, and are not listed.
    return { failed, skipped: failed.length > 0 ? [] : skipped };
  });
  return {
    passed: numPassedTests,
    failed: files.flatMap((file) => file.failed),
    skipped: files.flatMap((file) => file.skipped),
  };
}

/** Measures the whole machine, because killed servers are missing from their parents' times. */
function processorTimes(): { readonly idleMs: number; readonly totalMs: number } {
  let idleMs = 0;
  let totalMs = 0;
  for (const { times } of cpus()) {
    idleMs += times.idle;
    totalMs += times.user + times.nice + times.sys + times.irq + times.idle;
  }
  return { idleMs, totalMs };
}
