/** What a session holds on the server that it cannot see by itself without privileges. */
export interface SessionHoldings {
  /** The number of its user variables. */
  readonly variables: number;
  /** It has a statement from PREPARE; null if MySQL keeps no complete list of statements. */
  readonly hasNamedStatements: boolean | null;
  /**
   * The entries in its lists of prepared statements: one for each statement of a driver, two for
   * each made by PREPARE, and one for each of the two lists that has ever been long. Null if
   * that count has failed its test on this server.
   */
  readonly statementEntries: number | null;
  readonly hasTemporaryTables: boolean;
  /**
   * It has a table open with HANDLER, even if MySQL has taken the lock away for a while. Null if
   * that count has failed its test.
   */
  readonly hasHandlers: boolean | null;
  readonly hasResourceGroup: boolean;
  /** Its open transaction, such as `READ COMMITTED` and `READ ONLY`; null if it has none. */
  readonly transaction: { readonly isolation: string; readonly access: string } | null;
}

/** `lasting`: a user lock, LOCK TABLES or HANDLER. `some`: perhaps only a transaction's locks. */
export type HeldLocks = 'some' | 'lasting';

/** What is the same for all sessions of a server. */
export interface SessionEnvironment {
  /** Each system variable that sessions have, with the value that a new session gets. */
  readonly defaults: ReadonlyMap<string, string>;
  /** The user variables that stored programs and `init_connect` name. */
  readonly programVariables: readonly string[];
  /** The routines, views and tables with triggers that may ask about the previous statement. */
  readonly backwardPrograms: readonly string[];
}

/** Stands for all `backwardPrograms` if there are too many to list. No program has this name. */
export const anyProgram = '* ';

/** One session waits for a lock of another. Both are connection ids; a background thread has 0. */
export interface LockWait {
  readonly waiter: number;
  readonly blocker: number;
}
