import {
  type ApplierErrorKind,
  type ApplierFailure,
  classifyApplierError,
  diskSpace,
} from './applier-errors.ts';

/** The reaction to a stopped applier. Only the repair machine may replace the data. */
export type Remedy = 'wait' | 'try-again' | 'follow-again';

/** A transaction that this server cannot apply, as reported to other nodes. */
export interface ReplicationStop extends ApplierFailure {
  /** Only an error that has not yet outlasted its retries is `passing` or `relay-log`. */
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
/** An error that looks transient is not, if retries have met it for this long. */
const transientMsMax = 30_000;
/** The kind of an error that neither waiting nor a new relay log has cured. */
const lastingKinds = {
  passing: 'server',
  'relay-log': 'data',
  server: 'server',
  data: 'data',
} as const;

/** The attempts at one transaction that have ended with the same error. */
interface Recurrence {
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/**
 * Decides when to retry an applier that stopped with an error. The server keeps running read-only
 * meanwhile, so its data can still be read.
 */
export class ApplierPolicy {
  #failure: ApplierFailure | null = null;
  #isReplayed = false;
  /** The key is the error's number. */
  readonly #recurrences = new Map<number, Recurrence>();
  #triedMs = 0;
  #freeBytes = 0;

  /** Null unless replication has stopped. */
  get replicationStop(): ReplicationStop | null {
    const failure = this.#failure;
    if (failure === null) return null;
    const apparent = classifyApplierError(failure).kind;
    const kind = this.#isStuckAt(failure) ? lastingKinds[apparent] : apparent;
    return { ...failure, kind, isReplayed: this.#isReplayed };
  }

  /**
   * The replication stop, if it has outlasted its retries and is a reason for a repair. A lack
   * of space, memory or a lock never is: the data is right, and a copy would need more of each.
   */
  get lasting(): ReplicationStop | null {
    const stop = this.replicationStop;
    if (stop === null || classifyApplierError(stop).kind === 'passing') return null;
    return this.#isStuckAt(stop) ? stop : null;
  }

  /** Called repeatedly for as long as the applier is stopped. */
  failed(failure: ApplierFailure, situation: ApplierSituation): Remedy {
    const { nowMs, freeBytes, isReplayed } = situation;
    if (failure.gtid !== this.#failure?.gtid) this.forget();
    const isFirstFailure = this.#recurrences.size === 0;
    this.#failure = failure;
    this.#isReplayed = isReplayed;
    const errorKind = classifyApplierError(failure);
    const hasFreeSpace =
      errorKind.kind !== 'passing' ||
      errorKind.lacks !== diskSpace ||
      freeBytes > this.#freeBytes * freeSpaceGrowthMin ||
      nowMs - this.#triedMs >= diskFullPauseMs;
    const { count = 0, firstMs = nowMs } = this.#recurrences.get(failure.number) ?? {};
    const isDue = nowMs - this.#triedMs >= pauseMsAfter(count) && hasFreeSpace;
    if (!isFirstFailure && !isDue) return 'wait';
    this.#recurrences.set(failure.number, { count: count + 1, firstMs, lastMs: nowMs });
    this.#triedMs = nowMs;
    this.#freeBytes = freeBytes;
    return errorKind.kind === 'relay-log' && count === 0 ? 'follow-again' : 'try-again';
  }

  /** Called when the transaction has been applied, or the server was replaced. */
  forget(): void {
    this.#failure = null;
    this.#recurrences.clear();
  }

  #isStuckAt(failure: ApplierFailure): boolean {
    const seen = this.#recurrences.get(failure.number);
    if (seen === undefined || seen.count <= triesBeforeRepair) return false;
    const { kind } = classifyApplierError(failure);
    return kind === 'data' || kind === 'server' || seen.lastMs - seen.firstMs >= transientMsMax;
  }
}

/** Each error has its own count, so a long wait for one does not delay the repair of another. */
function pauseMsAfter(recurrences: number): number {
  return Math.min(pauseMsMax, pauseMsMin * 2 ** Math.max(0, recurrences - 1));
}
