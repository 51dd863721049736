import type { AccountShare } from '../account-share.ts';
import type { AccountSettings } from '../core/admission/account-settings.ts';

/** A session whose command is held back. */
export interface HeldSession {
  /** Lets the session present its command for admission again. */
  retry(): void;
}

export interface AccountQueueOptions {
  readonly share: AccountShare;
  readonly worker: number;
  /** A slot is free, and it is the turn of a command in that other worker. */
  readonly offerTo: (worker: number) => void;
}

/**
 * One worker's queue of the sessions that wait for a slot of an account's `running` limit. Slots
 * are granted in order of arrival, across all workers.
 */
export class AccountQueue {
  settings: AccountSettings = {};
  readonly share: AccountShare;
  readonly #options: AccountQueueOptions;
  /** Since when each session waits, oldest first. */
  readonly #waiting = new Map<HeldSession, number>();
  #isOfferPlanned = false;

  constructor(options: AccountQueueOptions) {
    this.share = options.share;
    this.#options = options;
  }

  /** Returns false if no slot is free, or if another command has waited longer. */
  takeSlot(session: HeldSession): boolean {
    const next = this.share.nextWorker;
    const isNext = next === null || (next === this.#options.worker && this.#first === session);
    return isNext && this.share.takeSlot(this.#slotsMax);
  }

  releaseSlot(): void {
    this.share.releaseSlot();
    this.offerSlot();
  }

  /** Does nothing for a session that is in the queue already. */
  join(session: HeldSession, nowMs: number): void {
    if (this.#waiting.has(session)) return;
    this.#waiting.set(session, nowMs);
    this.#changed(1);
  }

  leave(session: HeldSession): void {
    if (this.#waiting.delete(session)) this.#changed(-1);
  }

  /**
   * Offers a free slot to the command that has waited longest. That happens after the current
   * step of a session, so that steps never nest.
   */
  offerSlot(): void {
    if (this.#isOfferPlanned || this.share.waiting === 0) return;
    this.#isOfferPlanned = true;
    queueMicrotask(() => {
      this.#isOfferPlanned = false;
      const next = this.share.nextWorker;
      if (next === null || this.share.running >= this.#slotsMax) return;
      if (next === this.#options.worker) this.#first?.retry();
      else this.#options.offerTo(next);
    });
  }

  get #slotsMax(): number {
    return this.settings.running ?? Number.POSITIVE_INFINITY;
  }

  get #first(): HeldSession | undefined {
    return this.#waiting.keys().next().value;
  }

  /** Another worker may have freed a slot just before it could see the change. */
  #changed(change: 1 | -1): void {
    this.share.setOldestWaiter(this.#options.worker, this.#waiting.values().next().value ?? null);
    this.share.countWaiting(change);
    this.offerSlot();
  }
}
