import { applierStallMsMax, durationMs, isLong } from './apply-cost.ts';
import { ApplySpeed } from './apply-speed.ts';
import type { LogCosts } from './log-costs.ts';

/** The part of `LogCosts` that estimates need. */
export type KnownCosts = Pick<LogCosts, 'between' | 'lastIndex' | 'next'>;

/**
 * What a replica is doing. `slow`: it is behind, applies without rest, and its speed is known.
 * `backlogMs` is what it needs for the whole log if it keeps that speed.
 */
export type ApplierState =
  | { readonly kind: 'keeping-up' | 'long-statement' | 'stuck' }
  | {
      readonly kind: 'slow';
      readonly slowness: number;
      readonly meanSlowness: number;
      readonly backlogMs: number;
    };

/** The last poll at which the replica had made progress, or had nothing to apply. */
interface LastProgress {
  readonly atMs: number;
  readonly appliedIndex: number;
  /** The replica should have reached this index by then. */
  readonly dueIndex: number;
}

/** A replica that keeps up has applied and reported a commit after this time. */
const lateMs = 500;
/** A replica that was not late for this long has caught up, and its speed may have changed. */
const caughtUpMs = 1000;
/** While a statement runs, at least this share of its time so far is taken to remain. */
const remainingShareMin = 0.1;

/**
 * Follows the applied index of one replica, and estimates how long it needs for the rest of the
 * log. Each node does that for its own server, and the primary for every replica.
 */
export class ApplierPace {
  readonly #speed = new ApplySpeed();
  /** The end of the log at recent polls, the oldest first. */
  #ends: { readonly atMs: number; readonly index: number }[] = [];
  #lastProgress: LastProgress | null = null;
  /** Since when nothing was applied, although there is something to apply. */
  #stalledSinceMs: number | null = null;
  #blockedAtMs = Number.NEGATIVE_INFINITY;
  #lateAtMs = Number.NEGATIVE_INFINITY;
  /** The replica has worked without rest since it last caught up. */
  #isSaturated = false;

  /** Call this several times a second, whether the index has changed or not. */
  poll(appliedIndex: number, costs: KnownCosts, nowMs: number): void {
    const dueIndex = this.#dueIndex(costs.lastIndex, nowMs);
    const from = this.#lastProgress;
    const hasMoved = appliedIndex !== from?.appliedIndex;
    const isBehind = appliedIndex < costs.lastIndex;
    if (from !== null && hasMoved) this.#measure(from, { appliedIndex, nowMs }, costs);
    if (hasMoved || !isBehind) this.#lastProgress = { atMs: nowMs, appliedIndex, dueIndex };
    if (!isBehind) this.#stalledSinceMs = null;
    else if (hasMoved || this.#stalledSinceMs === null) this.#stalledSinceMs = nowMs;
    if (appliedIndex < dueIndex) this.#lateAtMs = nowMs;
    if (nowMs - this.#lateAtMs > caughtUpMs) this.#isSaturated = false;
  }

  /** The applier waits for a lock, so its next statement has not begun yet. */
  recordBlocked(nowMs: number): void {
    this.#blockedAtMs = nowMs;
  }

  /** How long the replica has applied nothing, although it has a backlog. */
  stalledMs(nowMs: number): number {
    return nowMs - (this.#stalledSinceMs ?? nowMs);
  }

  /**
   * How long the replica needs until it has applied the whole log. If it has stalled for longer
   * than its next transaction explains, it is assumed to need the excess time again.
   */
  takeOverMs(costs: KnownCosts, nowMs: number): number {
    const appliedIndex = this.#lastProgress?.appliedIndex ?? costs.lastIndex;
    if (appliedIndex >= costs.lastIndex) return 0;
    const { slowness } = this.#speed;
    const nextMs = durationMs(costs.next(appliedIndex), slowness);
    const laterMs = durationMs(costs.between(appliedIndex), slowness) - nextMs;
    const stalledMs = this.stalledMs(nowMs);
    const runningMs = Math.min(stalledMs, nowMs - this.#blockedAtMs);
    const remainingMs = Math.max(nextMs - runningMs, remainingShareMin * runningMs);
    return Math.round(Math.max(remainingMs + laterMs, stalledMs - nextMs));
  }

  state(costs: KnownCosts, nowMs: number): ApplierState {
    const appliedIndex = this.#lastProgress?.appliedIndex ?? costs.lastIndex;
    const { slowness, meanSlowness, isFresh } = this.#speed;
    const stalledMs = this.stalledMs(nowMs);
    const next = costs.next(appliedIndex);
    if (isLong(next, slowness)) {
      const isOverdue = stalledMs >= 2 * durationMs(next, slowness) + applierStallMsMax;
      return { kind: isOverdue ? 'stuck' : 'long-statement' };
    }
    if (stalledMs >= applierStallMsMax) return { kind: 'stuck' };
    if (!this.#isSaturated || !isFresh) return { kind: 'keeping-up' };
    // The replica is taken to have gone on since its last report.
    const backlogMs = Math.max(0, durationMs(costs.between(appliedIndex), slowness) - stalledMs);
    return { kind: 'slow', slowness, meanSlowness, backlogMs };
  }

  /** The server was restarted or replaced. Only the speed of its machine is remembered. */
  forget(): void {
    this.#lastProgress = null;
    this.#stalledSinceMs = null;
    this.#isSaturated = false;
  }

  /** Returns the end of the log as it was `lateMs` ago. */
  #dueIndex(lastIndex: number, nowMs: number): number {
    this.#ends.push({ atMs: nowMs, index: lastIndex });
    const at = this.#ends.findLastIndex(({ atMs }) => atMs <= nowMs - lateMs);
    if (at === -1) return 0;
    this.#ends = this.#ends.slice(at);
    return this.#ends[0]?.index ?? 0;
  }

  /**
   * Only a replica that has not finished what was overdue shows its speed. Any other may have been
   * idle, so its sample is only a lower bound.
   */
  #measure(
    from: LastProgress,
    { appliedIndex, nowMs }: { readonly appliedIndex: number; readonly nowMs: number },
    costs: KnownCosts,
  ): void {
    if (appliedIndex < from.appliedIndex) this.#isSaturated = false;
    const tookMs = nowMs - from.atMs;
    const { nominalMs, statementMs } = costs.between(from.appliedIndex, appliedIndex);
    if (nominalMs <= 0 || statementMs > 0 || tookMs >= applierStallMsMax) return;
    const isSaturated = appliedIndex < from.dueIndex;
    if (isSaturated && !this.#isSaturated) this.#speed.restart();
    this.#isSaturated ||= isSaturated;
    if (isSaturated || tookMs < nominalMs * this.#speed.slowness)
      this.#speed.add({ tookMs, nominalMs });
  }
}
