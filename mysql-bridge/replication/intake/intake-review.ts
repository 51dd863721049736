import type { EventCompletion } from '../../formats/binlog/completed-transaction.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { NumberingQuestion } from '../../formats/protocol/definition-question.ts';

/** A statement that must not commit. It is rolled back when its server starts again. */
export interface Rejection {
  readonly connectionId: number;
  /** For the client: what was refused, why, and what to do instead. */
  readonly reason: string;
  /** False if the primary gave no answer, so that the same statement may pass next time. */
  readonly isCertain: boolean;
  /** The scheduled event that has run the statement, with its schema. */
  readonly event: string | null;
}

export type ReviewVerdict =
  | { readonly kind: 'pass' }
  | ({ readonly kind: 'complete' } & EventCompletion)
  | ({ readonly kind: 'reject' } & Rejection);

/** Decides whether the log can take a transaction as MySQL has written it. See `../review/`. */
export interface IntakeReview {
  /**
   * Gets every payload of a primary, in order. Returns the verdict on its transaction for a first
   * payload, and null for later ones or if the transaction passes at once. Never rejects.
   */
  take(payload: EntryPayload): ReviewVerdict | Promise<ReviewVerdict> | null;
  /** A term as primary begins. Other servers may have changed any table since the last one. */
  begin(): void;
  /** Answers a session of the proxy that is about to number the rows of a table. */
  isOrdered(question: NumberingQuestion): boolean;
  close(): void;
}
