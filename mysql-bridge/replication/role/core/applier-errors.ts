// Parses and classifies the errors that stop a replica's applier.

/** The error that stopped an applier, as MySQL reports it. */
export interface ApplierFailure {
  /** The transaction that it could not apply; empty when the server does not name it. */
  readonly gtid: string;
  /** MySQL's error number. */
  readonly number: number;
  /** The error message, without the worker and the binlog position. */
  readonly error: string;
  /** The statement, or the type of row event and its table; empty if MySQL does not report it. */
  readonly statement: string;
  /** The `end_log_pos` of a row event that failed. */
  readonly position?: number;
}

/** The value of `lacks` for a full disk, where a retry is pointless until space is freed. */
export const diskSpace = 'room on its disk';
const memory = 'memory';

/**
 * CLIENT_QUERY_FAILURE_INVALID_NON_ROW_FORMAT: a session with all privileges has logged a statement
 * instead of its rows. The next attempt succeeds.
 */
export const statementRefused = 3944;

/** OUT_OF_SORTMEMORY: the binlog does not carry the `sort_buffer_size` of a session. */
export const sortBufferTooSmall = 1038;

export type ApplierErrorKind =
  /**
   * A transient lack of disk space, memory or a lock. A later retry can succeed on the same data.
   */
  | { readonly kind: 'passing'; readonly lacks: string }
  /** The relay log is damaged, and must be received again. */
  | { readonly kind: 'relay-log' }
  /** This mysqld or its settings refuse what the primary accepted, regardless of the data. */
  | { readonly kind: 'server'; readonly plugin: string | null }
  /** The replica's data differs from the primary's. */
  | { readonly kind: 'data' };

/** The MySQL error numbers of transient errors, grouped by what the applier lacks. */
const transientErrors: readonly (readonly [lacks: string, numbers: readonly number[]])[] = [
  // DISK_FULL, RECORD_FILE_FULL, TEMP_FILE_WRITE_FAILURE, INNODB_UNDO_LOG_FULL
  [diskSpace, [1021, 1114, 1878, 3019]],
  // EE_OUTOFMEMORY, OUTOFMEMORY, OUT_OF_RESOURCES, CANT_CREATE_THREAD,
  // ENGINE_OUT_OF_MEMORY, STD_BAD_ALLOC_ERROR, DA_OOM
  [memory, [5, 1037, 1041, 1135, 3015, 3044, 3950]],
  // LOCK_WAIT_TIMEOUT, LOCK_DEADLOCK, LOCK_NOWAIT,
  // CANNOT_LOCK_USER_MANAGEMENT_CACHES
  ['a lock', [1205, 1213, 3572, 3547]],
  // CON_COUNT_ERROR, TOO_MANY_USER_CONNECTIONS, TOO_MANY_CONCURRENT_TRXS
  ['a free connection', [1040, 1203, 1637]],
  // INNODB_ONLINE_LOG_TOO_BIG
  ['a quieter moment', [1799]],
  // SERVER_SHUTDOWN, ABORTING_CONNECTION, QUERY_INTERRUPTED, QUERY_TIMEOUT: somebody ended the
  // worker.
  ['another try', [1053, 1152, 1317, 3024, statementRefused]],
];

/**
 * BINLOG_FATAL_ERROR, RELAY_LOG_READ_FAILURE, RELAY_LOG_WRITE_FAILURE, MTA_INCONSISTENT_DATA and
 * REPLICA_AM_INIT_REPOSITORY, followed by their equivalents in the error log.
 */
const relayLogErrors: ReadonlySet<number> = new Set([
  1593, 1594, 1595, 1756, 1872, 13117, 13121, 13122, 13124,
]);

/**
 * The server lacks something that it would also need for a copy of the primary's data:
 * UNKNOWN_CHARACTER_SET, CANT_OPEN_LIBRARY, CANT_FIND_DL_ENTRY, FUNCTION_NOT_DEFINED,
 * UNKNOWN_SYSTEM_VARIABLE, UNKNOWN_COLLATION, UNKNOWN_STORAGE_ENGINE, SP_DOES_NOT_EXIST (said of a
 * component's function), PLUGIN_IS_NOT_LOADED, DISABLED_STORAGE_ENGINE, TABLESPACE_CANNOT_ENCRYPT,
 * CANNOT_FIND_KEY_IN_KEYRING
 */
