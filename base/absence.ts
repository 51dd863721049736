import type { Clock } from './clock.ts';

/** Enough for the reboot of a host. */
export const absenceMsMax: number = 5 * 60_000;
const workFactor = 10;

/** How long a job waits for an absent node. One that has little to lose fails soon. */
export function absenceMsAfter(workedMs: number): number {
  return Math.min(absenceMsMax, workFactor * workedMs);
}

/** Decides whether a job, which begins now, goes on waiting for a node that does not answer. */
export class AbsenceWait {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #begunMs: number;
  #absentSinceMs: number | null = null;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#begunMs = clock.monotonicMs();
  }

  answered(): void {
    this.#absentSinceMs = null;
  }

  /** Call this after each failure. */
  mayRetry(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#absentSinceMs ??= nowMs;
    return nowMs - this.#absentSinceMs < absenceMsAfter(this.#absentSinceMs - this.#begunMs);
  }
}
