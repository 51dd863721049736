import { fromLatin1, utf8 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { SessionHoldings } from '../../../mysql-bridge/protocol/holdings.ts';

// Reads the state of a session from the server that it leaves, and restores it on the next one. The
// state is read, not replayed: a repeated `SET @id = UUID()` would give another value. All texts
// have one character for each byte.

/** What makes a new session equal to the old one, apart from its prepared statements. */
export interface SessionState {
  /** `CURRENT_USER()`, which must be the same on the new server. */
  readonly account: string;
  readonly statements: readonly string[];
  /** System variables, which are set last. */
  readonly settings: readonly Setting[];
}

type Setting = readonly [name: string, value: string];
type Rows = readonly (readonly string[])[];

/** Yields each statement and gets its rows. Returns the state, or why the session cannot move. */
export type StateScript = Generator<string, SessionState | string, Rows>;

const variablesSql = `SELECT CAST(VARIABLE_NAME AS BINARY), CAST(VARIABLE_VALUE AS BINARY)
  FROM performance_schema.session_variables`;

const userVariablesMax = 200;
const userValueBytesMax = 64 * 1024;
/** `performance_schema` cuts values at this length. */
const systemValueBytesMax = 1024;

/** The login or the server's role decides their first value, so the global one says nothing. */
const alwaysCarried: ReadonlySet<string> = new Set([
  'character_set_client',
  'character_set_results',
  'collation_connection',
  'innodb_strict_mode',
  'sql_mode',
  'wait_timeout',
]);
/** These follow from others, or sessions cannot set them. */
const neverCarried: ReadonlySet<string> = new Set([
  'character_set_connection',
  'character_set_database',
  'collation_database',
  'gtid_owned',
  'max_allowed_packet',
  'max_user_connections',
  'net_buffer_length',
]);

/** Why a session with these holdings cannot move; null if they are no obstacle. */
export function holdingsObstacle(holdings: SessionHoldings | undefined): string | null {
  if (holdings === undefined) return 'MySQL does not report what it holds';
  if (holdings.locks === 'lasting') return 'it holds a lock from GET_LOCK, LOCK TABLES or HANDLER';
  if (holdings.hasTemporaryTables) return 'it has created a temporary table';
  const isTooMany = holdings.variables.length > userVariablesMax;
  return isTooMany ? `it has more than ${userVariablesMax} user variables` : null;
}

/** The session is idle and outside a transaction. The script leaves it changed. */
export function* readState(
  holdings: SessionHoldings | undefined,
  defaults: ReadonlyMap<string, string>,
): StateScript {
  const obstacle = holdingsObstacle(holdings);
  if (holdings === undefined || obstacle !== null || holdings.locks !== 'none')
    return obstacle ?? 'it holds a lock';
  const variables = yield `${variablesSql} LIMIT 10000`;
  const values = new Map(variables.map(([name = '', value = '']) => [name, value]));
  const settings = changedSettings(values, defaults);
  if (settings === null) return 'a system variable has a value that cannot be carried over';

  yield 'SET NAMES utf8mb4, sql_select_limit = DEFAULT';
  const [[account = '', schema = '', roles = '', insertId = '', timestamp] = []] =
    yield 'SELECT CURRENT_USER(), DATABASE(), CURRENT_ROLE(), LAST_INSERT_ID(), @@timestamp';
  // The clock of the session stands still.
  if (Number(timestamp) === Number(values.get('timestamp')) || values.get('insert_id') !== '0')
    return 'it has set timestamp or insert_id';
  const [[, prepares] = []] = yield "SHOW SESSION STATUS LIKE 'Com_prepare_sql'";
  if (prepares !== '0') return 'it has used PREPARE';

  const statements = ['SET NAMES utf8mb4', `SET ROLE ${roles}`, `DO LAST_INSERT_ID(${insertId})`];
  if (schema !== '') statements.push(`USE ${quoteName(schema)}`);
  for (const name of holdings.variables) {
    const assignment = yield* userAssignment(`@${quoteName(fromLatin1(utf8(name)))}`);
    if (assignment === null) return `a user variable has more than ${userValueBytesMax} bytes`;
    statements.push(assignment);
  }
  return { account, statements, settings };
}

/** Gives a new session this state. Returns why it cannot, or null. */
export function* restoreState(state: SessionState): Generator<string, string | null, Rows> {
  const [[account] = []] = yield 'SELECT CAST(CURRENT_USER() AS BINARY)';
  if (account !== state.account) return 'the new primary would give it another account';
  for (const statement of state.statements) yield statement;
  // To set some variables needs a privilege, even if their value stays the same.
  const names = state.settings.map(([name]) => `'${name}'`).join(', ');
  const found = yield `${variablesSql} WHERE VARIABLE_NAME IN (${names})`;
  const assignments = state.settings
    .filter(
      (setting) => !found.some(([name, value]) => name === setting[0] && value === setting[1]),
    )
    .map(([name, value]) => `SESSION ${name} = ${systemLiteral(name, value)}`);
  if (assignments.length > 0) yield `SET ${assignments.join(', ')}`;
  return null;
}

/** Null if a value may be cut, or is not safe to write in every SQL mode. */
function changedSettings(
  values: ReadonlyMap<string, string>,
  defaults: ReadonlyMap<string, string>,
): readonly Setting[] | null {
  const isCarried = (name: string, value: string): boolean =>
    alwaysCarried.has(name) || (!neverCarried.has(name) && value !== (defaults.get(name) ?? value));
  const changed = [...values].filter(([name, value]) => isCarried(name, value));
  const isPlain = (value: string): boolean =>
    value.length < systemValueBytesMax && /^[\w,=+:./* -]*$/.test(value);
  return changed.every(([, value]) => isPlain(value)) ? changed : null;
}

function systemLiteral(name: string, value: string): string {
  if (name === 'character_set_results' && value === '') return 'NULL';
  return /^-?\d+(?:\.\d+)?$/.test(value) ? value : `'${value}'`;
}

/** JSON tells the type of a value, which decides how it compares and computes later. */
function* userAssignment(variable: string): Generator<string, string | null, Rows> {
  const [[bytes = '', characterSet, collation] = []] =
    yield `SELECT LENGTH(${variable}), CHARSET(${variable}), COLLATION(${variable})`;
  if (bytes === '') return `SET ${variable} = NULL`;
  if (Number(bytes) > userValueBytesMax) return null;
  const typeSql = `JSON_TYPE(JSON_EXTRACT(JSON_ARRAY(${variable}), '$[0]'))`;
  const [[type = '', hex, text = ''] = []] =
    yield `SELECT ${characterSet === 'binary' ? typeSql : "''"},
    HEX(CAST(${variable} AS BINARY)), CAST(${variable} AS BINARY)`;
  const string = `_${characterSet} X'${hex}' COLLATE \`${collation}\``;
  return `SET ${variable} = ${numberLiteral(type, text) ?? string}`;
}

function numberLiteral(type: string, text: string): string | null {
  switch (type) {
    case 'INTEGER':
      return text;
    case 'UNSIGNED INTEGER':
      return `CAST(${text} AS UNSIGNED)`;
    case 'DECIMAL':
      return text.includes('.') ? text : `CAST(${text} AS DECIMAL(65))`;
    case 'DOUBLE':
      return text.includes('e') ? text : `${text}e0`;
    default:
      return null;
  }
}
