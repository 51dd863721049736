import type { Clock } from './clock.ts';
import { withinDeadline } from './within-deadline.ts';

/** A value that changes whenever some work advances, such as a byte count. Null if unknown. */
export type ProgressValue = string | number | null;

/**
 * A deadline for work whose duration grows with the data. It passes when the work has made no
 * progress for `stallMs`, however long the work has taken.
 */
export class ProgressDeadline {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #stallMs: number;
  #advancedMs: number;
  #value: ProgressValue = null;

  constructor(stallMs: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#stallMs = stallMs;
    this.#advancedMs = clock.monotonicMs();
  }

  /** The time since the last progress, or since the start. */
  get stalledMs(): number {
    return this.#clock.monotonicMs() - this.#advancedMs;
  }

  get hasPassed(): boolean {
    return this.stalledMs >= this.#stallMs;
  }

  /** Records progress. */
  advance(): void {
    this.#advancedMs = this.#clock.monotonicMs();
  }

  /** Records progress if `value` is known, and differs from the last known value. */
  observe(value: ProgressValue): void {
    if (value === null || value === this.#value) return;
    this.#value = value;
    this.advance();
  }
}

export interface ProgressOptions {
  readonly stallMs: number;
  /** Polled while the work runs. It must not hang. A rejection counts as no progress. */
  readonly progress: () => ProgressValue | Promise<ProgressValue>;
  readonly clock: Clock;
}

const pollMsMax = 1000;

/**
 * Like `withinDeadline`, for work that shows progress: true once `work` is done, false when it has
 * stalled. Rejects as `work` does. The caller must end work that has stalled.
 */
export async function whileProgressing(
  work: Promise<unknown>,
  { stallMs, progress, clock }: ProgressOptions,
): Promise<boolean> {
  const deadline = new ProgressDeadline(stallMs, clock);
  const pollMs = Math.min(pollMsMax, stallMs / 4);
  let isSettled = false;
  const done = work
    .then(() => undefined)
    .finally(() => {
      isSettled = true;
    });
  while (!(await withinDeadline(done, pollMs, clock))) {
    deadline.observe(await Promise.try(progress).catch(() => null));
    if (deadline.hasPassed && !isSettled) return false;
  }
  return true;
}
