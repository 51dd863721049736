import { ErrorNumber } from '../../../formats/protocol/error-numbers.ts';

// Parses and classifies the errors that stop a replica's applier. The lists say what cures a
// replica, so they stay apart from the classes for clients in `error-classes.ts`: an applier does
// not log in, and a table that it misses is a difference in the data.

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
export const diskSpace = 'free disk space';
const memory = 'memory';

/**
 * A session with all privileges has logged a statement instead of its rows. The next attempt
 * succeeds.
 */
export const statementRefused: number = ErrorNumber.statementNotInRowFormat;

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
  [
    diskSpace,
    [
      ErrorNumber.diskFull,
      ErrorNumber.recordFileFull,
      ErrorNumber.tempFileWriteFailure,
      ErrorNumber.innodbUndoLogFull,
      ErrorNumber.diskFullNowait,
      ErrorNumber.noSessionTemp,
      ErrorNumber.serverRecordFileFull,
      ErrorNumber.serverDiskFullNowait,
    ],
  ],
  // On a full disk, CREATE TABLESPACE fails without naming the cause.
  ['disk space, or a free path for the file', [ErrorNumber.createFilegroupFailed]],
  [
    memory,
    [
      ErrorNumber.systemOutOfMemory,
      ErrorNumber.outOfMemory,
      ErrorNumber.outOfResources,
      ErrorNumber.cannotCreateThread,
      ErrorNumber.engineOutOfMemory,
      ErrorNumber.stdBadAlloc,
      ErrorNumber.diagnosticsOutOfMemory,
    ],
  ],
  [
    'a lock',
    [
      ErrorNumber.lockWaitTimeout,
      ErrorNumber.lockDeadlock,
      ErrorNumber.lockNowait,
      ErrorNumber.cannotLockUserManagementCaches,
    ],
  ],
  [
    'a free connection',
    [ErrorNumber.conCount, ErrorNumber.tooManyUserConnections, ErrorNumber.tooManyConcurrentTrxs],
  ],
  ['fewer concurrent writes', [ErrorNumber.innodbOnlineLogTooBig]],
  // Somebody ended the worker.
  [
    'another try',
    [
      ErrorNumber.serverShutdown,
      ErrorNumber.abortingConnection,
      ErrorNumber.queryInterrupted,
      ErrorNumber.queryTimeout,
      statementRefused,
    ],
  ],
];

/** The last four are the numbers that these errors have in the error log. */
const relayLogErrors: ReadonlySet<number> = new Set([
  ErrorNumber.binlogFatalError,
  ErrorNumber.relayLogReadFailure,
  ErrorNumber.relayLogWriteFailure,
  ErrorNumber.mtaInconsistentData,
  ErrorNumber.replicaAmInitRepository,
  ErrorNumber.replicaFatalError,
  ErrorNumber.replicaRelayLogReadFailure,
  ErrorNumber.replicaRelayLogWriteFailure,
  ErrorNumber.serverReplicaAmInitRepository,
]);

/**
 * The server lacks something that it would also need for a copy of the primary's data. MySQL
 * reports the function of a missing component as a missing routine.
 */
const missingFeatures: ReadonlySet<number> = new Set([
  ErrorNumber.unknownCharacterSet,
  ErrorNumber.cantOpenLibrary,
  ErrorNumber.cantFindDlEntry,
  ErrorNumber.functionNotDefined,
  ErrorNumber.unknownSystemVariable,
  ErrorNumber.unknownCollation,
  ErrorNumber.unknownStorageEngine,
  ErrorNumber.routineDoesNotExist,
  ErrorNumber.pluginNotLoaded,
  ErrorNumber.disabledStorageEngine,
  ErrorNumber.tablespaceCannotEncrypt,
  ErrorNumber.cannotFindKeyInKeyring,
]);

/**
 * The server refuses the statement itself, or one of its limits is too low for it. For example,
 * the binlog does not carry the `sort_buffer_size` of a session.
 */
const refusals: ReadonlySet<number> = new Set([
  ErrorNumber.unsupportedByEngine,
  ErrorNumber.invalidDefault,
  ErrorNumber.tooLongKey,
  ErrorNumber.tooBigRowSize,
  ErrorNumber.netPacketTooLarge,
  ErrorNumber.specificAccessDenied,
  ErrorNumber.wrongValueForVar,
  ErrorNumber.notSupportedYet,
  ErrorNumber.optionPreventsStatement,
  ErrorNumber.unknownTimeZone,
  ErrorNumber.stackOverrunNeedMore,
  ErrorNumber.createOptionUnsupportedByEngine,
  ErrorNumber.indexColumnTooLong,
  ErrorNumber.notValidPassword,
  ErrorNumber.outOfSortMemory,
  ErrorNumber.lockTableFull,
  ErrorNumber.capacityExceeded,
]);

/**
 * File and engine errors have many MySQL numbers, but their text names ENOSPC, EDQUOT or ENOMEM,
 * or an engine's own code for them.
 */
const noDiskSpace =
  /\berr(?:or|no):? (?:28|122|135|136|189|204|205)\b|No space left|quota exceeded/i;
const noMemory = /\berr(?:or|no):? (?:12|128|194)\b|Cannot allocate memory/i;
/** These errors quote a duplicate or a wrong value, which can be any text. */
const valueErrors: ReadonlySet<number> = new Set([
  ErrorNumber.dupEntry,
  ErrorNumber.truncatedWrongValue,
  ErrorNumber.truncatedWrongValueForField,
  ErrorNumber.wrongValueForType,
  ErrorNumber.wrongValue,
  ErrorNumber.dupEntryWithKeyName,
  ErrorNumber.foreignDuplicateKeyWithChildInfo,
  ErrorNumber.foreignDuplicateKeyWithoutChildInfo,
]);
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
