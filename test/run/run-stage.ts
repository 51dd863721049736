import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, setPriority } from 'node:os';
import { join, relative } from 'node:path';
import { text } from 'node:stream/consumers';
import { findingsIn } from './finding.ts';
import type { Stage } from './stages.ts';
import type { StageResult } from './summary.ts';

export interface StageOptions {
  /** Where the reports of vitest are kept. */
  readonly directory: string;
  /** The stage runs at the lowest priority, and its output is printed when it has ended. */
  readonly isBackground: boolean;
}

/** The parts of vitest's JSON report that are used. */
interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly startTime: number;
    readonly endTime: number;
  }[];
}

const lowestPriority = 19;

export async function runStage(stage: Stage, options: StageOptions): Promise<StageResult> {
  const reportPath = join(options.directory, `${stage.name}.json`);
  rmSync(reportPath, { force: true });
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${reportPath}`];
  const command =
    'vitest' in stage.command
      ? ['vitest', 'run', ...reporters, ...stage.command.vitest]
      : stage.command.program;

  const startedMs = performance.now();
  const before = processorTimes();
  const run = options.isBackground ? runInBackground : runInForeground;
  const { isSuccess, output } = await run(stage.name, command);
  const after = processorTimes();

  const report: VitestReport | null = existsSync(reportPath)
    ? JSON.parse(readFileSync(reportPath, 'utf8'))
    : null;
  return {
    name: stage.name,
    isBackground: options.isBackground,
    wallMs: performance.now() - startedMs,
    busyShare: 1 - (after.idleMs - before.idleMs) / Math.max(1, after.totalMs - before.totalMs),
    // A program counts as one test.
    passed: report?.numPassedTests ?? Number(isSuccess),
    // A file that cannot be loaded, or a run that dies, fails without a failed test.
    failed: Math.max(report?.numFailedTests ?? 0, Number(!isSuccess)),
    skipped: report?.numPendingTests ?? 0,
    files: (report?.testResults ?? []).map((file) => ({
      path: relative(process.cwd(), file.name),
      wallMs: file.endTime - file.startTime,
      hasFailed: file.status === 'failed',
    })),
    findings: findingsIn(output),
  };
}

interface Ended {
  readonly isSuccess: boolean;
  /** Empty when it went straight to the terminal. */
  readonly output: string;
}

async function runInForeground(
  name: string,
  [program = '', ...args]: readonly string[],
): Promise<Ended> {
  process.stdout.write(heading(name));
  const [status] = await once(spawn(program, args, { stdio: 'inherit' }), 'close');
  return { isSuccess: status === 0, output: '' };
}

async function runInBackground(
  name: string,
  [program = '', ...args]: readonly string[],
): Promise<Ended> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], detached: true });
  await once(child, 'spawn');
  const { pid = 0 } = child;
  lowerPriority(pid);
  // It has a session of its own, which Ctrl-C does not reach.
  const end = (): boolean => process.kill(-pid, 'SIGTERM');
  process.once('exit', end);
  child.once('exit', () => process.off('exit', end));
  const [output, errors, [status]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);
  process.stdout.write(heading(`${name} (ran in the background)`) + output + errors);
  return { isSuccess: status === 0, output };
}

/**
 * Linux may share the processors among sessions first (sched(7), "The autogroup feature"). Every
 * node and every mysqld has a session of its own, so the whole session must step back.
 */
function lowerPriority(pid: number): void {
  setPriority(pid, lowestPriority);
  try {
    writeFileSync(`/proc/${pid}/autogroup`, String(lowestPriority));
  } catch {
    // Without autogroups the priority of the process is enough.
  }
}

function heading(name: string): string {
  return `\n━━ ${name} ━━\n`;
}

/** Of the whole machine, because killed servers are missing from the times of their parents. */
function processorTimes(): { readonly idleMs: number; readonly totalMs: number } {
  let idleMs = 0;
  let totalMs = 0;
  for (const { times } of cpus()) {
    idleMs += times.idle;
    totalMs += times.user + times.nice + times.sys + times.irq + times.idle;
  }
  return { idleMs, totalMs };
}
