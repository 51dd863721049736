import { AssertionFailure } from './assert.ts';
import { OperationalError } from './errors.ts';

/**
 * The reasons for which a process exits by itself, each with its exit status. The statuses are
 * stable, because a supervisor may act on them. See docs/reference/errors.md.
 */
export const FatalReason = {
  CONFIG_INVALID: 10,
  PORT_TAKEN: 11,
  DATA_FOREIGN: 12,
  DATA_IN_USE: 13,
  DATA_NOT_WRITABLE: 14,
  DISK_FULL: 15,
  MYSQL_NOT_FOUND: 16,
  MYSQL_VERSION: 17,
  MYSQL_SETTING_UNSAFE: 18,
  LOG_STORE_CORRUPT: 19,
  LOG_STORE_FAILED: 20,
  BINLOG_UNDECIDABLE: 21,
  MYSQL_INIT_FAILED: 22,
  START_TIMEOUT: 23,
  SNAPSHOT_STUCK: 24,
  DATA_MISSING: 25,
  NODE_TOO_OLD: 26,
} as const;
export type FatalReason = keyof typeof FatalReason;

/** The process cannot run in this environment. Only the top level catches this, and exits. */
export class FatalError extends OperationalError {
  override readonly name = 'FatalError';
  readonly exitStatus: number;

  constructor(reason: FatalReason, message: string, options: { readonly cause?: unknown } = {}) {
    super(reason, message, { cause: options.cause });
    this.exitStatus = FatalReason[reason];
  }
}

/**
 * Call this in a `catch` that treats every error as temporary. It rethrows an `AssertionFailure` as
 * an uncaught exception, which ends the process.
 */
export function endOnAssertion(thrown: unknown): void {
  if (!(thrown instanceof AssertionFailure)) return;
  queueMicrotask(() => {
    throw thrown;
  });
}
