import type { Clock } from '../base/clock.ts';
import { networkOf } from '../base/ip-address.ts';

/** So many wrong passwords at once are typing errors. */
const triesMax = 10;
/** Then one more may be tried each time this has passed. */
const forgottenMs = 6000;
const networksMax = 10_000;

/**
 * Counts wrong passwords per client address. One that guesses has to wait, and no other address has
 * to wait with it.
 */
export class WrongTries {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** When all its tries will be forgotten, by network, the longest unchanged first. */
  readonly #forgottenAtMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** How long this address has to wait before its next try is looked at; 0: it is looked at now. */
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
