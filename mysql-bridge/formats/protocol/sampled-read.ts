import { scaledDeadline } from '../../../base/deadline.ts';

/**
 * A read that the primary has answered, with all that another server needs to repeat it. Texts have
 * one character for each byte. It holds users' data, so it belongs in no log, status or report.
 */
export interface SampledRead {
  /** Equal for statements that differ only in their values. */
  readonly shape: number;
  /** In UTF-8; empty if the session had no default schema. */
  readonly schema: string;
  /** The assignments of a SET statement, for the variables that decide how `sql` is read. */
  readonly settings: string;
  readonly sql: string;
  /**
   * Null unless the statement was prepared. Otherwise the parameters of COM_STMT_EXECUTE, from
   * their count on, as a client with query attributes sends them, and always with their types.
   */
  readonly parameters: string | null;
  /** Whether the primary has returned a row, and how long it took. */
  readonly hasRows: boolean;
  readonly tookMs: number;
}

export type CapturedRead = Omit<SampledRead, 'shape' | 'tookMs'>;

/** Copies a read that has ended. Returns null if no replica can repeat it. */
export type CopyRead = () => CapturedRead | null;

/** Takes a statement that may have read tables, with null if no replica can repeat it. */
export type ReportRead = (copy: CopyRead | null) => void;

/**
 * Starts the timing of a statement; returns null while the sampling is off. Call the result if the
 * statement has succeeded. That returns null unless the statement's text is to be examined.
 */
export type SampleRead = () => ((isQuery: boolean) => ReportRead | null) | null;

/** The primary's proxy samples no slower read, and a replica gives a read no more time. */
export const readMsMax: number = scaledDeadline(250);

/** What the proxy has seen since its previous report. */
export interface ReadSamples {
  readonly reads: readonly SampledRead[];
  /** The number of statements that have read tables, sampled or not. Under load, an estimate. */
  readonly count: number;
  /** The time that they took together, and the part of it that no replica could repeat. */
  readonly tookMs: number;
  readonly unrepeatableMs: number;
}
