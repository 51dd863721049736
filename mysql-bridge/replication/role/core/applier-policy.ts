import {
  type ApplierErrorKind,
  type ApplierFailure,
  judgeApplierError,
  room,
} from './applier-errors.ts';

/** What is done about an applier that stopped. Only the repair machine touches its data. */
export type Remedy = 'wait' | 'try-again';

/** A transaction that this server cannot apply, as others are told of it. */
export interface Standstill extends ApplierFailure {
  readonly kind: ApplierErrorKind['kind'];
  /**
   * The data was built from a log that had this transaction already: building it once more would
   * end here again.
   */
  readonly isReplayed: boolean;
}

/** What is known at the moment of a failure. */
export interface ApplierSituation {
  readonly nowMs: number;
  readonly freeBytes: number;
  readonly isReplayed: boolean;
}

/** Tries come after 1, 2, 4, … seconds, and then once a minute. */
const pauseMsMin = 1000;
export const pauseMsMax = 60_000;
/**
 * A disk that is full is filled again by a try. It waits for room, or for so long: the room may be
 * missing elsewhere.
 */
const roomPauseMs = 10 * 60_000;
const roomShare = 1.1;
/** The first try may meet the same by chance, as when somebody killed the worker twice. */
const triesBeforeRepair = 2;

/**
 * Decides what follows when an applier stops with an error: pure, told the time. Its server runs on
 * in any case, read-only, and what it has applied can be read.
 */
export class ApplierPolicy {
  #failure: ApplierFailure | null = null;
  #isReplayed = false;
  #tries = 0;
  #triedMs = 0;
  #freeBytes = 0;

  /** Null while everything passes. */
  get standstill(): Standstill | null {
    const failure = this.#failure;
    if (failure === null) return null;
    return { ...failure, kind: judgeApplierError(failure).kind, isReplayed: this.#isReplayed };
  }

  /** The standstill, if it will not pass by itself and has outlasted the first retries. */
  get lasting(): Standstill | null {
    const { standstill } = this;
    const isRefusal = standstill?.kind === 'data' || standstill?.kind === 'server';
    return isRefusal && this.#tries > triesBeforeRepair ? standstill : null;
  }

  /** Told again and again for as long as the applier stands. */
  failed(failure: ApplierFailure, situation: ApplierSituation): Remedy {
    const { nowMs, freeBytes, isReplayed } = situation;
    if (failure.gtid !== this.#failure?.gtid) this.#tries = 0;
    const isNews = this.#tries === 0;
    this.#failure = failure;
    this.#isReplayed = isReplayed;
    const judgement = judgeApplierError(failure);
    const hasRoom =
      judgement.kind !== 'passing' ||
      judgement.lacks !== room ||
      freeBytes > this.#freeBytes * roomShare ||
      nowMs - this.#triedMs >= roomPauseMs;
    const isDue = nowMs - this.#triedMs >= this.#pauseMs && hasRoom;
    if (!isNews && !isDue) return 'wait';
    this.#tries += 1;
    this.#triedMs = nowMs;
    this.#freeBytes = freeBytes;
    return 'try-again';
  }

  /** The transaction has passed, or there is another server. */
  forget(): void {
    this.#failure = null;
    this.#tries = 0;
  }

  get #pauseMs(): number {
    return Math.min(pauseMsMax, pauseMsMin * 2 ** Math.max(0, this.#tries - 1));
  }
}
