import type { ClientErrorCode } from './client-error.ts';
import type { StatementKind } from './statement-kind.ts';

/** Whether the log has a transaction of the session's connection since its command began. */
export type LogVerdict = 'committed' | 'absent' | 'unknown';

/** A command that was with the primary when the session lost that server. */
export interface LostCommand {
  /** `other` for several statements in one command. */
  readonly kind: StatementKind;
  /** A transaction was open when the command was sent, or the command opened one. */
  readonly inTransaction: boolean;
}

/**
 * Returns the response to a lost command, once the log has been searched for a transaction of its
 * connection. A found transaction proves completion only for a single COMMIT or autocommit write.
 */
export function outcomeOf(command: LostCommand, verdict: LogVerdict): ClientErrorCode | 'ok' {
  if (verdict === 'absent')
    return command.inTransaction ? 'PROXY_TRANSACTION_ROLLED_BACK' : 'PROXY_NOT_EXECUTED';
  if (verdict === 'unknown') return 'PROXY_OUTCOME_UNKNOWN';
  if (command.kind === 'commit') return 'ok';
  const isOneWrite = command.kind === 'write' && !command.inTransaction;
  return isOneWrite ? 'PROXY_COMMITTED' : 'PROXY_OUTCOME_UNKNOWN';
}
