import { codeOf } from '../../../base/errors.ts';
import { gtidTracking } from '../guard/gtid-tracking.ts';
import { restrictedSetting } from '../guard/session-settings.ts';

// The system variables of a session that moves. All of them are carried, because the two servers
// may have different defaults. All texts have one character for each byte.

export type Rows = readonly (readonly string[])[];
/** Yields each statement and gets its rows. An error of the server is thrown at the `yield`. */
export type Dialogue<Result> = Generator<string, Result, Rows>;
type Values = ReadonlyMap<string, string>;
export type Setting = readonly [name: string, value: string];

export interface SystemVariables {
  /** The variables that the session has changed. It cannot move without them. */
  readonly changed: readonly Setting[];
  /**
   * The variables that equal the old server's defaults. One is skipped if the new server refuses
   * it: it needs a privilege, so the session has not set it, or that MySQL has other values.
   */
  readonly defaults: readonly Setting[];
}

/** `performance_schema` cuts values at this length. */
const valueBytesMax = 1024;
/** A variable can change another one, as `max_join_size` does with `sql_big_selects`. */
const attemptsMax = 2;

/** These belong to one connection or statement, are carried in another way, or cannot be set. */
const neverCarried: ReadonlySet<string> = new Set([
  'error_count',
  'external_user',
  'gtid_next',
  'gtid_owned',
  'identity',
  'innodb_strict_mode',
  'insert_id',
  'last_insert_id',
  'max_allowed_packet',
  'max_user_connections',
  'net_buffer_length',
  'original_commit_timestamp',
  'proxy_user',
  'pseudo_thread_id',
  'statement_id',
  'timestamp',
  'warning_count',
]);

/** Reads all variables as one value, because hundreds of rows per session slow a switchover. */
export function* readValues(): Dialogue<Values> {
  const [[json = '{}'] = []] =
    yield `SELECT CAST(JSON_OBJECTAGG(VARIABLE_NAME, VARIABLE_VALUE) AS BINARY)
    FROM performance_schema.session_variables LIMIT 1`;
  const values: Record<string, string | null> = JSON.parse(json);
  return new Map(Object.entries(values).map(([name, value]) => [name, value ?? '']));
}

/** Returns the name of a variable whose value cannot be carried, if there is one. */
export function variablesToCarry(values: Values, defaults: Values): SystemVariables | string {
  const own = [...values].filter(([name]) => defaults.has(name) && !neverCarried.has(name));
  const isChanged = ([name, value]: Setting): boolean => value !== defaults.get(name);
  const changed = own.filter(isChanged);
  const unwritable = changed.find(([, value]) => !isWritable(value));
  if (unwritable !== undefined) return unwritable[0];
  // A restricted setting must have the value of the server that runs the session.
  const isDefault = ([name, value]: Setting): boolean =>
    !isChanged([name, value]) && isWritable(value) && restrictedSetting(name) === undefined;
  return { changed, defaults: own.filter(isDefault) };
}

export function hasAutocommit({ changed, defaults }: SystemVariables): boolean {
  return [...changed, ...defaults].some(([name, value]) => name === 'autocommit' && value === 'ON');
}

/** Returns the name of a changed variable that has another value afterwards; null if none has. */
export function* restoreVariables({ changed, defaults }: SystemVariables): Dialogue<string | null> {
  for (let attempt = 0; ; attempt += 1) {
    const values = yield* readValues();
    const isOther = ([name, value]: Setting): boolean => values.get(name) !== value;
    const required = changed.filter(isOther).filter(keepsGtidTracking);
    const optional = defaults
      .filter(isOther)
      .filter(keepsGtidTracking)
      .filter(([name]) => values.has(name));
    if (attempt === attemptsMax || required.length + optional.length === 0)
      return required.find(([name, value]) => !hasFlags(name, value, values))?.[0] ?? null;
    for (const setting of optional) yield* setIfAllowed(setting);
    if (required.length > 0) yield setStatement(required);
  }
}

/** The proxy needs the GTIDs of commits, also from a session whose program has turned them off. */
function keepsGtidTracking([name, value]: Setting): boolean {
  return name !== gtidTracking || value !== 'OFF';
}

function* setIfAllowed(setting: Setting): Dialogue<void> {
  try {
    yield setStatement([setting]);
  } catch (thrown) {
    if (codeOf(thrown) !== 'MYSQL_SERVER_ERROR') throw thrown;
  }
}

/** A newer MySQL has more flags in `optimizer_switch`. */
function hasFlags(name: string, value: string, values: Values): boolean {
  const flags = values.get(name)?.split(',') ?? [];
  return name === 'optimizer_switch' && value.split(',').every((flag) => flags.includes(flag));
}

/** The value is whole, and means the same in every SQL mode and character set. */
function isWritable(value: string): boolean {
  return value.length < valueBytesMax && /^[\w,=+:./* -]*$/.test(value);
}

function setStatement(settings: readonly Setting[]): string {
  const assignments = settings.map(([name, value]) => `SESSION ${name} = ${literal(name, value)}`);
  return `SET ${assignments.join(', ')}`;
}

function literal(name: string, value: string): string {
  if (name === 'character_set_results' && value === '') return 'NULL';
  return /^-?\d+(?:\.\d+)?$/.test(value) ? value : `'${value}'`;
}
