import type { StateChange } from '../wire/state-report.ts';
import type { Dialogue, Setting, SystemVariables } from './system-variables.ts';

// The variables whose values do not show whether a session has set them. The server reports that,
// also for stored programs and dynamic SQL, unless the session changes what the server tracks.

const trackedList = 'session_track_system_variables';
const seeds = ['rand_seed1', 'rand_seed2'];
const strictMode = 'innodb_strict_mode';

/** RAND() returns its first seed divided by this number, and computes modulo it. */
const modulus = 0x3fff_ffff;

export interface VariableFacts {
  readonly reported: readonly string[];
  /** The session's values, and those that a new session would have got before the switchover. */
  readonly values: ReadonlyMap<string, string>;
  readonly defaults: ReadonlyMap<string, string>;
}

export function isWatched(change: StateChange): boolean {
  return change.kind === 'variable' && [trackedList, strictMode, ...seeds].includes(change.name);
}

/**
 * Returns the statement that continues the session's random numbers, if it may have seeded them;
 * null if none does. MySQL shows no seeds, but two numbers determine them. Each number takes the
 * steps `one = 3 * one + two` and `two = one + two + 33`.
 */
export function* readSeeds(session: VariableFacts): Dialogue<readonly string[] | null> {
  if (!mayHaveMissed(session) && !seeds.some((name) => session.reported.includes(name))) return [];
  const number = `CAST(RAND() * ${modulus} AS UNSIGNED)`;
  const [[first, second] = []] = yield `SELECT ${number}, ${number}`;
  const two = residue(Number(second) - 4 * Number(first) - 33);
  const one = residue(Number(first) - two) / 3;
  // Seeds near 2^64 overflow in the first step.
  return Number.isInteger(one) ? [`SET rand_seed1 = ${one}, rand_seed2 = ${two}`] : null;
}

/**
 * Adds `innodb_strict_mode`; null if its value is in doubt. A session that was reset takes it from
 * the server only when it next needs it, and the server's own value changes with its role.
 */
export function* withStrictMode(
  variables: SystemVariables,
  session: VariableFacts,
): Dialogue<SystemVariables | null> {
  const value = session.values.get(strictMode) ?? '';
  const setting: Setting = [strictMode, value];
  if (session.reported.includes(strictMode))
    return { ...variables, changed: [...variables.changed, setting] };
  if (!mayHaveMissed(session)) return variables;
  if (value !== session.defaults.get(strictMode)) {
    const [[ofServer] = []] = yield `SELECT IF(@@GLOBAL.${strictMode}, 'ON', 'OFF')`;
    if (value === ofServer) return null;
  }
  return { ...variables, defaults: [...variables.defaults, setting] };
}

function mayHaveMissed({ reported, values, defaults }: VariableFacts): boolean {
  return reported.includes(trackedList) || values.get(trackedList) !== defaults.get(trackedList);
}

function residue(value: number): number {
  return ((value % modulus) + modulus) % modulus;
}
