import { assertNever } from '../../../base/assert.ts';

/** The isolation levels, strongest first. */
export const consistencyLevels = [
  'strict-serializable',
  'serializable',
  'snapshot-isolation',
  'repeatable-read',
  'read-committed',
] as const;

/**
 * The levels as Adya defines them, not as a database calls its own: MySQL's REPEATABLE READ is
 * weaker than `repeatable-read`.
 */
export type Consistency = (typeof consistencyLevels)[number];

/** Everything this model can find, worst first: the order in which anomalies are reported. */
export const anomalyNames = [
  'garbage-read',
  'duplicate-elements',
  'incompatible-order',
  'internal',
  'future-read',
  'G1a',
  'dirty-update',
  'G1b',
  'G0',
  'G1c',
  'lost-update',
  'G-single',
  'G-nonadjacent',
  'G2-item',
  'G0-realtime',
  'G1c-realtime',
  'G-single-realtime',
  'G-nonadjacent-realtime',
  'G2-item-realtime',
] as const;

export type AnomalyName = (typeof anomalyNames)[number];

/**
 * The rules in which the levels differ. All levels forbid reads of aborted, intermediate or
 * unwritten values, contradictory version orders, and cycles of `ww` and `wr` (Adya, *Weak
 * Consistency*, 1999: PL-2).
 */
export interface ConsistencyRules {
  /**
   * Which cycles with anti-dependencies (`rw`) are forbidden. `apart` means those without two
   * adjacent ones, which is exactly what snapshot isolation excludes (Cerone & Gotsman, *Analysing
   * Snapshot Isolation*, PODC 2016).
   */
  readonly antiDependencies: 'none' | 'apart' | 'any';
  /** Reads are repeatable, apart from the transaction's own appends, and no update is lost. */
  readonly stableReads: boolean;
  /** A transaction that ended before another began comes before it. */
  readonly realTime: boolean;
}

/**
 * Adya's PL-2.99 (`repeatable-read`) differs from PL-3 only in predicate anti-dependencies. Lists
 * have no predicates, so `repeatable-read` and `serializable` forbid the same here.
 */
export function rulesOf(consistency: Consistency): ConsistencyRules {
  switch (consistency) {
    case 'strict-serializable':
      return { antiDependencies: 'any', stableReads: true, realTime: true };
    case 'serializable':
    case 'repeatable-read':
      return { antiDependencies: 'any', stableReads: true, realTime: false };
    case 'snapshot-isolation':
      return { antiDependencies: 'apart', stableReads: true, realTime: false };
    case 'read-committed':
      return { antiDependencies: 'none', stableReads: false, realTime: false };
    default:
      return assertNever(consistency);
  }
}
