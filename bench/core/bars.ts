import {
  ratioBetween,
  roundValues,
  type Series,
  type Statistic,
  type TurnSample,
} from './sample.ts';
import { pairByRound, type Spread, spreadOf } from './statistics.ts';

/** A performance target: a limit that one measured value must meet. */
export interface Bar {
  /** For example, `insert throughput, 16 threads, against semi-sync of equal durability`. */
  readonly title: string;
  readonly subject: BarSubject;
  readonly limit: { readonly kind: 'at least' | 'at most'; readonly value: number };
  /** The unit is empty for ratios. */
  readonly unit: '' | 'ms' | 'MiB';
}

/**
 * The value that a target applies to. `ratio` compares two contenders, as `ratioBetween` does.
 * `worst` takes the worst round.
 */
export type BarSubject =
  | {
      readonly kind: 'ratio';
      readonly statistic: Statistic;
      readonly ours: Series;
      readonly theirs: Series;
    }
  | { readonly kind: 'worst'; readonly statistic: Statistic; readonly ours: Series };

export interface Verdict {
  readonly bar: Bar;
  readonly outcome: 'met' | 'missed' | 'not measured';
  /** Null when not measured. */
  readonly value: Spread | null;
  /** The number of rounds from which the value is computed. */
  readonly count: number;
}

/**
 * Checks each target against the samples. A target whose contender did not run is `not measured`,
 * and never counts as met.
 */
export function evaluateBars(
  bars: readonly Bar[],
  samples: readonly TurnSample[],
): readonly Verdict[] {
  return bars.map((bar) => {
    const values = valuesOf(bar.subject, samples);
    const value =
      bar.subject.kind === 'ratio' ? ratioBetween(samples, bar.subject) : spreadOf(values);
    if (value === null) return { bar, outcome: 'not measured', value, count: 0 };
    const deciding = bar.subject.kind === 'worst' ? worst(bar, value) : value.median;
    const isMet = isWithin(deciding, bar.limit);
    const count = values.length;
    return { bar, outcome: isMet ? 'met' : 'missed', value: { ...value, median: deciding }, count };
  });
}

/** Whether even the best end of the interval misses the target, which chance cannot explain. */
export function isSurelyMissed({ bar, value }: Verdict): boolean {
  return value !== null && !isWithin(value.min, bar.limit) && !isWithin(value.max, bar.limit);
}

function valuesOf(subject: BarSubject, samples: readonly TurnSample[]): readonly number[] {
  switch (subject.kind) {
    case 'ratio': {
      const ours = roundValues(samples, subject.ours, subject.statistic);
      const theirs = roundValues(samples, subject.theirs, subject.statistic);
      return pairByRound(ours, theirs, (our, their) => our / their);
    }
    case 'worst':
      return roundValues(samples, subject.ours, subject.statistic).map(({ value }) => value);
  }
}

function worst(bar: Bar, value: Spread): number {
  return bar.limit.kind === 'at most' ? value.max : value.min;
}

function isWithin(value: number, limit: Bar['limit']): boolean {
  return limit.kind === 'at most' ? value <= limit.value : value >= limit.value;
}
