/** What stopped an applier, as its server tells. */
export interface ApplierFailure {
  /** The transaction that it could not apply; empty when the server does not name it. */
  readonly gtid: string;
  /** MySQL's error number. */
  readonly number: number;
  /** What went wrong, without where. */
  readonly error: string;
  /** The statement, or the kind of row event and its table; empty when the server does not tell. */
  readonly statement: string;
  /** The `end_log_pos` of a row event that failed. */
  readonly position?: number;
}

/** What passes when somebody frees some; nothing else is worth a try before that. */
export const room = 'room on its disk';
const memory = 'memory';

/**
 * CLIENT_QUERY_FAILURE_INVALID_NON_ROW_FORMAT: a session with all privileges has logged a statement
 * instead of its rows. It passes at the next try.
 */
export const statementRefused = 3944;

export type ApplierErrorKind =
  /** Room, memory, a lock: the same transaction passes later, on the same data. */
  | { readonly kind: 'passing'; readonly lacks: string }
  /** Of the copy that the server keeps of what it receives: a new one is made at each start. */
  | { readonly kind: 'relay-log' }
  /**
   * The program or its settings refuse what the primary accepted: other data would change nothing.
   */
  | { readonly kind: 'server'; readonly plugin: string | null }
  /** The data is not what the log was written on. */
  | { readonly kind: 'data' };

/** Numbers of MySQL's messages, by what there is too little of. */
const passing: readonly (readonly [lacks: string, numbers: readonly number[]])[] = [
  // DISK_FULL, RECORD_FILE_FULL, TEMP_FILE_WRITE_FAILURE, INNODB_UNDO_LOG_FULL
  [room, [1021, 1114, 1878, 3019]],
  // EE_OUTOFMEMORY, OUTOFMEMORY, OUT_OF_SORTMEMORY, OUT_OF_RESOURCES, CANT_CREATE_THREAD,
  // ENGINE_OUT_OF_MEMORY, STD_BAD_ALLOC_ERROR, CAPACITY_EXCEEDED, DA_OOM
  [memory, [5, 1037, 1038, 1041, 1135, 3015, 3044, 3170, 3950]],
  // LOCK_WAIT_TIMEOUT, LOCK_TABLE_FULL, LOCK_DEADLOCK, LOCK_NOWAIT,
  // CANNOT_LOCK_USER_MANAGEMENT_CACHES
  ['a lock', [1205, 1206, 1213, 3572, 3547]],
  // CON_COUNT_ERROR, TOO_MANY_USER_CONNECTIONS, TOO_MANY_CONCURRENT_TRXS
  ['a free connection', [1040, 1203, 1637]],
  // INNODB_ONLINE_LOG_TOO_BIG
  ['a quieter moment', [1799]],
  // SERVER_SHUTDOWN, ABORTING_CONNECTION, QUERY_INTERRUPTED, QUERY_TIMEOUT: somebody ended the
  // worker.
  ['another try', [1053, 1152, 1317, 3024, statementRefused]],
];

/**
 * BINLOG_FATAL_ERROR, RELAY_LOG_READ_FAILURE, RELAY_LOG_WRITE_FAILURE, MTA_INCONSISTENT_DATA,
 * REPLICA_AM_INIT_REPOSITORY; the same with the numbers of the server's own log.
 */
const ofTheRelayLog: ReadonlySet<number> = new Set([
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
 * ILLEGAL_HA_CREATE_OPTION, INDEX_COLUMN_TOO_LONG, NOT_VALID_PASSWORD
 */
const refusals: ReadonlySet<number> = new Set([
  1031, 1067, 1071, 1118, 1153, 1227, 1231, 1235, 1290, 1298, 1436, 1478, 1709, 1819,
]);

/**
 * Errors of files and engines that name the system's own number, ENOSPC or ENOMEM, whatever theirs
 * is.
 */
const noRoom = /\berr(?:or|no):? (?:28|122)\b|No space left|quota exceeded/i;
const noMemory = /\berr(?:or|no):? 12\b|Cannot allocate memory/i;
const unloadedPlugin = /^Plugin '([A-Za-z][A-Za-z0-9_]{0,63})' is not loaded/;

/**
 * What an applier's error is about. Whatever is not known to pass or to be the server's own is
 * taken for a difference of data, which is the one that a server rebuilt from the log can cure,
 * and is tried once.
 */
export function judgeApplierError({
  number,
  error,
}: Pick<ApplierFailure, 'number' | 'error'>): ApplierErrorKind {
  for (const [lacks, numbers] of passing) {
    if (numbers.includes(number)) return { kind: 'passing', lacks };
  }
  if (noRoom.test(error)) return { kind: 'passing', lacks: room };
  if (noMemory.test(error)) return { kind: 'passing', lacks: memory };
  if (ofTheRelayLog.has(number)) return { kind: 'relay-log' };
  if (missingFeatures.has(number) || refusals.has(number)) {
    return { kind: 'server', plugin: unloadedPlugin.exec(error)?.[1] ?? null };
  }
  return { kind: 'data' };
}

/** Whether a server gets past this error by starting from a later copy of the primary's data. */
export function isCuredByCopy(failure: Pick<ApplierFailure, 'number' | 'error'>): boolean {
  const { kind } = judgeApplierError(failure);
  return kind === 'data' || (kind === 'server' && refusals.has(failure.number));
}

const place =
  /^Worker \d+ failed executing transaction '[^']*' at (?:source|master) log .*?, end_log_pos \d+; /;
const ofStatement = /^Error '([\s\S]*)' on query\. Default database: '[^']*'\. Query: '([\s\S]*)'$/;
const ofRows =
  /^Could not execute (\w+) event on table ([\s\S]+?); ([\s\S]*?)(?:, Error_code: (?:MY-)?\d+)?; handler error [\s\S]*$/;

/** Takes apart what `replication_applier_status_by_worker` says in one sentence. */
export function applierFailureOf(said: {
  readonly gtid: string;
  readonly number: number;
  readonly message: string;
}): ApplierFailure {
  const { gtid, number } = said;
  const message = said.message.replace(place, '');
  const [, error, statement] = ofStatement.exec(message) ?? [];
  if (error !== undefined) return { gtid, number, error, statement: statement ?? '' };
  const [, event, table, reason] = ofRows.exec(message) ?? [];
  if (reason === undefined) return { gtid, number, error: message, statement: '' };
  const position = Number(/end_log_pos (\d+)$/.exec(message)?.[1] ?? 0);
  return { gtid, number, error: reason, statement: `${event} on ${table}`, position };
}
