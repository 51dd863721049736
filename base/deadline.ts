import { FatalError } from './fatal.ts';

// A machine that is short of processor time misses deadlines although nothing has failed. Raising
// one deadline alone breaks its order with the others, so one factor stretches them all. It is an
// environment variable because threads, child processes and commands must all have the same.

export const deadlineScaleVariable = 'BINRAFT_DEADLINE_SCALE';

// biome-ignore lint/style/noProcessEnv: deadlines are constants, set before any configuration is read.
const given = process.env[deadlineScaleVariable] || '1';
const scale = isDeadlineScale(given) ? Number(given) : 1;

export function isDeadlineScale(text: string): boolean {
  return /^(?:[1-9]|10)$/.test(text);
}

/** Scales a time after which something counts as failed. Poll intervals are not scaled. */
export function scaledDeadline(ms: number): number {
  return ms * scale;
}

/** Throws FatalError CONFIG_INVALID if the variable has a value that cannot be used. */
export function checkDeadlineScale(): void {
  if (isDeadlineScale(given)) return;
  throw new FatalError(
    'CONFIG_INVALID',
    `${deadlineScaleVariable} is ${JSON.stringify(given)}; unset it, or give a whole number from 1 to 10`,
  );
}
