import type { LoginSecret } from '../login/password-capture.ts';
import { queryThatFinds } from './previous-statement.ts';
import {
  type Dialogue,
  hasAutocommit,
  restoreVariables,
  type SystemVariables,
} from './system-variables.ts';

// The state of a session that moves, and how it is restored on the next server. The state is read,
// not replayed: a repeated `SET @id = UUID()` would give another value. All SQL has one character
// for each byte.

/** A pending SET TRANSACTION is sent as a changed variable of this name. */
export const nextTransaction = 'next_transaction';

/** The state that makes a new session equal to the old one, apart from prepared statements. */
export interface SessionState {
  /** `CURRENT_USER()`, which must be the same on the new server. */
  readonly account: string;
  /** The client's credentials. Without them, a password file must have the account. */
  readonly secret?: LoginSecret | undefined;
  /** `CURRENT_ROLE()` and `LAST_INSERT_ID()`. */
  readonly roles: string;
  readonly insertId: string;
  /** The statements that select the schema, and set user variables and seeds, in UTF-8. */
  readonly statements: readonly string[];
  /** They are set last, because they change how statements are read. */
  readonly variables: SystemVariables;
  /** Only for a read-only session: see `seen-commits.ts`. */
  readonly seenCommits?: string;
  /** See `previous-statement.ts`. */
  readonly previous: {
    readonly foundRows: number;
    readonly backwardPrograms: readonly string[];
    readonly hadWarnings: boolean;
  };
}

/**
 * Gives a new session this state. Returns why it cannot, or null. Each statement costs the waiting
 * client a quorum round, so those that would change nothing are left out.
 */
export function* restoreState(state: SessionState): Dialogue<string | null> {
  const [[account, roles] = []] = yield `SELECT CAST(CURRENT_USER() AS BINARY),
    CAST(CURRENT_ROLE() AS BINARY), LAST_INSERT_ID(${state.insertId})`;
  if (account !== state.account) return 'the new server would give it another account';
  const setRoles = roles === state.roles ? [] : [`SET ROLE ${state.roles}`];
  const statements = [...setRoles, ...state.statements];
  if (!statements.every((statement) => /^USE `\w+`$/.test(statement))) yield 'SET NAMES utf8mb4';
  for (const statement of statements) yield statement;
  const changed = state.variables.changed.filter(([name]) => name !== nextTransaction);
  const refused = yield* restoreVariables({ ...state.variables, changed });
  return refused === null ? null : `the new server does not take its value of ${refused}`;
}

/** Restores what other commands would disturb, so it runs after statements have been prepared. */
export function* finishState({ previous, variables }: SessionState): Dialogue<void> {
  yield queryThatFinds(previous.foundRows);
  // Without autocommit, the session would keep its lock on the table of variables.
  if (!hasAutocommit(variables)) yield 'ROLLBACK AND NO CHAIN NO RELEASE';
  const pending = variables.changed.find(([name]) => name === nextTransaction);
  if (pending !== undefined) yield `SET TRANSACTION ${pending[1]}`;
}
