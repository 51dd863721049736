import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { CopyProgress } from './core/snapshot-status.ts';
import type { SnapshotParts } from './snapshot-parts.ts';
import type { CopyTask } from './snapshot-storage.ts';

/** `take` and `fetch` end with a snapshot, and `clone` with the data for a rebuild. */
export type JobKind = 'take' | 'fetch' | 'clone';

interface Job {
  readonly kind: JobKind;
  readonly stop: AbortController;
  readonly over: Promise<unknown>;
}

export interface JobFailure {
  readonly reason: string;
  readonly error: unknown;
  /** The number of failures in a row that cost a whole copy each. */
  readonly count: number;
  readonly atMs: number;
}

const failureEvents = {
  take: 'snapshot-not-taken',
  fetch: 'snapshot-not-fetched',
  clone: 'clone-failed',
} as const;

/** Runs the work that writes a copy of the data to this node's disk, one job at a time. */
export class SnapshotJobs {
  readonly #parts: Pick<SnapshotParts, 'clock' | 'limits' | 'logger'>;
  readonly #closing: AbortSignal;
  #job: Job | null = null;
  #progress: CopyProgress | null = null;
  /** Null if the last job succeeded. */
  failure: JobFailure | null = null;
  /** When the last attempt to take a snapshot ended. */
  takenMs = Number.NEGATIVE_INFINITY;

  constructor(parts: Pick<SnapshotParts, 'clock' | 'limits' | 'logger'>, closing: AbortSignal) {
    this.#parts = parts;
    this.#closing = closing;
  }

  get kind(): JobKind | null {
    return this.#job?.kind ?? null;
  }

  /** Null unless the job copies a running server. */
  get progress(): CopyProgress | null {
    return this.#progress;
  }

  /** The caller may ignore the outcome: a failure is logged, and kept in `failure`. */
  begin<Result>(
    kind: JobKind,
    work: (signal: AbortSignal) => Promise<Result>,
  ): { readonly outcome: Promise<Result> } {
    const stop = new AbortController();
    const outcome = Promise.resolve().then(() => {
      this.#closing.throwIfAborted();
      return work(stop.signal);
    });
    const over = outcome.then(
      () => this.#ended(kind, null),
      (thrown: unknown) => {
        endOnAssertion(thrown);
        this.#ended(kind, { error: stop.signal.aborted ? stop.signal.reason : thrown });
      },
    );
    this.#job = { kind, stop, over };
    return { outcome };
  }

  /** Settles when no job runs. */
  async stop(reason: string): Promise<void> {
    while (this.#job !== null) {
      this.#job.stop.abort(new Error(reason));
      await this.#job.over;
    }
  }

  /** Begins to show the progress of the job's copy, which the returned function receives. */
  track(begun: Pick<CopyProgress, 'donor' | 'index' | 'totalBytes'>): CopyTask['onProgress'] {
    const { clock, limits } = this.#parts;
    const copy = { ...begun, bytesPerSecondMax: limits.bytesPerSecond };
    let sinceMs = clock.monotonicMs();
    this.#progress = { ...copy, stage: 'copying', bytes: 0, bytesPerSecond: 0 };
    return (stage, bytes) => {
      const nowMs = clock.monotonicMs();
      if (this.#progress === null) return;
      if (stage !== this.#progress.stage || bytes === 0) sinceMs = nowMs;
      const seconds = (nowMs - sinceMs) / 1000;
      const bytesPerSecond = seconds < 1 ? 0 : Math.round(bytes / seconds);
      this.#progress = { ...copy, stage, bytes: Math.min(bytes, copy.totalBytes), bytesPerSecond };
    };
  }

  #ended(kind: JobKind, failed: { readonly error: unknown } | null): void {
    const { clock, logger } = this.#parts;
    const atMs = clock.monotonicMs();
    const before = this.failure;
    this.#job = null;
    this.#progress = null;
    this.failure = null;
    if (kind === 'take') this.takenMs = atMs;
    if (failed === null) return;
    const reason = messageOf(failed.error);
    if (reason !== before?.reason) logger.warn(failureEvents[kind], { reason });
    // A fetch resumes where it was, so another attempt costs nothing.
    const count = kind === 'fetch' ? 1 : (before?.count ?? 0) + 1;
    this.failure = { reason, error: failed.error, count, atMs };
  }
}
