import type { ReadSamples, SampledRead } from '../../../formats/protocol/sampled-read.ts';

/** A replica asks for reads, and thereby says that it has finished those that it had. */
export interface ReadRequest {
  readonly node: string;
  /** Changes whenever the replica may have lost its cache. */
  readonly run: string;
  readonly count: number;
  /** How many samples the primary should take for it. */
  readonly perSecond: number;
  /** It is the target of a planned switchover. */
  readonly isUrgent: boolean;
  /** The shapes of the reads that it was running when its server crashed. */
  readonly deadlyShapes: readonly number[];
}

export interface ReadDelivery {
  readonly reads: readonly SampledRead[];
  /** It is another replica's turn. */
  readonly isBusy: boolean;
  /** The samples that this replica has not had, and how many of them it could have now. */
  readonly unseen: number;
  readonly available: number;
  /** The rate of all reads on the primary, sampled or not. */
  readonly readsPerSecond: number;
  /** The share of their time that has lately gone to reads of the kinds that are sampled. */
  readonly repeatableShare: number;
}

export const stockLimits = {
  readsMax: 20_000,
  bytesMax: 8 * 1024 * 1024,
  ageMsMax: 60 * 60_000,
  /** A server may crash just after it has answered, so a sample waits this long. */
  quarantineMs: 1000,
  /** A replica that is silent this long has lost its node, for which no read is to blame. */
  turnMsMax: 15_000,
  deliveryBytesMax: 512 * 1024,
  /** The primary always takes this many samples, so that a new replica finds some. */
  perSecondMin: 20,
  perSecondMax: 5000,
} as const;

/** What a replica has said holds for this long. */
const requestMs = 5000;
const rateMs = 3000;
/** The weight of a read in `repeatableShare` halves in this time. */
const halfLifeMs = 60_000;
/** After this long without a read, the earlier ones say nothing about the load. */
const forgetMs = 5 * 60_000;
const deadlyMax = 1000;

interface Entry {
  readonly read: SampledRead;
  readonly atMs: number;
}

interface Taker {
  readonly request: ReadRequest;
  readonly atMs: number;
  /** The ranges of serial numbers that it has not had below `next`, the oldest first. */
  readonly gaps: { from: number; to: number }[];
  next: number;
}

/**
 * The primary's recent reads. Each replica gets each of them once, the newest first. Only one
 * replica has reads at a time, so a read that crashes its server cannot reach a second one. Pure.
 */
export class ReadStock {
  /** By serial number, from `#first` on. */
  readonly #entries = new Map<number, Entry>();
  readonly #takers = new Map<string, Taker>();
  readonly #deadlyShapes = new Set<number>();
  #first = 0;
  /** The first entry that is still in quarantine. */
  #released = 0;
  #bytes = 0;
  #counts: { readonly atMs: number; readonly count: number }[] = [];
  #time = { tookMs: 0, unrepeatableMs: 0, atMs: Number.NEGATIVE_INFINITY };
  #turn: { readonly node: string; readonly sinceMs: number } | null = null;