const missingFeatures: ReadonlySet<number> = new Set([
  1115, 1126, 1127, 1128, 1193, 1273, 1286, 1305, 1524, 3161, 3183, 3185,
]);

/**
 * The server refuses the statement itself: ILLEGAL_HA, INVALID_DEFAULT, TOO_LONG_KEY,
 * TOO_BIG_ROWSIZE, NET_PACKET_TOO_LARGE, SPECIFIC_ACCESS_DENIED_ERROR, WRONG_VALUE_FOR_VAR,
 * NOT_SUPPORTED_YET, OPTION_PREVENTS_STATEMENT, UNKNOWN_TIME_ZONE, STACK_OVERRUN_NEED_MORE,
 * ILLEGAL_HA_CREATE_OPTION, INDEX_COLUMN_TOO_LONG, NOT_VALID_PASSWORD. Or one of its limits is too
 * low for it: OUT_OF_SORTMEMORY, LOCK_TABLE_FULL, CAPACITY_EXCEEDED
 */
const refusals: ReadonlySet<number> = new Set([
  1031, 1067, 1071, 1118, 1153, 1227, 1231, 1235, 1290, 1298, 1436, 1478, 1709, 1819, 1038, 1206,
  3170,
]);

/**
 * File and engine errors have many MySQL numbers, but their text names ENOSPC, EDQUOT or ENOMEM.
 */
const noDiskSpace = /\berr(?:or|no):? (?:28|122)\b|No space left|quota exceeded/i;
const noMemory = /\berr(?:or|no):? 12\b|Cannot allocate memory/i;
/** These errors quote a duplicate or a wrong value, which can be any text. */
const valueErrors: ReadonlySet<number> = new Set([1062, 1292, 1366, 1411, 1525, 1586, 1761, 1762]);
const unloadedPlugin = /^Plugin '([A-Za-z][A-Za-z0-9_]{0,63})' is not loaded/;

/**
 * Classifies an applier error. An unknown error counts as a difference in the data, for which a
 * rebuild from the log is tried once.
 */
export function classifyApplierError({
  number,
  error,
}: Pick<ApplierFailure, 'number' | 'error'>): ApplierErrorKind {
  for (const [lacks, numbers] of transientErrors) {
    if (numbers.includes(number)) return { kind: 'passing', lacks };
  }
  if (valueErrors.has(number)) return { kind: 'data' };
  if (noDiskSpace.test(error)) return { kind: 'passing', lacks: diskSpace };
  if (noMemory.test(error)) return { kind: 'passing', lacks: memory };
  if (relayLogErrors.has(number)) return { kind: 'relay-log' };
  if (missingFeatures.has(number) || refusals.has(number)) {
    return { kind: 'server', plugin: unloadedPlugin.exec(error)?.[1] ?? null };
  }
  return { kind: 'data' };
}

/** Whether a server gets past this error by starting from a later copy of the primary's data. */
export function isCuredByCopy(stop: { readonly kind: string; readonly number: number }): boolean {
  return stop.kind === 'data' || (stop.kind === 'server' && !missingFeatures.has(stop.number));
}

const workerPrefix =
  /^Worker \d+ failed executing transaction '[^']*' at (?:source|master) log .*?, end_log_pos \d+; /;
const statementError =
  /^Error '([\s\S]*)' on query\. Default database: '[^']*'\. Query: '([\s\S]*)'$/;
const rowsError =
  /^Could not execute (\w+) event on table ([\s\S]+?); ([\s\S]*?)(?:, Error_code: (?:MY-)?\d+)?; handler error [\s\S]*$/;

/** Parses the error message of `replication_applier_status_by_worker`. */
export function applierFailureOf(reported: {
  readonly gtid: string;
  readonly number: number;
  readonly message: string;
}): ApplierFailure {
  const { gtid, number } = reported;
  const message = reported.message.replace(workerPrefix, '');
  const [, error, statement] = statementError.exec(message) ?? [];
  if (error !== undefined) return { gtid, number, error, statement: statement ?? '' };
  const [, event, table, reason] = rowsError.exec(message) ?? [];
  if (reason === undefined) return { gtid, number, error: message, statement: '' };
  const position = Number(/end_log_pos (\d+)$/.exec(message)?.[1] ?? 0);
  return { gtid, number, error: reason, statement: `${event} on ${table}`, position };
}
