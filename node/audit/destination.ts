/** How far an append has come. */
export interface Appended {
  readonly writtenBytes: number;
  /** Why the rest was not written; null if there is no rest. */
  readonly failure: unknown;
}

/** Where the lines of the audit log go. The caller awaits each call before it makes the next. */
export interface AuditDestination {
  /** Appends whole lines. Never rejects. */
  append(lines: Buffer): Promise<Appended>;
  /** Makes the appended lines durable. */
  sync(): Promise<void>;
  close(): Promise<void>;
}
