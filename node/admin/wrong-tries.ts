import type { Clock } from '../../base/clock.ts';
import { networkOf } from '../../base/ip-address.ts';

/** This many wrong passwords in a row may be typing errors. */
const triesMax = 10;
/** After those, one more attempt is allowed in each such interval. */
const forgottenMs = 6000;
const networksMax = 10_000;

/** Throttles wrong passwords for each client address, without affecting other addresses. */
export class WrongTries {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** For each network, when all its attempts expire. The least recently changed comes first. */
  readonly #forgottenAtMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** How long this address must wait before its next attempt is checked; 0 if it need not wait. */
  waitMs(address: string): number {
    const leftMs = (this.#forgottenAtMs.get(networkOf(address)) ?? 0) - this.#clock.monotonicMs();
    return Math.max(0, leftMs - (triesMax - 1) * forgottenMs);
  }

  add(address: string): void {
    const network = networkOf(address);
    const nowMs = this.#clock.monotonicMs();
    const fromMs = Math.max(nowMs, this.#forgottenAtMs.get(network) ?? 0);
    this.#forgottenAtMs.delete(network);
    this.#forgottenAtMs.set(network, fromMs + forgottenMs);
    const [oldest] = this.#forgottenAtMs.keys();
    if (this.#forgottenAtMs.size > networksMax && oldest !== undefined)
      this.#forgottenAtMs.delete(oldest);
  }
}
