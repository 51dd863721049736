import type { Clock } from '../../../base/clock.ts';
import type { ReadSamples } from '../../formats/protocol/sampled-read.ts';
import { type ReadDelivery, type ReadRequest, ReadStock } from './core/read-stock.ts';
import type { ReadSupply } from './core/warmth.ts';
import type { PoolWatch } from './pool-watch.ts';

export type ReadAnswer = ReadDelivery & ReadSupply;

export interface ReadSupplierParts {
  readonly pool: Pick<PoolWatch, 'missesPerSecond' | 'refresh'>;
  /** Tells the proxy how many samples to take each second. */
  readonly sample: (perSecond: number) => void;
  readonly clock: Clock;
}

/** The primary's side of warming: has the proxy take samples, and hands them to the replicas. */
export class ReadSupplier {
  readonly #parts: ReadSupplierParts;
  /** Null unless the local server is the primary. */
  #stock: ReadStock | null = null;
  #perSecond = 0;

  constructor(parts: ReadSupplierParts) {
    this.#parts = parts;
  }

  /** The samples end with the role, because one of them may have crashed the server. */
  setPrimary(isPrimary: boolean): void {
    this.#stock = isPrimary ? (this.#stock ?? new ReadStock()) : null;
    this.#adjust();
  }

  add(samples: ReadSamples): void {
    this.#stock?.add(samples, this.#parts.clock.monotonicMs());
    this.#adjust();
  }

  /** Null unless the local server is the primary. */
  take(request: ReadRequest): ReadAnswer | null {
    const { clock, pool } = this.#parts;
    const delivery = this.#stock?.take(request, clock.monotonicMs());
    if (delivery === undefined) return null;
    this.#adjust();
    if (delivery.readsPerSecond > 0) void pool.refresh();
    return { ...delivery, missesPerSecond: pool.missesPerSecond };
  }

  #adjust(): void {
    const perSecond = this.#stock?.samplesPerSecond(this.#parts.clock.monotonicMs()) ?? 0;
    if (perSecond !== this.#perSecond) this.#parts.sample(perSecond);
    this.#perSecond = perSecond;
  }
}
