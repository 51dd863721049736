import { assert } from '../../../../base/assert.ts';
import { type ApplyCost, durationMs, noCost, transactionMs } from './apply-cost.ts';

/** The running total of all costs up to a log index. Only differences of totals have a meaning. */
interface Total extends ApplyCost {
  readonly index: number;
  /** Exactly one transaction lies between the previous total and this one. */
  readonly isSingle: boolean;
}

/** Cheaper transactions share a total. */
const sharedMsMax = 5;
const totalsMaxDefault = 8192;

/**
 * What it costs to apply any range of the log, in bounded memory. Between two totals the cost is
 * interpolated. A costly transaction has a total on each side, so that its own cost is known.
 */
export class LogCosts {
  readonly #totalsMax: number;
  /** The totals before `#last`, ascending by index. Never empty. */
  #totals: Total[];
  #last: Total;

  /** `after` is the entry before the first one that will be added. */
  constructor(after: number, totalsMax: number = totalsMaxDefault) {
    this.#totalsMax = totalsMax;
    this.#last = { ...noCost, index: after, isSingle: false };
    this.#totals = [this.#last];
  }

  /** The costs of this entry and of earlier ones are unknown. */
  get knownAfter(): number {
    return this.#total(0).index;
  }

  /** The end of the newest whole transaction, or a later entry that belongs to none. */
  get lastIndex(): number {
    return this.#last.index;
  }

  /** The number of totals in memory. */
  get size(): number {
    return this.#totals.length;
  }

  /** Adds the transaction that ends at `index`. */
  add(index: number, cost: ApplyCost): void {
    const before = this.#last;
    assert(index > before.index, `entry ${index} is not after entry ${before.index}`);
    const isSingle = durationMs(cost, 1) >= sharedMsMax;
    const kept = this.#total(this.#totals.length - 1);
    const isDue = isSingle || before.isSingle || before.nominalMs - kept.nominalMs >= sharedMsMax;
    if (isDue && kept.index < before.index) this.#totals.push(before);
    this.#last = {
      index,
      nominalMs: before.nominalMs + cost.nominalMs,
      statementMs: before.statementMs + cost.statementMs,
      isSingle,
    };
    if (this.#totals.length > this.#totalsMax) this.#thin();
  }

  /** Takes over the costs of the entries just before `knownAfter`. */
  prepend(earlier: LogCosts): void {
    const first = this.#total(0);
    assert(earlier.lastIndex === first.index, 'earlier costs end where these begin');
    const shift = difference(earlier.#last, first);
    const shifted = [...earlier.#totals, earlier.#last].map((total) => ({
      ...total,
      ...difference(total, shift),
    }));
    this.#totals = [...shifted, ...this.#totals.slice(1)];
    if (this.#totals.length > this.#totalsMax) this.#thin();
  }

  /** Forgets the costs of entries that the log no longer has. */
  dropUpTo(index: number): void {
    const dropped = this.#positionAfter(index) - 1;
    if (dropped > 0) this.#totals.splice(0, Math.min(dropped, this.#totals.length - 1));
  }

  /** The cost of the entries after `after`, up to and including `last`. */
  between(after: number, last: number = this.lastIndex): ApplyCost {
    return after >= last ? noCost : difference(this.#totalAt(last), this.#totalAt(after));
  }

  /** The cost of the first transaction after `after`, if that is a costly one. */
  next(after: number): ApplyCost {
    const at = this.#positionAfter(after);
    const total = this.#total(at);
    if (at === 0 || !total.isSingle || total.index <= after) return noCost;
    return difference(total, this.#total(at - 1));
  }

  #total(at: number): Total {
    return this.#totals[at] ?? this.#last;
  }

  /** The array position of the first total after this index, or that of `#last`. */
  #positionAfter(index: number): number {
    let [low, high] = [0, this.#totals.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#total(middle).index <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #totalAt(index: number): ApplyCost {
    if (index >= this.lastIndex) return this.#last;
    const at = this.#positionAfter(index);
    if (at === 0) return this.#extrapolated(index);
    const [from, to] = [this.#total(at - 1), this.#total(at)];
    const share = to.isSingle ? 0 : (index - from.index) / (to.index - from.index);
    return {
      nominalMs: from.nominalMs + share * (to.nominalMs - from.nominalMs),
      statementMs: from.statementMs + share * (to.statementMs - from.statementMs),
    };
  }

  /** An unknown entry is taken to cost as much as the average known one. */
  #extrapolated(index: number): ApplyCost {
    const first = this.#total(0);
    const known = Math.max(1, this.lastIndex - first.index);
    const entryMs = Math.max(transactionMs, (this.#last.nominalMs - first.nominalMs) / known);
    const nominalMs = first.nominalMs - entryMs * (first.index - index);
    return { nominalMs, statementMs: first.statementMs };
  }

  /** Merges the cheapest ranges. The newest ones stay, because most replicas are among them. */
  #thin(): void {
    const quarter = Math.floor(this.#totalsMax / 4);
    const older = this.#totals.slice(0, -quarter);
    const msBetween = (from: Total, to: Total): number => durationMs(difference(to, from), 1);
    let kept = this.#total(0);
    const mergedMsMax = msBetween(kept, this.#total(older.length)) / quarter;
    const thinned = [kept];
    for (const [at, total] of older.entries()) {
      const isEnd = at === older.length - 1;
      if (at === 0 || (!isEnd && msBetween(kept, this.#total(at + 1)) <= mergedMsMax)) continue;
      const isWhole = kept.index === this.#total(at - 1).index;
      kept = { ...total, isSingle: total.isSingle && isWhole };
      thinned.push(kept);
    }
    this.#totals = [...thinned, ...this.#totals.slice(older.length)];
  }
}

function difference(left: ApplyCost, right: ApplyCost): ApplyCost {
  return {
    nominalMs: left.nominalMs - right.nominalMs,
    statementMs: left.statementMs - right.statementMs,
  };
}
