import type { Operation } from './history.ts';

/** A violation of the model, with the smallest part of the history that shows it. */
export interface Anomaly {
  /** As the literature names it: `G-single`, `lost-update`, `nonlinearizable`, `wrong-total`, … */
  readonly name: string;
  /** For a person: what was seen, and why no correct system shows it. */
  readonly explanation: string;
  /** The operations that show the anomaly, in the order of the explanation. */
  readonly operations: readonly Operation[];
  /**
   * For a cycle: why each operation comes before the next, `operations.length` of them. Empty
   * otherwise.
   */
  readonly steps: readonly string[];
}

export type Verdict =
  | { readonly kind: 'valid'; readonly counts: ReadonlyMap<string, number> }
  | {
      readonly kind: 'invalid';
      readonly anomalies: readonly Anomaly[];
      readonly counts: ReadonlyMap<string, number>;
    }
  /** It would take more memory or steps than allowed: neither yes nor no. */
  | { readonly kind: 'undecided'; readonly reason: string };

/** A consistency model that checks a whole history. It is deterministic, and obeys the limits. */
export interface Model {
  readonly name: string;
  /** Throws `HistoryOperationError` for an operation or a value that the model does not know. */
  check(operations: readonly Operation[], limits: CheckLimits): Verdict;
}

export interface CheckLimits {
  /** Past it a search gives up with `undecided`. */
  readonly memoryBytesMax: number;
  readonly stepsMax: number;
}
