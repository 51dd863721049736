import { writeEarlyErr, writeErr } from '../mysql-bridge/formats/protocol/err-packet.ts';
import { ErrorNumber } from '../mysql-bridge/formats/protocol/error-numbers.ts';
import { encodePacket } from '../mysql-bridge/formats/protocol/packet-writer.ts';
import { tlsRequired } from '../mysql-bridge/formats/protocol/tls-request.ts';
import type { ClientErrorCode } from './core/client-error.ts';

interface MySqlError {
  readonly number: number;
  readonly sqlState: string;
  readonly message: string;
}

/**
 * The MySQL error for each of the proxy's codes. Errors of the server pass unchanged. Where MySQL
 * has an equivalent error, its number is used (`mysqld_error.h`). SQLSTATE class 08 makes drivers
 * drop the connection. 08007 is the standard's "transaction resolution unknown", which no driver
 * retries by itself (HAZARDS C9).
 */
const mysqlErrors: Readonly<Record<ClientErrorCode, MySqlError>> = {
  PROXY_OUTCOME_UNKNOWN: {
    number: ErrorNumber.unknownError,
    sqlState: '08007',
    message:
      'the server was lost before it answered: the statement may have been executed and committed, or not; ' +
      'connect again and check whether it took effect before you repeat it',
  },
  // Not 08S01, which says that a statement is safe to repeat.
  PROXY_COMMITTED: {
    number: ErrorNumber.unknownError,
    sqlState: '08007',
    message:
      'the statement was committed, but the server was lost before it answered; ' +
      'connect again and do not repeat it',
  },
  PROXY_TRANSACTION_ROLLED_BACK: {
    number: ErrorNumber.serverShutdown,
    sqlState: '08S01',
    message:
      'the server was lost and the open transaction is rolled back: nothing of it was kept; ' +
      'connect again and repeat the whole transaction',
  },
  PROXY_NOT_EXECUTED: {
    number: ErrorNumber.serverShutdown,
    sqlState: '08S01',
    message:
      'the statement was not executed, because the session has lost its server; ' +
      'connect again and repeat it',
  },
  PROXY_SESSION_MOVED: {
    number: ErrorNumber.serverShutdown,
    sqlState: '08S01',
    message:
      'another server serves this port now; no change of data was in flight and nothing was lost; connect again',
  },
  PROXY_SESSION_LOST: {
    number: ErrorNumber.serverShutdown,
    sqlState: '08S01',
    message:
      'the connection to the server was lost; no change of data was in flight and nothing was lost; connect again',
  },
  PROXY_NO_LEADER: {
    number: ErrorNumber.serverOfflineMode,
    sqlState: '08004',
    message: 'there is no leader that could serve this session now; try again',
  },
  PROXY_NO_REPLICA: {
    number: ErrorNumber.serverOfflineMode,
    sqlState: '08004',
    message: 'there is no read-only server that could serve this session now; try again',
  },
  PROXY_NODE_REMOVED: {
    number: ErrorNumber.serverOfflineMode,
    sqlState: '08004',
    message:
      'this node was removed from the cluster and serves no clients; connect to another node',
  },
  PROXY_NODE_ISOLATED: {
    number: ErrorNumber.serverOfflineMode,
    sqlState: '08004',
    message: 'this node is cut off from the leader or from the majority; connect to another node',
  },
  PROXY_BUSY: {
    number: ErrorNumber.userLimitReached,
    sqlState: 'HY000',
    message: 'the statement was not executed, because this account has reached its limit',
  },
  PROXY_BREAKER_OPEN: {
    number: ErrorNumber.userLimitReached,
    sqlState: 'HY000',
    message: 'the statement was not executed, because the circuit breaker of this account is open',
  },
  PROXY_REPLICA_BEHIND: {
    number: ErrorNumber.unknownError,
    sqlState: 'HY000',
    message: 'the statement was not executed, because this replica is not fresh enough',
  },
  PROXY_TOO_MANY_SESSIONS: {
    number: ErrorNumber.conCount,
    sqlState: '08004',
    message: 'Too many connections',
  },
  PROXY_LOGIN_TIMEOUT: {
    number: ErrorNumber.netReadInterrupted,
    sqlState: '08S01',
    message: 'Got timeout reading communication packets',
  },
  PROXY_IDLE_TIMEOUT: {
    number: ErrorNumber.clientInteractionTimeout,
    sqlState: 'HY000',
    message: 'the session was idle for longer than the proxy allows; connect again',
  },
  PROXY_STATEMENT_DEADLY: {
    number: ErrorNumber.unknownError,
    sqlState: 'HY000',
    message: 'servers died twice while this statement ran, so it is refused for ten minutes',
  },
  PROXY_READER_ENDED: {
    number: ErrorNumber.clientInteractionTimeout,
    sqlState: 'HY000',
    message:
      'this session kept its replica from applying changes for longer than mysql.readerHoldMs allows, by a lock, ' +
      'an open transaction or a long statement; connect again',
  },
  PROXY_DISK_FULL: {
    number: ErrorNumber.diskFull,
    sqlState: 'HY000',
    message:
      'the statement was not executed, because the disk is full; ' +
      'writes resume when a table is dropped or truncated, or space is added',
  },
  PROXY_STATEMENT_FILLS_DISK: {
    number: ErrorNumber.diskFull,
    sqlState: 'HY000',
    message:
      'the statement was ended, because its temporary files would fill the disk; ' +
      'make it process fewer rows, or add disk space',
  },
  // Pools must drop the connection, but 08S01 would invite them to repeat the statement.
  PROXY_SESSION_FILLS_DISK: {
    number: ErrorNumber.diskFull,
    sqlState: '08007',
    message:
      'the session was ended and its uncommitted work is rolled back, because its temporary tables or its ' +
      'transaction would fill the disk; make it process fewer rows, or add disk space',
  },
  PROXY_SHUTTING_DOWN: {
    number: ErrorNumber.serverShutdown,
    sqlState: '08S01',
    message: 'Server shutdown in progress',
  },
  PROXY_COMMAND_REFUSED: {
    number: ErrorNumber.specificAccessDenied,
    sqlState: '42000',
    message: 'this protocol command is not allowed on the read-write and read-only ports',
  },
  PROXY_XA_REFUSED: {
    number: ErrorNumber.notSupportedYet,
    sqlState: '42000',
    message:
      'XA is not supported: a prepared transaction would keep its locks through every failover; use one transaction per database',
  },
  PROXY_STATEMENT_REFUSED: {
    number: ErrorNumber.specificAccessDenied,
    sqlState: '42000',
    message: 'this statement is not allowed, because binraft manages replication and restarts',
  },
  PROXY_ALTER_REFUSED: {
    number: ErrorNumber.specificAccessDenied,
    sqlState: '42000',
    message: 'this statement would rebuild a large table; use gh-ost or pt-online-schema-change',
  },
  PROXY_ACCOUNT_PROTECTED: {
    number: ErrorNumber.specificAccessDenied,
    sqlState: '42000',
    message: 'this account belongs to the nodes of the cluster',
  },
  PROXY_SYSTEM_TABLE: {
    number: ErrorNumber.specificAccessDenied,
    sqlState: '42000',
    message: 'system tables cannot be written directly; use CREATE USER, GRANT and their like',
  },
  PROXY_SETTING_REFUSED: {
    number: ErrorNumber.specificAccessDenied,
    sqlState: '42000',
    message: 'this setting must be equal on all nodes; change it in node.yaml',
  },
  PROXY_NOT_REPLICATED: {
    number: ErrorNumber.notSupportedYet,
    sqlState: '42000',
    message: 'MySQL does not replicate this statement, so the nodes would diverge',
  },
  // As for PROXY_SESSION_FILLS_DISK: the session ends, and nothing must repeat the statement.
  PROXY_NOT_REPLICATED_ROLLBACK: {
    number: ErrorNumber.notSupportedYet,
    sqlState: '08007',
    message: 'the statement is rolled back, because a replica would get another result from it',
  },
  PROXY_READ_ONLY: {
    number: ErrorNumber.optionPreventsStatement,
    sqlState: 'HY000',
    message: 'this port is read-only, and the statement writes',
  },
  PROXY_COMMAND_UNKNOWN: {
    number: ErrorNumber.unknownCommand,
    sqlState: '08S01',
    message: 'Unknown command',
  },
  PROXY_TLS_NOT_OFFERED: {
    number: ErrorNumber.handshake,
    sqlState: '08S01',
    message: 'TLS was requested, and is not offered by this port',
  },
  PROXY_PACKET_TOO_LARGE: {
    number: ErrorNumber.netPacketTooLarge,
    sqlState: '08S01',
    message: 'a packet before the end of the log-in is larger than allowed',
  },
  PROXY_PACKET_MALFORMED: {
    number: ErrorNumber.handshake,
    sqlState: '08S01',
    message: 'Bad handshake',
  },
  PROXY_TLS_REQUIRED: tlsRequired,
  PROXY_ACCESS_DENIED: {
    number: ErrorNumber.accessDenied,
    sqlState: '28000',
    message: 'Access denied',
  },
};

