import type { ReadDelivery } from './read-stock.ts';

/** How much of what the primary's clients read a replica has in memory. */
export interface WarmthStatus {
  /**
   * The share of the latest repeated reads that needed no page from the disk. Null if there were
   * none in the last five minutes.
   */
  readonly percent: number | null;
  /** More warming would gain little, so a planned switchover need not wait. */
  readonly isWarm: boolean;
  /** Why the replica does not warm, or only slowly; null if nothing holds it back. */
  readonly heldBackBy: string | null;
}

/** The one reason in `heldBackBy` that passes within seconds. */
export const heldBackByLag = 'replication comes first';

/** What the primary has last told a replica. */
export interface ReadSupply extends Omit<ReadDelivery, 'reads' | 'isBusy'> {
  /** The pages that the primary itself reads from its disk. */
  readonly missesPerSecond: number;
}

const warmPercent = 97;
const windowReads = 400;
/** Fewer reads could all find their pages by chance. */
const proofReads = 100;
const windowMs = 5 * 60_000;
/** Any disk reads this many pages without slowing the clients. */
const harmlessMissesPerSecond = 100;
/** Two measurements of equal caches may differ this much. */
const noiseFactor = 1.25;

/**
 * Measures warmth by the disk reads of the latest repeated reads. The replica has run none of them
 * before, so they stand for what clients would ask next. Pure.
 */
export class WarmthMeter {
  #window: { readonly misses: number; readonly atMs: number }[] = [];
  /** The reads since the latest one that could be measured. Most such reads have failed. */
  #unmeasured = 0;

  /** `misses` has the number of pages that each read took from the disk, if that is known. */
  record(
    { misses, reads }: { readonly misses: readonly number[]; readonly reads: number },
    nowMs: number,
  ): void {
    this.#unmeasured = misses.length === 0 ? this.#unmeasured + reads : 0;
    const added = misses.map((count) => ({ misses: count, atMs: nowMs }));
    this.#window = [...this.#window, ...added].slice(-windowReads);
  }

  percent(nowMs: number): number | null {
    const misses = this.#misses(nowMs);
    const hits = misses.filter((count) => count === 0).length;
    return misses.length === 0 ? null : Math.floor((100 * hits) / misses.length);
  }

  /** Whether the cache is as good as it gets. */
  isFilled(supply: ReadSupply, pool: { readonly isFull: boolean }, nowMs: number): boolean {
    if (this.#unmeasured >= proofReads) return true;
    if (this.#misses(nowMs).length < proofReads) return false;
    if ((this.percent(nowMs) ?? 0) >= warmPercent) return true;
    // The hot pages may be more than a pool holds. Then the primary lacks as many of them.
    const bearable = noiseFactor * supply.missesPerSecond;
    return pool.isFull && this.#missesAsPrimary(supply, nowMs) <= bearable;
  }

  /** Whether all samples are used up, and the present load would hardly notice what is missing. */
  isEnough(supply: ReadSupply, nowMs: number): boolean {
    if (supply.unseen === 0 && supply.readsPerSecond === 0) return true;
    if (this.percent(nowMs) === null)
      return (this.#unmeasured > 0 ? supply.available : supply.unseen) === 0;
    return supply.available === 0 && this.#missesAsPrimary(supply, nowMs) < harmlessMissesPerSecond;
  }

  #missesAsPrimary({ readsPerSecond }: ReadSupply, nowMs: number): number {
    const misses = this.#misses(nowMs);
    return (readsPerSecond * misses.reduce((sum, count) => sum + count, 0)) / misses.length;
  }

  #misses(nowMs: number): readonly number[] {
    return this.#window.filter(({ atMs }) => nowMs - atMs < windowMs).map(({ misses }) => misses);
  }
}
