import { type ApplyCost, durationMs, isLong } from './apply-cost.ts';
import type { CommitThrottle } from './flow-policy.ts';

/** A transaction that is in the primary's binlog, and not yet in the Raft log. */
export interface WaitingCommit {
  readonly cost: ApplyCost;
  readonly arrivedMs: number;
}

/** Unused time is saved up to this much, so that a load below the limit does not wait at all. */
const burstMs = 100;
/** A transaction counts as large if the replica needs at least this long for it. */
const largeMs = 250;
/** A large transaction is rare if the one before it came this many times its duration earlier. */
const rareFactor = 10;

/** Spaces transactions by their cost, like a token bucket. They are admitted in their order. */
export class CommitPacer {
  /** The time up to which admitted transactions have used the allowance. */
  #usedUntilMs = Number.NEGATIVE_INFINITY;
  #lastLargeMs = Number.NEGATIVE_INFINITY;

  /**
   * Returns how long the oldest waiting transaction still has to wait. At 0 it is admitted, and
   * must not be passed in again.
   */
  admit(
    { cost, arrivedMs }: WaitingCommit,
    { slowness, factor }: CommitThrottle,
    { nowMs, waitMsMax }: { readonly nowMs: number; readonly waitMsMax: number },
  ): number {
    const costMs = durationMs(cost, slowness);
    const isLarge = costMs >= largeMs;
    // MySQL commits in order, so all sessions would wait with this one. Instead the transaction
    // raises the backlog, and later commits make up for it a little at a time.
    const isRare = isLarge && arrivedMs - this.#lastLargeMs >= rareFactor * costMs;
    const chargeMs = isRare || isLong(cost, slowness) ? 0 : factor * costMs;
    const fromMs = Math.max(this.#usedUntilMs, arrivedMs - burstMs);
    const dueMs = Math.min(fromMs + chargeMs, arrivedMs + waitMsMax);
    if (dueMs > nowMs) return dueMs - nowMs;
    this.#usedUntilMs = Math.max(dueMs, nowMs - burstMs);
    if (isLarge) this.#lastLargeMs = nowMs;
    return 0;
  }
}
