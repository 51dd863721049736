import { readdirSync, readFileSync } from 'node:fs';

/** Identifies a process, even after another process has reused its id. */
export interface ProcessLife {
  readonly pid: number;
  /** See proc(5), `starttime`; empty when it was gone already. */
  readonly startedAt: string;
}

const stateField = 0;
const startTimeField = 19;

export function lifeOf(pid: number): ProcessLife {
  return { pid, startedAt: statOf(`/proc/${pid}/stat`)?.[startTimeField] ?? '' };
}

/**
 * Processes whose arguments contain a text; zombies have none, and neither has a process that is
 * dying.
 */
export function processesNaming(text: string): number[] {
  return readdirProc().filter((pid) => commandLine(pid).includes(text));
}

export function readdirProc(): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
}

function commandLine(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

/** Sends a signal to a process that may have exited. */
export function kill(pid: number, signal: NodeJS.Signals): void {
  // An id of zero or below addresses a process group, which may include this process.
  if (!Number.isInteger(pid) || pid <= 1)
    throw new Error(`${pid} is not the id of a child process`);
  try {
    process.kill(pid, signal);
  } catch {
    // The process has already exited.
  }
}

/** Whether the process is paused or has exited. */
export function isPausedOrDead(pid: number): boolean {
  return threadStates(pid).every((state) => 'TtZX'.includes(state));
}

/** Whether the process exists and all its threads are stopped. */
export function isPaused(pid: number): boolean {
  const states = threadStates(pid);
  return states.length > 0 && states.every((state) => 'Tt'.includes(state));
}

/**
 * Whether the process has exited and released its files, locks and ports. Its command line
 * disappears well before that.
 */
export function isDead({ pid, startedAt }: ProcessLife): boolean {
  return (
    lifeOf(pid).startedAt !== startedAt || threadStates(pid).every((state) => 'ZX'.includes(state))
  );
}

/** One letter per thread; none when the process is gone. */
function threadStates(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap(
      (thread) => statOf(`/proc/${pid}/task/${thread}/stat`)?.[stateField] ?? [],
    );
  } catch {
    return [];
  }
}

/** The fields of a stat file of proc(5) after the name, which may contain blanks. */
export function statOf(path: string): readonly string[] | null {
  try {
    const text = readFileSync(path, 'utf8');
    return text.slice(text.lastIndexOf(')') + 2).split(' ');
  } catch {
    return null;
  }
}
