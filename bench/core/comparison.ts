import type { Bar } from './bars.ts';
import type { Metric, Statistic } from './sample.ts';

/**
 * Describes how a comparison is reported, independently of how it is measured. Contenders and
 * measures have the same names as in the samples.
 */
export interface ComparisonPlan {
  /** The name on the command line, such as `commit`. */
  readonly name: string;
  readonly title: string;
  /**
   * The contenders in running order. The first is binraft, and ratios compare it with each other
   * one.
   */
  readonly contenders: readonly ContenderPlan[];
  readonly bars: readonly Bar[];
  readonly charts: readonly ChartPlan[];
  readonly table: TablePlan;
  /** The measure whose latencies are drawn in the terminal. */
  readonly headline?: { readonly title: string; readonly measure: string };
}

export interface ContenderPlan {
  readonly name: string;
  readonly title: string;
  /** True for configurations of this project. */
  readonly isOurs: boolean;
}

export interface TablePlan {
  /** The label of the varied parameter, such as `threads`. Empty if nothing is varied. */
  readonly x: string;
  /** The label of the distribution's values, such as `latency` or `write gap`. */
  readonly distribution: string;
  /** The number that ratios are taken of. */
  readonly ratioOf: Statistic;
}

/** A chart becomes the file `<comparison>-<name>.svg`. */
export type ChartPlan =
  /** A curve per contender: its throughput over x. */
  | {
      readonly kind: 'throughput';
      readonly name: string;
      readonly title: string;
      readonly measure: string;
    }
  /** A curve per contender: the cumulative distribution of its values. */
  | {
      readonly kind: 'distribution';
      readonly name: string;
      readonly title: string;
      readonly curves: readonly { readonly measure: string; readonly x: number }[];
    }
  /** A panel per metric, and in it a curve per contender: its median round, second by second. */
  | {
      readonly kind: 'timeline';
      readonly name: string;
      readonly title: string;
      readonly measure: string;
      readonly panels: readonly { readonly metric: Metric; readonly title: string }[];
      /** The actions, such as faults, that were applied to every contender. */
      readonly events: readonly { readonly second: number; readonly title: string }[];
    };
