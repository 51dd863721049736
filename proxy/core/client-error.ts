/**
 * What a client can be told by the proxy itself; `mysql-errors.ts` has number, SQLSTATE and text of
 * each.
 */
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
  | 'PROXY_READ_ONLY'
  | 'PROXY_TLS_NOT_OFFERED'
  | 'PROXY_PACKET_TOO_LARGE'
  | 'PROXY_PACKET_MALFORMED'
  | 'PROXY_ACCESS_DENIED';

/** What a client is told; `detail` replaces the text that the table of errors has for the code. */
export interface ToldError {
  readonly code: ClientErrorCode;
  readonly detail?: string;
}
