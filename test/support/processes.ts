import {
  isDead,
  isPausedOrDead,
  kill,
  lifeOf,
  readdirProc,
  statOf,
} from '../../cli/scratch/processes.ts';
import { eventually } from './eventually.ts';

export {
  isDead,
  isPaused,
  isPausedOrDead,
  kill,
  lifeOf,
  type ProcessLife,
  processesNaming,
} from '../../cli/scratch/processes.ts';

export function childrenByParent(): ReadonlyMap<number, readonly number[]> {
  return Map.groupBy(readdirProc(), (pid) => Number(statOf(`/proc/${pid}/stat`)?.[parentField]));
}

export function descendantsOf(ancestor: number): number[] {
  const children = childrenByParent();
  const below = (pid: number): number[] =>
    (children.get(pid) ?? []).flatMap((child) => [child, ...below(child)]);
  return below(ancestor);
}

/** Sends SIGSTOP, and waits until all threads have stopped. */
export async function pause(pid: number): Promise<void> {
  kill(pid, 'SIGSTOP');
  await eventually(async () => (isPausedOrDead(pid) ? true : null), `${pid} stands still`);
}

/** The process continues afterwards, even if the work fails. */
export async function whilePaused(pid: number, work: () => Promise<void>): Promise<void> {
  await pause(pid);
  try {
    await work();
  } finally {
    kill(pid, 'SIGCONT');
  }
}

/** Sends SIGKILL, and waits until it has taken effect. */
export async function killAndAwait(pid: number): Promise<void> {
  const life = lifeOf(pid);
  kill(pid, 'SIGKILL');
  await eventually(async () => (isDead(life) ? true : null), `${pid} is dead`);
}

/** The user and kernel CPU time of a process; null if it has exited. */
export function processorSecondsOf(pid: number): number | null {
  const fields = statOf(`/proc/${pid}/stat`);
  if (fields === null) return null;
  return (Number(fields[userTicksField]) + Number(fields[kernelTicksField])) / ticksPerSecond;
}

const parentField = 1;
const userTicksField = 11;
const kernelTicksField = 12;
/** `USER_HZ`, the time unit of proc(5) on every Linux architecture that Node.js supports. */
const ticksPerSecond = 100;
