import type { Operation, Outcome } from '../../history/history.ts';
import { isWrite } from '../load/is-write.ts';

/** The input for rates, latencies and pauses. Times are milliseconds since the load began. */
export interface EndedOperation {
  readonly endMs: number;
  readonly latencyMs: number;
  readonly outcome: Outcome;
  readonly isWrite: boolean;
  /** The write adds a unique row, which the final read must find. */
  readonly isInsert?: boolean;
  readonly workload: string;
}

const nanosPerMs = 1e6;

/** An operation that never ended counts as unknown at the time of its call. */
export function endedOperations(
  operations: readonly Operation[],
  workload: string,
): readonly EndedOperation[] {
  return operations.map((operation) => {
    const callNanos = operation.callNanos ?? 0;
    const endNanos = operation.endNanos ?? callNanos;
    return {
      endMs: endNanos / nanosPerMs,
      latencyMs: (endNanos - callNanos) / nanosPerMs,
      outcome: operation.outcome,
      isWrite: isWrite(operation),
      isInsert: operation.f === 'add',
      workload,
    };
  });
}

/** The end times of the successful operations, in ascending order. */
export function okTimes(operations: readonly EndedOperation[]): readonly number[] {
  return operations
    .filter(({ outcome }) => outcome === 'ok')
    .map(({ endMs }) => endMs)
    .sort((one, other) => one - other);
}

/** The number of times per second that lie in the interval. */
export function ratePerSecond(ascending: readonly number[], fromMs: number, toMs: number): number {
  const count = firstAtLeast(ascending, toMs) - firstAtLeast(ascending, fromMs);
  return (count * 1000) / Math.max(1, toMs - fromMs);
}

/** The index of the first element that is at least `value`, or the length if there is none. */
export function firstAtLeast(ascending: readonly number[], value: number): number {
  let low = 0;
  let high = ascending.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((ascending[middle] ?? 0) < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function secondsText(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
