import { glob, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf } from '../../../base/errors.ts';
import { ProgressDeadline } from '../../../base/progress-deadline.ts';
import { pathExists } from '../machine.ts';
import { meterOf } from './activity-meter.ts';
import { runProgram } from './run-program.ts';

const goneTimeoutMs = scaledDeadline(30_000);
const pollMs = 20;

/** The command-line argument that identifies this node's mysqld among all processes. */
export function dataDirectoryArgument(dataDirectory: string): string {
  return `--datadir=${dataDirectory}`;
}

/**
 * Kills every process that was started on one of these data directories, and waits until it is
 * gone. It uses SIGKILL, because a graceful shutdown would commit unacked transactions (H2). It
 * matches command lines, because the id in a pid file may have been reused.
 */
export async function killLeftBehind(
  dataDirectories: readonly string[],
  clock: Clock,
): Promise<readonly number[]> {
  const wanted = dataDirectories.map(dataDirectoryArgument);
  const killed: number[] = [];
  for (const process of await listProcesses()) {
    if (!wanted.some((argument) => process.argumentsText.includes(`\0${argument}\0`))) continue;
    if (await killAndAwait(process.pid, clock)) killed.push(process.pid);
  }
  return killed;
}

interface RunningProcess {
  readonly pid: number;
  /** All arguments, a zero byte before and after each. */
  readonly argumentsText: string;
}

async function listProcesses(): Promise<readonly RunningProcess[]> {
  if (!(await pathExists('/proc/self/cmdline'))) return await listProcessesByPs();
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  return await Promise.all(
    pids.map(async (pid) => {
      // A zombie, or a process that has just exited, has no arguments.
      const text = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
      return { pid: Number(pid), argumentsText: `\0${text}` };
    }),
  );
}

async function listProcessesByPs(): Promise<readonly RunningProcess[]> {
  const result = await runProgram(['ps', '-axww', '-o', 'pid=,args='], {
    timeoutMs: goneTimeoutMs,
  });
  return result.stdout.split('\n').flatMap((line) => {
    const [, pid, text] = /^\s*(\d+)\s+(.*)$/.exec(line) ?? [];
    if (pid === undefined || text === undefined) return [];
    return [{ pid: Number(pid), argumentsText: `\0${text.replaceAll(' ', '\0')}\0` }];
  });
}

/** False when the process ended before it could be killed. */
async function killAndAwait(pid: number, clock: Clock): Promise<boolean> {
  if (!sendSignal(pid, 'SIGKILL')) return false;
  // The time that the kernel needs grows with the size of the buffer pool.
  const meter = meterOf(pid, clock);
  const deadline = new ProgressDeadline(goneTimeoutMs, clock);
  while (!deadline.hasPassed && !(await isGone(pid))) {
    await clock.delay(pollMs);
    deadline.observe(meter.progress);
  }
  return true;
}

/** A zombie counts as gone, because it has released its files and locks. */
async function isGone(pid: number): Promise<boolean> {
  if (!sendSignal(pid, 0)) return true;
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '');
  return /\) [ZX] /.test(stat);
}

function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch (error) {
    if (codeOf(error) === 'ESRCH') return false;
    throw error;
  }
}

/**
 * Removes the test file that a starting applier creates and deletes. If mysqld is killed in
 * between, every later applier fails with "File exists".
 */
export async function removeApplierFiles(temporaryDirectory: string): Promise<void> {
  for await (const name of glob('SQL_LOAD-*', { cwd: temporaryDirectory }))
    await rm(join(temporaryDirectory, name), { force: true });
}
