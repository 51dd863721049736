import type { CheckedRun } from './check-run.ts';
import { notablePauseMs, writeTimes } from './operation-times.ts';

/** A time in which no new write was acknowledged. `atMs` counts from the start of the load. */
export interface WritePause {
  readonly atMs: number;
  readonly ms: number;
  /** The faults that were in effect at some time during the pause. */
  readonly faults: readonly string[];
}

const pausesMax = 1000;

/**
 * The longest pause, followed by the other notable ones in descending order. A pause that had not
 * ended when the load stopped counts up to that time.
 */
export function pausesOf({
  operations,
  faults,
  stoppedMs,
}: Pick<CheckedRun, 'operations' | 'faults' | 'stoppedMs'>): readonly WritePause[] {
  const writes = writeTimes(operations);
  return (writes.length === 0 ? [0] : writes)
    .map((fromMs, index) => ({ fromMs, ms: (writes[index + 1] ?? stoppedMs) - fromMs }))
    .sort((one, other) => other.ms - one.ms)
    .filter(({ ms }, rank) => rank === 0 || (ms >= notablePauseMs && rank < pausesMax))
    .map(({ fromMs, ms }) => ({
      atMs: Math.round(fromMs),
      ms: Math.round(ms),
      faults: faults
        .filter(({ beginMs, endMs }) => beginMs <= fromMs + ms && (endMs ?? stoppedMs) >= fromMs)
        .map(({ headline, name }) => headline ?? name),
    }));
}
