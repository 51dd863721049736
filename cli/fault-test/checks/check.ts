import type { Anomaly } from '../../check-history/verdict.ts';

/** One requirement of a run, and whether it was met. */
export interface Check {
  readonly group: 'history' | 'convergence' | 'availability' | 'non-vacuity' | 'clients';
  readonly name: string;
  readonly outcome: 'held' | 'violated' | 'undecided';
  /** One line for the table of checks. */
  readonly summary: string;
  readonly counts: Readonly<Record<string, number>>;
  /** One sentence for each violation. */
  readonly violations: readonly string[];
  /** The anomalies that a history checker found, with their operations. */
  readonly anomalies: readonly Anomaly[];
}

export function simpleCheck(
  given: Pick<Check, 'group' | 'name' | 'summary' | 'violations'> & Pick<Partial<Check>, 'counts'>,
): Check {
  const outcome = given.violations.length === 0 ? 'held' : 'violated';
  return { counts: {}, ...given, outcome, anomalies: [] };
}

/** Whether every check held. An undecided check did not hold. */
export function allChecksHeld(checks: readonly Check[]): boolean {
  return checks.length > 0 && checks.every(({ outcome }) => outcome === 'held');
}
