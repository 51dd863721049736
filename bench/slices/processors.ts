import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { BenchError } from '../errors.ts';

/**
 * The measured host has half of the processors to itself. Its followers, the load generator and the
 * systems that wait for their slice share the others. A single processor serves both.
 */
export type Side = 'measured' | 'others';

export function processorsOf(side: Side): string {
  const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(readProc('self/status'))?.[1] ?? '0';
  const all = list.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, offset) => first + offset);
  });
  const half = Math.floor(all.length / 2);
  return (side === 'measured' ? all.slice(0, Math.max(1, half)) : all.slice(half)).join();
}

export function pin(pids: readonly number[], side: Side): void {
  const args = ['--all-tasks', '--pid', '--cpu-list', processorsOf(side)];
  for (const pid of pids) {
    // `taskset` fails if a thread ends meanwhile.
    const isPinned = [1, 2, 3].some(
      () => spawnSync('taskset', [...args, String(pid)]).status === 0,
    );
    if (!isPinned && threadsOf(pid).length > 0)
      throw new BenchError('BENCH_LOAD_FAILED', `taskset of util-linux cannot move process ${pid}`);
  }
}

/**
 * Starts to count the processor time of these processes. The result gives the microseconds of some
 * of them since then. `/proc/<pid>/stat` counts in steps of 10 ms, which is too coarse for a slice.
 */
export function countProcessorTime(pids: readonly number[]): (some: readonly number[]) => number {
  const before = new Map(pids.flatMap(threadTimes));
  return (some) =>
    some
      .flatMap(threadTimes)
      .reduce((sum, [thread, time]) => sum + Math.max(0, time - (before.get(thread) ?? 0)), 0);
}

/** The same for the main threads of these processes, whose ids are those of the processes. */
export function countMainThreadTime(pids: readonly number[]): () => number {
  const read = (): number => pids.reduce((sum, pid) => sum + threadTime(pid, String(pid)), 0);
  const before = read();
  return () => read() - before;
}

/** The result gives the share of all processor time that a hypervisor has taken since this call. */
export function countStolenTime(): () => number {
  const read = (): readonly [stolen: number, all: number] => {
    const ticks = readProc('stat').split(/\s+/).slice(1, 9).map(Number);
    return [ticks[7] ?? 0, ticks.reduce((sum, each) => sum + each, 0)];
  };
  const before = read();
  return () => {
    const now = read();
    return (now[0] - before[0]) / Math.max(1, now[1] - before[1]);
  };
}

function threadTimes(pid: number): readonly (readonly [thread: string, microseconds: number])[] {
  return threadsOf(pid).map((thread) => [thread, threadTime(pid, thread)]);
}

function threadTime(pid: number, thread: string): number {
  return Number(readProc(`${pid}/task/${thread}/schedstat`).split(' ')[0]) / 1000;
}

function threadsOf(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

/** Empty if the thread has ended. */
function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    return '';
  }
}
