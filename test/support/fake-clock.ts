import type { Clock } from '../../base/clock.ts';

interface Timer {
  atMs: number;
  readonly fire: () => void;
  /** Null for a timer that fires once. */
  readonly everyMs: number | null;
}

/**
 * A clock that moves only when the test advances it. Timers fire in order of their due times, and
 * in creation order if these are equal.
 */
export class FakeClock implements Clock {
  /** Sets the wall clock, and not the monotonic one. */
  wallAheadMs = 0;
  #nowMs = 1000;
  readonly #timers = new Set<Timer>();

  /** The number of timers that have neither fired nor been stopped. */
  get timers(): number {
    return this.#timers.size;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#nowMs + this.wallAheadMs;
  }

  delay(ms: number, options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    const { signal } = options;
    if (signal?.aborted) return Promise.reject(signal.reason);
    return new Promise((resolve, reject) => {
      const timer = { atMs: this.#nowMs + ms, fire: resolve, everyMs: null };
      this.#timers.add(timer);
      signal?.addEventListener('abort', () => {
        if (this.#timers.delete(timer)) reject(signal.reason);
      });
    });
  }

  every(ms: number, callback: () => void): () => void {
    const timer = { atMs: this.#nowMs + ms, fire: callback, everyMs: ms };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  /** Advances the clock by `ms`, and fires each timer at its due time. */
  advance(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (let timer = this.#next(endMs); timer !== null; timer = this.#next(endMs)) {
      this.#nowMs = Math.max(this.#nowMs, timer.atMs);
      this.#fire(timer);
    }
    this.#nowMs = endMs;
  }

  /** Imitates a paused process: the time jumps, and then each overdue timer fires once. */
  jump(ms: number): void {
    this.#nowMs += ms;
    for (const timer of [...this.#timers]) {
      if (timer.atMs <= this.#nowMs) this.#fire(timer);
    }
  }

  #fire(timer: Timer): void {
    if (timer.everyMs === null) this.#timers.delete(timer);
    else timer.atMs = this.#nowMs + timer.everyMs;
    timer.fire();
  }

  #next(endMs: number): Timer | null {
    const due = [...this.#timers].filter((timer) => timer.atMs <= endMs);
    return due.reduce<Timer | null>(
      (first, timer) => (first === null || timer.atMs < first.atMs ? timer : first),
      null,
    );
  }
}
