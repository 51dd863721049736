import { quoteName } from '../../../base/quote-name.ts';
import type { SessionHoldings } from '../../../mysql-bridge/protocol/holdings.ts';
import type { LoginSecret } from '../login/heard-password.ts';
import {
  type Dialogue,
  hasAutocommit,
  readValues,
  restoreVariables,
  type SystemVariables,
  variablesToCarry,
} from './system-variables.ts';
import { userAssignment, userValueBytesMax, userVariablesMax } from './user-variables.ts';

// Reads the state of a session from the server that it leaves, and restores it on the next one. The
// state is read, not replayed: a repeated `SET @id = UUID()` would give another value. All texts
// have one character for each byte.

/** What makes a new session equal to the old one, apart from its prepared statements. */
export interface SessionState {
  /** `CURRENT_USER()`, which must be the same on the new server. */
  readonly account: string;
  /** What the client has logged in with. A node of version 0.2.0 does not send it. */
  readonly secret?: LoginSecret | undefined;
  /** `CURRENT_ROLE()` and `LAST_INSERT_ID()`. */
  readonly roles: string;
  readonly insertId: string;
  /** They choose the schema and set the user variables, in UTF-8. */
  readonly statements: readonly string[];
  /** They are set last, because they change how statements are read. */
  readonly variables: SystemVariables;
}

/** Why a session with these holdings cannot move; null if they are no obstacle. */
export function holdingsObstacle(holdings: SessionHoldings | undefined): string | null {
  if (holdings === undefined) return 'MySQL does not report what it holds';
  if (holdings.locks === 'lasting') return 'it holds a lock from GET_LOCK, LOCK TABLES or HANDLER';
  if (holdings.hasTemporaryTables) return 'it has created a temporary table';
  const isTooMany = holdings.variables.length > userVariablesMax;
  return isTooMany ? `it has more than ${userVariablesMax} user variables` : null;
}

/**
 * Returns the state of an idle session without locks, or why it cannot move. The script leaves the
 * session changed. `defaults` are those of `ServerHoldings`.
 */
export function* readState(
  holdings: SessionHoldings,
  defaults: ReadonlyMap<string, string>,
): Dialogue<SessionState | string> {
  const obstacle = holdingsObstacle(holdings);
  if (obstacle !== null) return obstacle;
  const values = yield* readValues();
  const variables = variablesToCarry(values, defaults);
  if (typeof variables === 'string') return `the value of ${variables} cannot be carried over`;

  yield 'SET NAMES utf8mb4, sql_select_limit = DEFAULT';
  const [[account = '', schema = '', roles = '', insertId = '', timestamp] = []] =
    yield 'SELECT CURRENT_USER(), DATABASE(), CURRENT_ROLE(), LAST_INSERT_ID(), @@timestamp';
  // The clock of the session stands still.
  if (Number(timestamp) === Number(values.get('timestamp')) || values.get('insert_id') !== '0')
    return 'it has set timestamp or insert_id';
  const [[, prepares] = []] = yield "SHOW SESSION STATUS LIKE 'Com_prepare_sql'";
  if (prepares !== '0') return 'it has used PREPARE';

  const statements = schema === '' ? [] : [`USE ${quoteName(schema)}`];
  for (const name of holdings.variables) {
    const assignment = yield* userAssignment(name);
    if (assignment === null) return `a user variable has more than ${userValueBytesMax} bytes`;
    statements.push(assignment);
  }
  return { account, roles, insertId, statements, variables };
}

/**
 * Gives a new session this state. Returns why it cannot, or null. Each statement costs the waiting
 * client a quorum round, so those that would change nothing are left out.
 */
export function* restoreState(state: SessionState): Dialogue<string | null> {
  const [[account, roles] = []] = yield `SELECT CAST(CURRENT_USER() AS BINARY),
    CAST(CURRENT_ROLE() AS BINARY), LAST_INSERT_ID(${state.insertId})`;
  if (account !== state.account) return 'the new primary would give it another account';
  const setRoles = roles === state.roles ? [] : [`SET ROLE ${state.roles}`];
  const statements = [...setRoles, ...state.statements];
  if (!statements.every((statement) => /^USE `\w+`$/.test(statement))) yield 'SET NAMES utf8mb4';
  for (const statement of statements) yield statement;
  const refused = yield* restoreVariables(state.variables);
  if (refused !== null) return `the new primary does not take its value of ${refused}`;
  // Without autocommit, the session would keep its lock on the table of variables.
  if (!hasAutocommit(state.variables)) yield 'ROLLBACK AND NO CHAIN NO RELEASE';
  return null;
}
