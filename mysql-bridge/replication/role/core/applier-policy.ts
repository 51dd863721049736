import {
  type ApplierErrorKind,
  type ApplierFailure,
  classifyApplierError,
  diskSpace,
} from './applier-errors.ts';

/** The reaction to a stopped applier. Only the repair machine may replace the data. */
export type Remedy = 'wait' | 'try-again';

/** A transaction that this server cannot apply, as reported to other nodes. */
export interface ReplicationStop extends ApplierFailure {
  readonly kind: ApplierErrorKind['kind'];
  /**
   * The server was rebuilt from a log that already had this transaction, so another rebuild from
   * the log would stop here too.
   */
  readonly isReplayed: boolean;
}

/** The circumstances of a failure. */
export interface ApplierSituation {
  readonly nowMs: number;
  readonly freeBytes: number;
  readonly isReplayed: boolean;
}

/** Retries come after 1, 2, 4, … seconds, and then once a minute. */
const pauseMsMin = 1000;
export const pauseMsMax = 60_000;
/**
 * A retry would fill a full disk again, so it waits until the free space has grown. It waits at
 * most this long, because the full disk may be a different one.
 */
const diskFullPauseMs = 10 * 60_000;
const freeSpaceGrowthMin = 1.1;
/** The first retry may fail by chance too, for example if somebody killed the worker twice. */
const triesBeforeRepair = 2;

/**
 * Decides when to retry an applier that stopped with an error. The server keeps running read-only
 * meanwhile, so its data can still be read.
 */
export class ApplierPolicy {
  #failure: ApplierFailure | null = null;
  #isReplayed = false;
  #tries = 0;
  #triedMs = 0;
  #freeBytes = 0;

  /** Null unless replication has stopped. */
  get replicationStop(): ReplicationStop | null {
    const failure = this.#failure;
    if (failure === null) return null;
    return { ...failure, kind: classifyApplierError(failure).kind, isReplayed: this.#isReplayed };
  }

  /** The replication stop, if its error is not transient and has outlasted the first retries. */
  get lasting(): ReplicationStop | null {
    const { replicationStop } = this;
    const isRefusal = replicationStop?.kind === 'data' || replicationStop?.kind === 'server';
    return isRefusal && this.#tries > triesBeforeRepair ? replicationStop : null;
  }

  /** Called repeatedly for as long as the applier is stopped. */
  failed(failure: ApplierFailure, situation: ApplierSituation): Remedy {
    const { nowMs, freeBytes, isReplayed } = situation;
    if (failure.gtid !== this.#failure?.gtid) this.#tries = 0;
    const isFirstFailure = this.#tries === 0;
    this.#failure = failure;
    this.#isReplayed = isReplayed;
    const errorKind = classifyApplierError(failure);
    const hasFreeSpace =
      errorKind.kind !== 'passing' ||
      errorKind.lacks !== diskSpace ||
      freeBytes > this.#freeBytes * freeSpaceGrowthMin ||
      nowMs - this.#triedMs >= diskFullPauseMs;
    const isDue = nowMs - this.#triedMs >= this.#pauseMs && hasFreeSpace;
    if (!isFirstFailure && !isDue) return 'wait';
    this.#tries += 1;
    this.#triedMs = nowMs;
    this.#freeBytes = freeBytes;
    return 'try-again';
  }

  /** Called when the transaction has been applied, or the server was replaced. */
  forget(): void {
    this.#failure = null;
    this.#tries = 0;
  }

  get #pauseMs(): number {
    return Math.min(pauseMsMax, pauseMsMin * 2 ** Math.max(0, this.#tries - 1));
  }
}
