import type { LogIndex } from '../../../raft/core/types.ts';

/** Where a replica stands, looked at several times a second. */
export interface ApplierSample {
  readonly nowMs: number;
  readonly appliedIndex: LogIndex;
  readonly commitIndex: LogIndex;
  /** Of the long transactions that it has still to apply. */
  readonly longBytes: number;
}

/** How much of the newest pace counts: after some ten looks little is left of an earlier one. */
const newestShare = 0.2;
/** One thread applies a transaction, and shows no progress: this is a slow one, with small rows. */
const transactionBytesPerMs = 10_000;

/**
 * How long this server would need to become the primary: what it has still to apply, at the pace in
 * which it applied lately. While nothing moves it is in one long transaction or schema change, and
 * is taken to need as long again as it has taken, or what its size lets expect.
 */
export class ApplierPace {
  #last: ApplierSample | null = null;
  #entriesPerMs: number | null = null;
  #stillSinceMs: number | null = null;

  /** Milliseconds for which nothing was applied, though there is something to apply. */
  get standstillMs(): number {
    if (this.#last === null || this.#stillSinceMs === null) return 0;
    return this.#last.nowMs - this.#stillSinceMs;
  }

  /** 0 with everything applied. */
  get takeOverMs(): number {
    if (this.#last === null) return 0;
    const behind = this.#last.commitIndex - this.#last.appliedIndex;
    if (behind <= 0) return 0;
    const atPace = this.#entriesPerMs === null ? 0 : behind / this.#entriesPerMs;
    const bySize = this.#last.longBytes / transactionBytesPerMs;
    return Math.round(Math.max(atPace, this.standstillMs, bySize));
  }

  look(sample: ApplierSample): void {
    const last = this.#last;
    this.#last = sample;
    const isBehind = sample.appliedIndex < sample.commitIndex;
    const hasMoved = last === null || sample.appliedIndex !== last.appliedIndex;
    if (!isBehind) this.#stillSinceMs = null;
    else if (hasMoved || this.#stillSinceMs === null) this.#stillSinceMs = sample.nowMs;
    // An idle replica says nothing of how fast it is.
    if (last === null || last.appliedIndex >= last.commitIndex) return;
    const entriesPerMs = (sample.appliedIndex - last.appliedIndex) / (sample.nowMs - last.nowMs);
    if (!(entriesPerMs > 0)) return;
    const before = this.#entriesPerMs ?? entriesPerMs;
    this.#entriesPerMs = before + newestShare * (entriesPerMs - before);
  }

  /** Of another server, or another life of it, the past says nothing. */
  forget(): void {
    this.#last = null;
    this.#stillSinceMs = null;
  }
}
