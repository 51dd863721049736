import type { ReadDelivery } from './read-stock.ts';

/** How much of what the primary's clients read a replica has in memory. */
export interface WarmthStatus {
  /**
   * The share of the primary's reading time whose reads were shown to need no page from this
   * replica's disk. Null if less than half of that time was measured in the last five minutes.
   */
  readonly percent: number | null;
  /** The share that was measured; null without any reads. */
  readonly measuredPercent: number | null;
  /** Nearly all reads were measured, if there are any, and more warming would gain little. */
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

/** One repeated read. */
export interface Repeat {
  /** The pages that it took from the disk. Null if it has failed, or says nothing about them. */
  readonly misses: number | null;
  /** The time that it took on the primary. */
  readonly tookMs: number;
}

const warmShare = 0.97;
/** A replica is not called warm unless this much of the primary's reading time was measured. */
const measuredShareMin = 0.9;
const windowReads = 400;
/** Fewer reads could all find their pages by chance. */
const proofReads = 100;
const windowMs = 5 * 60_000;
/** Any disk reads this many pages without slowing the clients. */
const harmlessMissesPerSecond = 100;
/** A sample without a miss may come from a load with this many misses in as many reads. */
const unseenMisses = 3;
/** Two measurements of equal caches may differ this much. */
const noiseFactor = 1.25;

/**
 * Measures warmth by the disk reads of the latest repeated reads. The replica has run none of them
 * before, so they stand for what clients would ask next. Reads count by their time on the primary,
 * so that many trivial ones do not hide a few large ones. Pure.
 */
export class WarmthMeter {
  /** See `ReadDelivery`. */
  repeatableShare = 1;
  #window: (Repeat & { readonly atMs: number })[] = [];

  record(repeats: readonly Repeat[], nowMs: number): void {
    const added = repeats.map((repeat) => ({ ...repeat, atMs: nowMs }));
    this.#window = [...this.#window, ...added].slice(-windowReads);
  }

  percents(nowMs: number): Pick<WarmthStatus, 'percent' | 'measuredPercent'> {
    const { all, measured, hits } = this.#weights(nowMs);
    if (all === 0) return { percent: null, measuredPercent: this.repeatableShare < 0.5 ? 0 : null };
    const percentOf = (weight: number): number =>
      Math.floor((100 * this.repeatableShare * weight) / all + 0.05);
    const measuredPercent = percentOf(measured);
    return { percent: measuredPercent < 50 ? null : percentOf(hits), measuredPercent };
  }

  /** Whether the measured reads stand for nearly all that the primary reads. */
  isRepresentative(nowMs: number): boolean {
    const { all, measured } = this.#weights(nowMs);
    return this.repeatableShare * (all === 0 ? 1 : measured / all) >= measuredShareMin;
  }

  /** Whether the latest reads have loaded hardly any page. */
  isHitting(nowMs: number): boolean {
    const { all, measured, hits } = this.#weights(nowMs);
    return all > 0 && hits >= warmShare * measured;
  }

  /** Whether the cache is as good as it gets. */
  isFilled(supply: ReadSupply, pool: { readonly isFull: boolean }, nowMs: number): boolean {
    if (this.#recent(nowMs).length < proofReads) return false;
    if (this.isHitting(nowMs)) return true;
    // The hot pages may be more than a pool holds. Then the primary lacks as many of them.
    const bearable = noiseFactor * supply.missesPerSecond;
    return pool.isFull && this.#missesAsPrimary(supply, nowMs) <= bearable;
  }

  /** Whether all samples are used up, and the present load would hardly notice what is missing. */
  isEnough(supply: ReadSupply, nowMs: number): boolean {
    if (supply.unseen === 0 && supply.readsPerSecond === 0) return true;
    const { all, measured } = this.#weights(nowMs);
    if (measured === 0) return (all > 0 ? supply.available : supply.unseen) === 0;
    return supply.available === 0 && this.#missesAsPrimary(supply, nowMs) < harmlessMissesPerSecond;
  }

  #missesAsPrimary({ readsPerSecond }: ReadSupply, nowMs: number): number {
    const counts = this.#recent(nowMs).flatMap(({ misses }) => misses ?? []);
    const pages = counts.reduce((sum, count) => sum + count, 0);
    return (readsPerSecond * Math.max(pages, unseenMisses)) / counts.length;
  }

  #weights(nowMs: number): Readonly<Record<'all' | 'measured' | 'hits', number>> {
    const weights = { all: 0, measured: 0, hits: 0 };
    for (const { misses, tookMs } of this.#recent(nowMs)) {
      weights.all += tookMs;
      if (misses !== null) weights.measured += tookMs;
      if (misses === 0) weights.hits += tookMs;
    }
    return weights;
  }

  #recent(nowMs: number): readonly Repeat[] {
    return this.#window.filter(({ atMs }) => nowMs - atMs < windowMs);
  }
}
