/** The proxy's own errors. `mysql-errors.ts` has the number, SQLSTATE and text of each. */
export type ClientErrorCode =
  | 'PROXY_OUTCOME_UNKNOWN'
  | 'PROXY_COMMITTED'
  | 'PROXY_TRANSACTION_ROLLED_BACK'
  | 'PROXY_NOT_EXECUTED'
  | 'PROXY_SESSION_MOVED'
  | 'PROXY_SESSION_LOST'
  | 'PROXY_NO_LEADER'
  | 'PROXY_NO_REPLICA'
  | 'PROXY_NODE_REMOVED'
  | 'PROXY_NODE_ISOLATED'
  | 'PROXY_BUSY'
  | 'PROXY_BREAKER_OPEN'
  | 'PROXY_REPLICA_BEHIND'
  | 'PROXY_TOO_MANY_SESSIONS'
  | 'PROXY_LOGIN_TIMEOUT'
  | 'PROXY_IDLE_TIMEOUT'
  | 'PROXY_SHUTTING_DOWN'
  | 'PROXY_READER_ENDED'
  | 'PROXY_DISK_FULL'
  | 'PROXY_STATEMENT_FILLS_DISK'
  | 'PROXY_SESSION_FILLS_DISK'
  | 'PROXY_STATEMENT_DEADLY'
  | 'PROXY_COMMAND_REFUSED'
  | 'PROXY_COMMAND_UNKNOWN'
  | 'PROXY_XA_REFUSED'
  | 'PROXY_STATEMENT_REFUSED'
  | 'PROXY_ALTER_REFUSED'
  | 'PROXY_ACCOUNT_PROTECTED'
  | 'PROXY_SYSTEM_TABLE'
  | 'PROXY_SETTING_REFUSED'
  | 'PROXY_NOT_REPLICATED'
  | 'PROXY_NOT_REPLICATED_ROLLBACK'
  | 'PROXY_READ_ONLY'
  | 'PROXY_TLS_NOT_OFFERED'
  | 'PROXY_PACKET_TOO_LARGE'
  | 'PROXY_PACKET_MALFORMED'
  | 'PROXY_TLS_REQUIRED'
  | 'PROXY_ACCESS_DENIED';

/** An error for a client. `detail` replaces the default text of the code. */
export interface ProxyClientError {
  readonly code: ClientErrorCode;
  readonly detail?: string;
}

/** The node is about to kill a statement. Its client gets this error in place of MySQL's. */
export interface StatementKill {
  readonly code: ClientErrorCode;
  /** The error as an ERR packet. */
  readonly packet: Uint8Array;
  /** The session ends with the error. If its statement succeeds after all, the next one gets it. */
  readonly endsSession: boolean;
}

/** With `rejection`, the node is about to kill its server, to roll the statement back. */
export type KillNotice = StatementKill | { readonly rejection: string };
