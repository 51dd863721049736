/** How to reach a server: over its unix socket, or a loopback port. */
export interface SqlSessionTarget {
  readonly user: string;
  readonly password: string;
  readonly endpoint:
    | { readonly kind: 'socket'; readonly path: string }
    | { readonly kind: 'port'; readonly port: number };
}

/** Rows by column name; values as text, or as what the client library makes of their type. */
export type SqlRow = Readonly<Record<string, unknown>>;

/** One open connection of a client library, which `SqlConnection` wraps. */
export interface SqlSession {
  /** The server's number for this connection, as KILL takes it. */
  readonly threadId: number;
  /**
   * Runs one statement after those before it; `?` stand for `values`. An error of the server has
   * its `errno` and `sqlState`, that of a lost connection has not. May stay unanswered after
   * `destroy`.
   */
  query(sql: string, values: readonly (string | number)[]): Promise<readonly SqlRow[]>;
  /** Ends the connection at once. */
  destroy(): void;
}

/** Rejects when no connection is open after `timeoutMs`. `onEnd`: an open one was lost. */
export type OpenSqlSession = (
  target: SqlSessionTarget,
  options: { readonly timeoutMs: number; readonly onEnd: () => void },
) => Promise<SqlSession>;
