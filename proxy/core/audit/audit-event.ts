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
  /** What the server has reported as committed by this statement. */
  readonly gtid?: string | undefined;
  /** See `AuditRecord.addedGtids`. */
  readonly addedGtids?: readonly string[];
  /** See `AuditRecord.unread`. */
  readonly isUnread?: boolean;
  /**
   * Why only the Raft log can say what the statement has changed. `text`: the server may have run
   * another statement than `text`. `rows`: the same, and the result was a set of rows, which does
   * not always name a GTID. `inside`: it has called a procedure.
   */
  readonly doubt?: 'text' | 'rows' | 'inside' | undefined;
  /** The event is not recorded, unless its doubt remains. */
  readonly isUnwanted?: boolean;
}

/** The records of a login or a command, before they are compared with the Raft log. */
export interface AuditedEnd {
  readonly events: readonly AuditEvent[];
  /** How many more events were too many to keep. */
  readonly lost?: number;
  /** How many statements the server has run or may run. The default is none. */
  readonly ran?: 'one' | 'several' | undefined;
  /** The session has ended, and the server may go on with the command. */
  readonly isAbandoned?: boolean;
}

/** Takes the events of one session. */
export interface AuditListener {
  /** Whether every statement of this user is recorded. */
  recordsAllOf(user: string): boolean;
  /** A login, or a command that may be recorded, has arrived. */
  began(): void;
  /** A command with a change goes to the server now. */
  changeSent(): void;
  /** The login, the command or the session is over. */
  ended(end: AuditedEnd): void;
}
