import { quoteName } from '../../../base/quote-name.ts';
import type {
  SessionEnvironment,
  SessionHoldings,
} from '../../../mysql-bridge/formats/protocol/holdings.ts';
import type { SessionRecord } from '../session-types.ts';
import { holdingsObstacle, unreported } from './obstacles.ts';
import { foundRowsMax } from './previous-statement.ts';
import { nextTransaction, type SessionState } from './session-state.ts';
import { type Dialogue, readValues, type Setting, variablesToCarry } from './system-variables.ts';
import { readUserVariables } from './user-variables.ts';
import { readSeeds, withStrictMode } from './watched-variables.ts';

// Reads the state of an idle session without locks from the server that it leaves. The three
// scripts run in the order of this file, and the session is of no use afterwards.

interface PreviousStatement {
  readonly foundRows: number;
  readonly hadWarnings: boolean;
}

export interface LeavingSession extends PreviousStatement {
  readonly record: SessionRecord;
  readonly environment: SessionEnvironment;
  /** The session's resources on the server, read after `beginTransaction`. */
  readonly holdings: SessionHoldings | null;
}

export function* readPreviousStatement(): Dialogue<PreviousStatement> {
  // This leaves FOUND_ROWS() as it is, whereas that function causes a warning of its own.
  const warnings = yield 'SHOW WARNINGS LIMIT 1';
  const [[count] = []] = yield 'SELECT CAST(CONVERT(FOUND_ROWS() USING ascii) AS BINARY) LIMIT 1';
  return { foundRows: Number(count), hadWarnings: warnings.length > 0 };
}

/** MySQL shows the effect of SET TRANSACTION only in the transaction that it was meant for. */
export function* beginTransaction(): Dialogue<void> {
  yield 'START TRANSACTION';
}

/** Returns the state, or why the session cannot move. */
export function* readState(session: LeavingSession): Dialogue<SessionState | string> {
  const { environment, foundRows, holdings, record } = session;
  if (holdings === null || holdings.transaction === null) return unreported;
  const obstacle = holdingsObstacle(holdings, record);
  if (obstacle !== null) return obstacle;
  if (foundRows > foundRowsMax) return `its last query found more than ${foundRowsMax} rows`;
  const values = yield* readValues();
  const plain = variablesToCarry(values, environment.defaults);
  if (typeof plain === 'string') return cannotCarry(plain);

  yield 'SET NAMES utf8mb4, sql_select_limit = DEFAULT';
  const [[account = '', schema = '', roles = '', insertId = '', timestamp] = []] =
    yield 'SELECT CURRENT_USER(), DATABASE(), CURRENT_ROLE(), LAST_INSERT_ID(), @@timestamp';
  // Two equal readings of `timestamp` mean that the session has set it.
  if (Number(timestamp) === Number(values.get('timestamp')) || values.get('insert_id') !== '0')
    return 'it has set timestamp or insert_id';
  const watched = { reported: record.reportedVariables, values, defaults: environment.defaults };
  const variables = yield* withStrictMode(plain, watched);
  if (variables === null) return cannotCarry('innodb_strict_mode');
  const seeds = yield* readSeeds(watched);
  if (seeds === null) return cannotCarry('rand_seed1');
  if (variables.changed.some(isTracing)) return 'it collects profiles or optimizer traces';
  if (yield* mayHaveSavepoint(record, values)) return 'it may have a savepoint';
  const names = [...record.variableNames, ...environment.programVariables];
  const assignments = yield* readUserVariables(names, holdings.variables);
  if (typeof assignments === 'string') return assignments;

  const changed = [...variables.changed, ...pendingCharacteristics(holdings.transaction, values)];
  return {
    account,
    roles,
    insertId,
    statements: [...(schema === '' ? [] : [`USE ${quoteName(schema)}`]), ...assignments, ...seeds],
    variables: { ...variables, changed },
    previous: {
      foundRows,
      hadWarnings:
        session.hadWarnings || record.hasKeptWarnings || values.get('max_error_count') === '0',
      backwardPrograms: environment.backwardPrograms,
    },
  };
}

function cannotCarry(name: string): string {
  return `the value of ${name} cannot be carried over`;
}

function isTracing([name, value]: Setting): boolean {
  if (name === 'profiling') return value === 'ON';
  return name === 'optimizer_trace' && value.includes('enabled=on');
}

/** The server counts SAVEPOINT in procedures too, but FLUSH STATUS resets the count. */
function* mayHaveSavepoint(
  record: SessionRecord,
  values: ReadonlyMap<string, string>,
): Dialogue<boolean> {
  if (!record.mayHaveSavepoint || values.get('autocommit') === 'ON') return false;
  const rows = yield `SHOW SESSION STATUS
    WHERE Variable_name IN ('Com_savepoint', 'Uptime', 'Uptime_since_flush_status')`;
  const status = new Map(rows.map(([name, value]) => [name, value]));
  const wasReset = status.get('Uptime') !== status.get('Uptime_since_flush_status');
  return wasReset || status.get('Com_savepoint') !== '0';
}

/** Empty if the transaction is like any other of the session. */
function pendingCharacteristics(
  { access, isolation }: NonNullable<SessionHoldings['transaction']>,
  values: ReadonlyMap<string, string>,
): readonly Setting[] {
  const isUsual =
    isolation === values.get('transaction_isolation')?.replace('-', ' ') &&
    (access === 'READ ONLY') === (values.get('transaction_read_only') === 'ON');
  return isUsual ? [] : [[nextTransaction, `ISOLATION LEVEL ${isolation}, ${access}`]];
}