  add({ reads, count, tookMs, unrepeatableMs }: ReadSamples, nowMs: number): void {
    const weight = 0.5 ** ((nowMs - this.#time.atMs) / halfLifeMs);
    this.#time = {
      tookMs: weight * this.#time.tookMs + tookMs,
      unrepeatableMs: weight * this.#time.unrepeatableMs + unrepeatableMs,
      atMs: nowMs,
    };
    this.#counts.push({ atMs: nowMs, count });
    for (const read of reads) {
      this.#entries.set(this.#end, { read, atMs: nowMs });
      this.#bytes += bytesOf(read);
    }
    this.expire(nowMs);
  }

  /** The number of samples that the primary should take each second. */
  samplesPerSecond(nowMs: number): number {
    const wanted = this.#recentRequests(nowMs).map(({ perSecond }) => perSecond);
    return Math.min(stockLimits.perSecondMax, Math.max(stockLimits.perSecondMin, ...wanted));
  }

  take(request: ReadRequest, nowMs: number): ReadDelivery {
    const { node, count, deadlyShapes, isUrgent } = request;
    this.expire(nowMs);
    for (const shape of deadlyShapes)
      if (this.#deadlyShapes.size < deadlyMax) this.#deadlyShapes.add(shape);
    const turn = this.#turn;
    if (turn?.node === node || nowMs - (turn?.sinceMs ?? 0) >= stockLimits.turnMsMax)
      this.#turn = null;
    const taker = this.#takerFor(request, nowMs);
    const mustYield = !isUrgent && this.#recentRequests(nowMs).some((other) => other.isUrgent);
    const isBusy = this.#turn !== null || mustYield;
    const reads = isBusy ? [] : this.#newest(taker, count);
    if (reads.length > 0) this.#turn = { node, sinceMs: nowMs };
    const available = taker.gaps.reduce((sum, { from, to }) => sum + to - from, 0);
    const unseen = available + this.#end - this.#released;
    const counted = this.#counts.reduce((sum, one) => sum + one.count, 0);
    const readsPerSecond = (1000 * counted) / rateMs;
    const repeatableShare = this.#repeatableShare(nowMs);
    return { reads, isBusy, unseen, available, readsPerSecond, repeatableShare };
  }

  /** Forgets what is too old or too much, and ends the quarantine of what is old enough. */
  expire(nowMs: number): void {
    const { ageMsMax, bytesMax, quarantineMs, readsMax } = stockLimits;
    for (let oldest = this.#at(this.#first); oldest; oldest = this.#at(this.#first)) {
      const isFull = this.#entries.size > readsMax || this.#bytes > bytesMax;
      if (!isFull && nowMs - oldest.atMs < ageMsMax) break;
      this.#bytes -= bytesOf(oldest.read);
      this.#entries.delete(this.#first);
      this.#first += 1;
    }
    this.#released = Math.max(this.#released, this.#first);
    while (nowMs - (this.#at(this.#released)?.atMs ?? nowMs) >= quarantineMs) this.#released += 1;
    this.#counts = this.#counts.filter(({ atMs }) => nowMs - atMs < rateMs);
  }

  #repeatableShare(nowMs: number): number {
    const { tookMs, unrepeatableMs, atMs } = this.#time;
    return tookMs === 0 || nowMs - atMs >= forgetMs ? 1 : 1 - unrepeatableMs / tookMs;
  }

  get #end(): number {
    return this.#first + this.#entries.size;
  }

  #at(serial: number): Entry | undefined {
    return this.#entries.get(serial);
  }

  #recentRequests(nowMs: number): readonly ReadRequest[] {
    const recent = [...this.#takers.values()].filter(({ atMs }) => nowMs - atMs < requestMs);
    return recent.map(({ request }) => request);
  }

  #takerFor(request: ReadRequest, nowMs: number): Taker {
    const known = this.#takers.get(request.node);
    const { gaps = [], next = 0 } = known?.request.run === request.run ? known : {};
    const kept = [...gaps, { from: next, to: this.#released }]
      .map(({ from, to }) => ({ from: Math.max(from, this.#first), to }))
      .filter(({ from, to }) => from < to);
    const taker = { request, atMs: nowMs, gaps: kept, next: this.#released };
    this.#takers.set(request.node, taker);
    return taker;
  }

  #newest({ gaps }: Taker, count: number): readonly SampledRead[] {
    const reads: SampledRead[] = [];
    let bytes = 0;
    for (let gap = gaps.at(-1); gap !== undefined; gap = gaps.at(-1)) {
      if (reads.length >= count || bytes >= stockLimits.deliveryBytesMax) break;
      gap.to -= 1;
      if (gap.to === gap.from) gaps.pop();
      const read = this.#at(gap.to)?.read;
      if (read === undefined || this.#deadlyShapes.has(read.shape)) continue;
      reads.push(read);
      bytes += bytesOf(read);
    }
    return reads;
  }
}

function bytesOf({ schema, settings, sql, parameters }: SampledRead): number {
  return schema.length + settings.length + sql.length + (parameters?.length ?? 0);
}
