import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';

/** The names in `ErrorNumber` that are not MySQL's own in camel case. */
const symbols: Readonly<Record<string, string>> = {
  systemOutOfMemory: 'EE_OUTOFMEMORY',
  unsupportedByEngine: 'ER_ILLEGAL_HA',
  noDatabase: 'ER_NO_DB_ERROR',
  unknownCommand: 'ER_UNKNOWN_COM_ERROR',
  unknownDatabase: 'ER_BAD_DB_ERROR',
  unknownTable: 'ER_BAD_TABLE_ERROR',
  unknownColumn: 'ER_BAD_FIELD_ERROR',
  identifierTooLong: 'ER_TOO_LONG_IDENT',
  cannotCreateThread: 'ER_CANT_CREATE_THREAD',
  keyDoesNotExist: 'ER_KEY_DOES_NOT_EXITS',
  subqueryHasSeveralRows: 'ER_SUBQUERY_NO_1_ROW',
  cannotBePrepared: 'ER_UNSUPPORTED_PS',
  routineAlreadyExists: 'ER_SP_ALREADY_EXISTS',
  routineDoesNotExist: 'ER_SP_DOES_NOT_EXIST',
  triggerAlreadyExists: 'ER_TRG_ALREADY_EXISTS',
  triggerDoesNotExist: 'ER_TRG_DOES_NOT_EXIST',
  routineAccessDenied: 'ER_PROCACCESS_DENIED_ERROR',
  accountOperationFailed: 'ER_CANNOT_USER',
  stringTooLong: 'ER_WRONG_STRING_LENGTH',
  createOptionUnsupportedByEngine: 'ER_ILLEGAL_HA_CREATE_OPTION',
  pluginNotLoaded: 'ER_PLUGIN_IS_NOT_LOADED',
  relayLogReadFailure: 'ER_SLAVE_RELAY_LOG_READ_FAILURE',
  relayLogWriteFailure: 'ER_SLAVE_RELAY_LOG_WRITE_FAILURE',
  accountLocked: 'ER_ACCOUNT_HAS_BEEN_LOCKED',
  cantStopReplicaDuringBackup: 'ER_RPL_CANT_STOP_REPLICA_WHILE_LOCKED_BACKUP',
  schemaAccessRestricted: 'ER_DB_ACCESS_DENIED',
  statementNotInRowFormat: 'ER_CLIENT_QUERY_FAILURE_INVALID_NON_ROW_FORMAT',
  diagnosticsOutOfMemory: 'ER_DA_OOM',
  accountBlockedByPasswordLock: 'ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_PASSWORD_LOCK',
};

function letters(name: string): string {
  return name
    .replace(/^ER_/, '')
    .replaceAll('_', '')
    .toLowerCase()
    .replace(/error$/, '');
}

/** The entries of `ErrorNumber` that a table of MySQL's symbols contradicts. */
export function misnamedErrors(
  symbolOf: (number: number) => string | undefined,
  isChecked: (number: number) => boolean,
): readonly string[] {
  return Object.entries(ErrorNumber)
    .filter(([, number]) => isChecked(number))
    .filter(([name, number]) => letters(symbols[name] ?? name) !== letters(symbolOf(number) ?? ''))
    .map(([name, number]) => `${name}: ${number} is ${symbolOf(number)}`);
}
