/** What a session holds on the server that it cannot see by itself without privileges. */
export interface SessionHoldings {
  /** The names of its user variables. */
  readonly variables: readonly string[];
  /** It has created a temporary table at some time. */
  readonly hasTemporaryTables: boolean;
  /** `lasting`: a user lock, LOCK TABLES or HANDLER. `some`: perhaps only a transaction's locks. */
  readonly locks: 'none' | 'some' | 'lasting';
}

export interface ServerHoldings {
  /** By connection id. A session that the server does not report on is missing. */
  readonly sessions: ReadonlyMap<number, SessionHoldings>;
  /** Each variable that sessions have, with the value that a new session gets. */
  readonly defaults: ReadonlyMap<string, string>;
}
