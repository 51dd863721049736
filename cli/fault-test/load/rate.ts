import { setTimeout as delay } from 'node:timers/promises';

export interface RateDemand {
  readonly name: string;
  /** The highest rate that the workload can use. It may be Infinity. */
  readonly rateMax: number;
}

/** Divides a rate evenly. The part that one workload cannot use goes to the others. */
export function shareRate(
  ratePerSecond: number,
  demands: readonly RateDemand[],
): ReadonlyMap<string, number> {
  const shares = new Map<string, number>();
  let left = ratePerSecond;
  const waiting = demands.toSorted((one, other) => one.rateMax - other.rateMax);
  for (const [index, { name, rateMax }] of waiting.entries()) {
    const share = Math.min(rateMax, left / (waiting.length - index));
    shares.set(name, share);
    left -= share;
  }
  return shares;
}

/**
 * Unused turns are kept for this long, so that sessions that waited for a new leader do not all
 * burst.
 */
const burstMs = 200;

/**
 * Hands out turns at a steady rate to the sessions of one workload in one process. If a session
 * hangs, the others take its turns.
 */
export class RatePacer {
  readonly #intervalMs: number;
  readonly #signal: AbortSignal;
  readonly #now: () => number;
  #nextMs: number;

  constructor(
    ratePerSecond: number,
    signal: AbortSignal,
    now: () => number = () => performance.now(),
  ) {
    this.#intervalMs = 1000 / ratePerSecond;
    this.#signal = signal;
    this.#now = now;
    this.#nextMs = now();
  }

  /** Takes the next turn, and returns its time. */
  reserve(): number {
    const turnMs = Math.max(this.#nextMs, this.#now() - burstMs);
    this.#nextMs = turnMs + this.#intervalMs;
    return turnMs;
  }

  /** Waits for a turn. Returns false once the signal has aborted. */
  async turn(): Promise<boolean> {
    const waitMs = this.reserve() - this.#now();
    if (waitMs > 0) await pause(waitMs, this.#signal);
    return !this.#signal.aborted;
  }
}

/** A delay that ends early, without an error, when the signal aborts. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await delay(ms, undefined, { signal }).catch(() => undefined);
}
