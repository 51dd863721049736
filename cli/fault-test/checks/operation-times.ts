import type { Operation, Outcome } from '../../check-history/history.ts';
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

/** Shorter gaps also occur between the writes of a slow load. */
export const notablePauseMs = 500;

/**
 * The times at which writes got through, in ascending order. A write from before a pause does not
 * end the pause: its client may get OK as soon as the log has decided it, before a new primary
 * accepts writes.
 */
export function writeTimes(operations: readonly EndedOperation[]): readonly number[] {
  const writes = operations.filter((one) => one.isWrite && one.outcome === 'ok');
  const times: number[] = [];
  for (const { endMs, latencyMs } of writes.sort((one, other) => one.endMs - other.endMs)) {
    const pausedMs = (times.at(-1) ?? endMs) + notablePauseMs;
    if (endMs < pausedMs || endMs - latencyMs >= pausedMs) times.push(endMs);
  }
  return times;
}
