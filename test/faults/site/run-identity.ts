import { lifeOf } from '../../support/processes.ts';

/**
 * Names a run and everything that it creates outside its directory, so that a later run can check
 * whether it is still alive.
 */
export interface RunIdentity {
  /** `binraft-<process id>-<start of the process>`. */
  readonly name: string;
  readonly pid: number;
  readonly startedAt: string;
}

const pattern = /^binraft-(\d+)-(\d+)(?:-|$)/;

export function ownIdentity(): RunIdentity {
  const { pid, startedAt } = lifeOf(process.pid);
  return { name: `binraft-${pid}-${startedAt}`, pid, startedAt };
}

/** Finds the run that owns a resource by its name. Returns null for the name of a foreign one. */
export function identityIn(name: string): RunIdentity | null {
  const [, pid, startedAt] = pattern.exec(name) ?? [];
  if (pid === undefined || startedAt === undefined) return null;
  return { name: `binraft-${pid}-${startedAt}`, pid: Number(pid), startedAt };
}

/** Compares the start time too, because the process id may have been reused. */
export function isAlive({ pid, startedAt }: RunIdentity): boolean {
  return lifeOf(pid).startedAt === startedAt;
}
