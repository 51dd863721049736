/**
 * A value as histories carry it: EDN and JSON flattened to one form. Keywords become strings
 * without their colon; lists, vectors and sets become arrays; maps become `Map`s; integers beyond
 * 2^53 become bigints.
 */
export type HistoryValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly HistoryValue[]
  | ReadonlyMap<HistoryValue, HistoryValue>;

/** A client has a number. Any other process, such as `nemesis`, has a name. */
export type ProcessName = number | string;

/** How an operation ended. `info`: nobody knows whether it happened. */
export type Outcome = 'ok' | 'fail' | 'info';

/**
 * One operation of one client: its call and its end. An operation without an end is `info`: it may
 * have taken effect at any time after its call, or never (Jepsen's "indeterminate"), whatever
 * `endAt` says. Jepsen retires its process; a checker must not rely on that.
 */
export interface Operation {
  /** The position in the list of operations, which is ordered by call. */
  readonly index: number;
  readonly process: ProcessName;
  /** The function: `read`, `write`, `cas`, `txn`, `add`, `transfer`, … */
  readonly f: string;
  readonly input: HistoryValue;
  /** Null unless `outcome` is `ok`. */
  readonly output: HistoryValue;
  readonly outcome: Outcome;
  /** The positions of the call and the end among all events. Without an end, it is Infinity. */
  readonly callAt: number;
  readonly endAt: number;
  /** Nanoseconds since the start of the run, if the file has them. Only reports use them. */
  readonly callNanos: number | null;
  readonly endNanos: number | null;
  /** Lines of the file, from 1, for messages. */
  readonly callLine: number;
  readonly endLine: number | null;
}

/** The operations in the order of their calls. Those of the nemesis are shown, but not checked. */
export interface History {
  readonly operations: readonly Operation[];
  readonly nemesis: readonly Operation[];
}