/**
 * These errors have exactly MySQL's text, without a code: it reveals nothing, and tools match it.
 */
const plainCodes: ReadonlySet<ClientErrorCode> = new Set<ClientErrorCode>([
  'PROXY_ACCESS_DENIED',
  'PROXY_TLS_REQUIRED',
  'PROXY_TOO_MANY_SESSIONS',
  'PROXY_PACKET_MALFORMED',
]);

export interface ClientError {
  readonly code: ClientErrorCode;
  readonly sequence: number;
  /** The error is sent instead of the greeting. */
  readonly isFirst?: boolean;
  /** Replaces the default text, for a message that contains values. */
  readonly detail?: string;
}

/** A whole ERR packet. */
export function encodeClientError(error: ClientError): Uint8Array {
  const { number, sqlState, message } = mysqlErrors[error.code];
  const text = error.detail ?? message;
  const prefixed = plainCodes.has(error.code) ? text : `${error.code}: ${text}`;
  const err = { number, sqlState, message: prefixed };
  return encodePacket(error.isFirst === true ? writeEarlyErr(err) : writeErr(err), error.sequence);
}

/** Returns the default text of a code, followed by a reason. */
export function textWithReason(code: ClientErrorCode, reason: string): string {
  return `${mysqlErrors[code].message}: ${reason}`;
}

/** MySQL's wording, for an account that may not log in through the proxy or from this address. */
export function accessDeniedText(user: string, address: string): string {
  return `Access denied for user '${user}'@'${address}' (using password: YES)`;
}
