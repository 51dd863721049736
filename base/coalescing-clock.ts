import { after, type Clock } from './clock.ts';
import { beatMs } from './scheduler.ts';

/** Shorter delays are part of some work in progress, which must not become slower. */
const sharedDelayMsMin = 200;
const sharedMsMax = 2000;

interface SharedTimer {
  readonly periodMs: number;
  readonly callback: () => void;
  dueMs: number;
}

/**
 * Lets periodic timers share one wake-up, which costs an idle node more than most polls do. A timer
 * first fires up to one beat late, and never early.
 */
export class CoalescingClock implements Clock {
  readonly #clock: Clock;
  readonly #timers = new Set<SharedTimer>();
  #stopBeats: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  delay(ms: number, options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    const { signal } = options;
    if (ms < sharedDelayMsMin || !isShared(ms) || signal?.aborted)
      return this.#clock.delay(ms, options);
    return new Promise((resolve) => {
      const abort = (): void => {
        stop();
        // The other clock rejects with its usual error.
        resolve(this.#clock.delay(ms, options));
      };
      const stop = after(this, ms, () => {
        signal?.removeEventListener('abort', abort);
        resolve();
      });
      signal?.addEventListener('abort', abort, { once: true });
    });
  }

  every(periodMs: number, callback: () => void): () => void {
    if (!isShared(periodMs)) return this.#clock.every(periodMs, callback);
    const timer = { periodMs, callback, dueMs: this.monotonicMs() + periodMs };
    this.#timers.add(timer);
    this.#stopBeats ??= this.#clock.every(beatMs, () => this.#beat());
    return () => {
      this.#timers.delete(timer);
      if (this.#timers.size > 0) return;
      this.#stopBeats?.();
      this.#stopBeats = null;
    };
  }

  #beat(): void {
    const nowMs = this.monotonicMs();
    for (const timer of this.#timers) {
      if (timer.dueMs > nowMs) continue;
      // Beats jitter, so a repetition takes the one that is nearest to its time.
      timer.dueMs = nowMs + timer.periodMs - beatMs / 2;
      timer.callback();
    }
  }
}

function isShared(ms: number): boolean {
  return ms > 0 && ms <= sharedMsMax && ms % beatMs === 0;
}
