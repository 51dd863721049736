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
}

export type CapturedRead = Omit<SampledRead, 'shape'>;

/**
 * Counts a read that begins. Returns null unless a sample is due, and otherwise the function that
 * takes the read once it has succeeded.
 */
export type SampleRead = () => ((read: CapturedRead) => void) | null;

/** The primary's proxy samples no slower read, and a replica gives a read no more time. */
export const readMsMax: number = scaledDeadline(250);

/** What the proxy has seen since its previous report. */
export interface ReadSamples {
  readonly reads: readonly SampledRead[];
  /** The number of all reads, sampled or not. */
  readonly count: number;
}
