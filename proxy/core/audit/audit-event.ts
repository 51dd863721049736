import type { AuditOutcome, AuditRecord } from '../../../base/audit-record.ts';

/** The state of a session that gives a statement its meaning. */
export interface StatementContext {
  /** The default schema; empty if there is none. */
  readonly schema: string;
  /** The name of the client's character set, or the id of one of its collations. */
  readonly characterSet: string | number;
}

export interface AuditEnding {
  readonly outcome: AuditOutcome;
  readonly error?: string;
}

/** What a session's machine knows of a record. The worker adds the time and the client. */
export interface AuditEvent extends StatementContext, AuditEnding {
  readonly kind: Exclude<AuditRecord['audit'], 'request'>;
  /** One character for each byte; null if there is no text. */
  readonly text: string | null;
  readonly gtid?: string | undefined;
  /** See `AuditRecord.unread`. */
  readonly isUnread?: boolean;
  /**
   * The server may have run another statement than `text`, so the log must say what `gtid` is. If
   * it has only rows, the event is recorded as it is (`keep`) or not at all (`drop`).
   */
  readonly doubt?: 'keep' | 'drop' | undefined;
}

/** Takes the events of one session. */
export interface AuditListener {
  /** Whether every statement of this user is recorded. */
  recordsAllOf(user: string): boolean;
  /** A login, or a command that may be recorded, has arrived. */
  began(): void;
  /** A command with a change goes to the server now. */
  changeSent(): void;
  /** The login or command is over. `lost` more of its events were too many to keep. */
  ended(events: readonly AuditEvent[], lost: number): void;
}
