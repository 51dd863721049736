import {
  type ApplierErrorKind,
  type ApplierFailure,
  judgeApplierError,
  room,
} from './applier-errors.ts';

/**
 * What is done about an applier that stopped. Nothing of it touches the data but a rebuild, and
 * that is asked for once.
 */
export type Remedy = 'wait' | 'try-again' | 'rebuild';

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
const triesBeforeRebuild = 2;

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

  /** Whether the same transaction has failed too often for chance. */
  get isLasting(): boolean {
    return this.#tries >= triesBeforeRebuild;
  }

  /** Told again and again for as long as the applier stands. */
  failed(failure: ApplierFailure, situation: ApplierSituation): Remedy {
    const { nowMs, freeBytes, isReplayed } = situation;
    if (failure.gtid !== this.#failure?.gtid) this.#tries = 0;
    const isNews = this.#tries === 0;
    this.#failure = failure;
    this.#isReplayed = isReplayed;
    const judgement = judgeApplierError(failure);
    const mayRebuild =
      judgement.kind === 'data' && !isReplayed && this.#tries >= triesBeforeRebuild;
    const hasRoom =
      judgement.kind !== 'passing' ||
      judgement.lacks !== room ||
      freeBytes > this.#freeBytes * roomShare ||
      nowMs - this.#triedMs >= roomPauseMs;
    const isDue = nowMs - this.#triedMs >= this.#pauseMs && hasRoom;
    if (!isNews && !isDue) return mayRebuild ? 'rebuild' : 'wait';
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
