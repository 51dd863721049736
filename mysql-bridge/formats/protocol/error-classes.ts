import { ErrorNumber } from './error-numbers.ts';

// The classes of MySQL's errors that several callers act on. A caller adds its own errors to a
// class. A list that leaves out part of a class says why.

export const lockedAccountErrors: readonly number[] = [
  ErrorNumber.accountLocked,
  ErrorNumber.accountBlockedByPasswordLock,
];

/** The server refuses either the login or, for some clients, each statement after it. */
export const expiredPasswordErrors: readonly number[] = [
  ErrorNumber.mustChangePassword,
  ErrorNumber.mustChangePasswordLogin,
];

/** The account is missing, locked or expired, or the password is wrong. */
export const accountRefusals: readonly number[] = [
  ErrorNumber.dbAccessDenied,
  ErrorNumber.accessDenied,
  ErrorNumber.accessDeniedNoPassword,
  ErrorNumber.hostNotPrivileged,
  ErrorNumber.pluginNotLoaded,
  ...lockedAccountErrors,
  ...expiredPasswordErrors,
];

/**
 * The server refuses a login until an administrator acts: because of the account, or because of
 * the client's host or its way to connect, which a new account would not cure.
 */
export const loginRefusals: readonly number[] = [
  ...accountRefusals,
  ErrorNumber.hostIsBlocked,
  ErrorNumber.notSupportedAuthMode,
  ErrorNumber.secureTransportRequired,
];

/** The server is overloaded or shutting down, or the account is at a limit. A retry may succeed. */
export const temporaryRefusals: readonly number[] = [
  ErrorNumber.conCount,
  ErrorNumber.tooManyUserConnections,
  ErrorNumber.userLimitReached,
  ErrorNumber.outOfResources,
  ErrorNumber.cannotCreateThread,
  ErrorNumber.netReadError,
  ErrorNumber.netReadInterrupted,
  ErrorNumber.serverShutdown,
  ErrorNumber.serverOfflineMode,
];

/**
 * The account lacks a privilege. Some statements report that as `accessDenied`, which is left out
 * because it also means a wrong password.
 */
export const missingPrivilegeErrors: readonly number[] = [
  ErrorNumber.dbAccessDenied,
  ErrorNumber.tableAccessDenied,
  ErrorNumber.columnAccessDenied,
  ErrorNumber.routineAccessDenied,
  ErrorNumber.specificAccessDenied,
];

/** The server refuses a login or a statement until an administrator acts. */
export const accessRefusals: readonly number[] = [...loginRefusals, ...missingPrivilegeErrors];

/** A table or its schema does not exist. */
export const missingTableErrors: readonly number[] = [
  ErrorNumber.unknownDatabase,
  ErrorNumber.noSuchTable,
];

/** A schema, table, routine, trigger or event does not exist. */
export const missingObjectErrors: readonly number[] = [
  ...missingTableErrors,
  ErrorNumber.routineDoesNotExist,
  ErrorNumber.triggerDoesNotExist,
  ErrorNumber.eventDoesNotExist,
];

/** The statement has lost against the locks of another session. */
export const lockConflicts: readonly number[] = [
  ErrorNumber.lockWaitTimeout,
  ErrorNumber.lockDeadlock,
];
