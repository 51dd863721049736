import type { ComparisonPlan, ContenderPlan } from '../core/comparison.ts';
import type { RecoveryEvent } from '../core/recovery.ts';
import type { Turn } from '../environment.ts';
import type { LoadPlan } from '../slices/loads.ts';
import type { ToolName } from '../tools.ts';

/** A set of contenders that are measured alternately for several rounds. */
export interface Comparison extends ComparisonPlan {
  readonly contenders: readonly [Contender, ...Contender[]];
  /** Programs besides MySQL, found before anything is started. */
  readonly tools: readonly ToolName[];
  /** Its own number of rounds, in place of that in the options. */
  readonly rounds?: number;
  /** The run fails if the whole interval of a value misses its bar. */
  readonly hasBindingBars?: boolean;
}

export type Contender = TurnContender | SliceContender;

interface ContenderNeeds extends ContenderPlan {
  /** Programs that only this contender needs. */
  readonly tools?: readonly ToolName[];
  /** About how long it takes in each round, for the first guess of the time left. */
  readonly turnSeconds: number;
  /**
   * Marks a minimal program that shows the best possible speed of a design. It runs only on
   * request.
   */
  readonly isLimit?: boolean;
  /** Runs only if `--peers` names it. */
  readonly isOnRequest?: boolean;
}

/** Its system keeps running beside the others, and gets loads of sysbench in short slices. */
export interface SliceContender extends ContenderNeeds {
  readonly slices: LoadPlan;
}

/** For faults and long actions. Each turn starts on fresh data, and has the machine to itself. */
export interface TurnContender extends ContenderNeeds {
  /** Records samples in the turn. An error ends only this turn, and is reported in the results. */
  run(turn: Turn): Promise<void>;
}

/** The command-line options that all comparisons share. */
export interface ComparisonOptions {
  readonly threads: readonly number[];
  /** The numbers of concurrent clients in loads without MySQL. SQL loads use `threads`. */
  readonly clients: readonly number[];
  /** The duration of each load. */
  readonly seconds: number;
  readonly rounds: number;
  /** The number of faults of each kind, summed over all rounds. */
  readonly faults: number;
  /** The changes of primary that `recovery` measures. */
  readonly events: readonly RecoveryEvent[];
  /** The rounds of `recovery`. It has more by default, because each has an event only once. */
  readonly recoveryRounds: number;
  /** How long binraft works in `commit` before it is measured. */
  readonly warmUpSeconds: number;
  /** `commit` imitates neither distance nor slow syncs. */
  readonly isLoopbackOnly: boolean;
  /** `commit` measures inserts only. */
  readonly isQuick: boolean;
}

export type MakeComparison = (options: ComparisonOptions) => Comparison;
