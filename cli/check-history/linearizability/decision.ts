/** The result of a linearizability check. */
export type Decision =
  | { readonly kind: 'linearizable'; readonly steps: number }
  /** The history is linearizable only until just before the end of `blockedRow`. */
  | { readonly kind: 'impossible'; readonly blockedRow: number; readonly steps: number }
  | { readonly kind: 'undecided'; readonly reason: string; readonly steps: number };
