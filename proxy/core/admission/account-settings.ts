import { cutText } from '../../../base/cut-text.ts';

/** A fault that is injected into the sessions of an account until a given time. */
export interface Drill {
  /** When the drill ends: an ISO 8601 time with a time zone. */
  readonly until: string;
  /** Each command outside a transaction is held for this long. */
  readonly delayMs?: number;
  /** The share of commits, from 0 to 1, whose connection is cut in place of the answer. */
  readonly cutAfterCommit?: number;
}

/** The limits from `ALTER USER … ATTRIBUTE '{"binraft": {…}}'`. An absent field sets no limit. */
export interface AccountSettings {
  /** How many sessions may have a statement or a transaction under way on one server. */
  readonly running?: number;
  /** How long a command may wait for the `running` limit, or for its replica to catch up. */
  readonly waitMs?: number;
  readonly statementTimeoutMs?: number;
  /** For how long the circuit breaker stays open. Without this setting there is no breaker. */
  readonly breakerMs?: number;
  /** How old the data of a replica may be when a command begins. */
  readonly staleMs?: number;
  readonly drill?: Drill;
}

export interface ParsedSettings {
  readonly settings: AccountSettings;
  /** Describes each value that is wrong. Such a value counts as absent. */
  readonly faults: readonly string[];
}

export const defaultWaitMs = 1000;
export const staleMsMax = 86_400_000;

interface Range {
  readonly min: number;
  readonly max: number;
  readonly isFraction?: true;
}

const settingRanges: ReadonlyMap<string, Range> = new Map([
  ['running', { min: 0, max: 65_536 }],
  ['waitMs', { min: 0, max: 600_000 }],
  ['statementTimeoutMs', { min: 1, max: 86_400_000 }],
  ['breakerMs', { min: 100, max: 3_600_000 }],
  ['staleMs', { min: 0, max: staleMsMax }],
]);
const drillRanges: ReadonlyMap<string, Range> = new Map<string, Range>([
  ['delayMs', { min: 1, max: 60_000 }],
  ['cutAfterCommit', { min: 0, max: 1, isFraction: true }],
]);
const timeWithZone =
  /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])T(?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d+)?)?(?:Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)$/;
const quotedLengthMax = 40;

/** Reads the value of the key `binraft` in the attributes of an account. */
export function parseAccountSettings(value: unknown): ParsedSettings {
  if (!isObject(value)) {
    return { settings: {}, faults: [`"binraft" must be a JSON object, not ${quoted(value)}`] };
  }
  const faults: string[] = [];
  const { drill: givenDrill, ...given } = value;
  const numbers = numbersOf(given, settingRanges, faults);
  if ('breakerMs' in numbers && !('statementTimeoutMs' in numbers)) {
    faults.push('breakerMs needs statementTimeoutMs, because the breaker counts time-outs');
    delete numbers['breakerMs'];
  }
  const drill = givenDrill === undefined ? null : drillOf(givenDrill, faults);
  return { settings: drill === null ? numbers : { ...numbers, drill }, faults };
}

function drillOf(value: unknown, faults: string[]): Drill | null {
  const { until, ...given } = isObject(value) ? value : {};
  if (typeof until !== 'string' || !timeWithZone.test(until)) {
    faults.push('drill needs an end time with a time zone, such as "until": "2027-01-31T15:00Z"');
    return null;
  }
  return { ...numbersOf(given, drillRanges, faults), until };
}

function numbersOf(
  given: Readonly<Record<string, unknown>>,
  ranges: ReadonlyMap<string, Range>,
  faults: string[],
): Record<string, number> {
  const numbers: Record<string, number> = {};
  for (const [name, value] of Object.entries(given)) {
    const range = ranges.get(name);
    if (range === undefined) faults.push(`${quoted(name)} is not a known setting`);
    else if (isWithin(value, range)) numbers[name] = value;
    else {
      const what = range.isFraction ? 'a number' : 'a whole number';
      faults.push(
        `${name} must be ${what} from ${range.min} to ${range.max}, not ${quoted(value)}`,
      );
    }
  }
  return numbers;
}

function isWithin(value: unknown, { min, max, isFraction }: Range): value is number {
  if (typeof value !== 'number' || value < min || value > max) return false;
  return isFraction === true || Number.isInteger(value);
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function quoted(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length <= quotedLengthMax ? text : `${cutText(text, quotedLengthMax)}…`;
}
