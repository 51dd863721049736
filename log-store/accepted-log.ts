import { assert } from '../base/assert.ts';
import type { OperationalError } from '../base/errors.ts';
import type { LogIndex } from '../raft/core/types.ts';
import { compacted } from '../raft/errors.ts';
import type { LogBatch, LogStoreState } from '../raft/log-store.ts';
import { alreadyFailed, entryTooLarge, notOpen, queueFull, writeFailure } from './errors.ts';
import { entryPayloadBytesMax, queueBytesMax } from './limits.ts';
import { LogOutline } from './log-outline.ts';

/** The argument of `LogStore.read`. */
export interface ReadRange {
  readonly first: LogIndex;
  readonly last: LogIndex;
  readonly bytesMax: number;
}

/** A batch with its effect on the log, which is computed once, when the batch is accepted. */
export interface AcceptedBatch {
  readonly batch: LogBatch;
  /** The last index before this batch's truncation. */
  readonly lastIndexBefore: LogIndex;
}

/** Reports the end of a write, with null or its error. It is always called later. */
export type Done = (error: unknown) => void;

interface QueuedWrite {
  readonly accepted: AcceptedBatch;
  readonly bytes: number;
  readonly lastIndexAfter: LogIndex;
  readonly resolve: () => void;
  readonly reject: (cause: OperationalError) => void;
}

/**
 * The write queue that every log store shares. It decides which calls are accepted and when a read
 * may start, and describes the log as it will be once all accepted batches are durable.
 *
 * Batches are written one at a time, in the order of the calls. Raft has already merged them. The
 * first failure is final, because after a failed sync the disk's content is unknown (HAZARDS R17).
 */
export class AcceptedLog {
  readonly #outline: LogOutline;
  readonly #carryOut: (accepted: AcceptedBatch, done: Done) => void;
  /** The first one is being written. */
  readonly #queue: QueuedWrite[] = [];
  #latestWrite: Promise<void> = Promise.resolve();
  #bytesAccepted = 0;
  #truncationsWaiting = 0;
  #durableLastIndex: LogIndex;
  #failure: OperationalError | null = null;
  #isClosed = false;

  /** `carryOut` persists a batch atomically, one call at a time. An error fails the store. */
  constructor(opened: LogStoreState, carryOut: (accepted: AcceptedBatch, done: Done) => void) {
    this.#outline = new LogOutline(opened);
    this.#durableLastIndex = opened.lastIndex;
    this.#carryOut = carryOut;
  }

  get outline(): LogOutline {
    return this.#outline;
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** The error for every call once the store has failed or is closed; otherwise null. */
  get refusal(): OperationalError | null {
    if (this.#failure !== null) return alreadyFailed(this.#failure);
    return this.#isClosed ? notOpen() : null;
  }

  /** A refused batch changes nothing. An accepted batch is written after all earlier ones. */
  write(batch: LogBatch): Promise<void> {
    const bytes = payloadBytesOf(batch);
    const refusal = oversized(batch) ?? this.refusal ?? this.#full(bytes);
    if (refusal !== null) return Promise.reject(refusal);
    const ahead = this.#queue.length;
    const written = new Promise<void>((resolve, reject) => {
      const accepted = this.#accept(batch);
      if (truncates(accepted)) this.#truncationsWaiting += 1;
      this.#bytesAccepted += bytes;
      this.#queue.push({
        accepted,
        bytes,
        lastIndexAfter: this.#outline.lastIndex,
        resolve,
        reject,
      });
    });
    if (this.#queue.length > ahead) this.#latestWrite = written;
    if (ahead === 0) this.#writeNext();
    return written;
  }

  /**
   * Calls `start` when the range is durable and the outline matches the disk, so `start` sees a
   * consistent log until its first `await`. `last` is below `range.last` only if the range was
   * truncated while the call waited.
   */
  async read<Result>(
    range: ReadRange,
    start: (last: LogIndex) => Result | Promise<Result>,
  ): Promise<Result> {
    if (this.refusal !== null) throw this.refusal;
    const { lastIndex } = this.#outline;
    assert(
      range.first >= 1 && range.first <= range.last,
      `no range: ${range.first}..${range.last}`,
    );
    assert(
      range.last <= lastIndex,
      `entry ${range.last} was never written, the last is ${lastIndex}`,
    );
    this.#checkHeld(range.first);
    while (this.#isBeingWritten(range)) {
      await this.written();
      if (this.refusal !== null) throw this.refusal;
      this.#checkHeld(range.first);
    }
    return start(this.#outlineLast(range));
  }

  /** Resolves when the batches that are accepted by now are durable or have failed. */
  written(): Promise<void> {
    return this.#latestWrite.catch(() => undefined);
  }

  /** Fails the store: waiting calls are rejected with the cause, and later calls are refused. */
  fail(cause: OperationalError): void {
    this.#failure ??= cause;
  }

  /** Refuses further calls, and waits until the accepted batches are written. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.written();
  }

  #isBeingWritten(range: ReadRange): boolean {
    // During a truncation the outline is ahead of the disk, and the disk may change before the
    // write's promise settles.
    return this.#truncationsWaiting > 0 || this.#durableLastIndex < this.#outlineLast(range);
  }

  #writeNext(): void {
    const next = this.#queue[0];
    if (next === undefined) return;
    try {
      if (this.#failure === null) this.#carryOut(next.accepted, this.#onWritten);
      else for (const { reject } of this.#queue.splice(0)) reject(this.#failure);
    } catch (thrown) {
      this.#onWritten(thrown);
    }
  }

  readonly #onWritten: Done = (error) => {
    const write = this.#queue.shift();
    assert(write !== undefined, 'a write ends once');
    if (error === null) {
      this.#bytesAccepted -= write.bytes;
      this.#durableLastIndex = write.lastIndexAfter;
      if (truncates(write.accepted)) this.#truncationsWaiting -= 1;
      write.resolve();
    } else {
      const failure = writeFailure(error);
      this.fail(failure);
      write.reject(failure);
    }
    this.#writeNext();
  };

  /** An empty queue accepts a batch above the maximum, which could otherwise never be written. */
  #full(bytes: number): OperationalError | null {
    const isFull = this.#bytesAccepted > 0 && this.#bytesAccepted + bytes > queueBytesMax;
    return isFull ? queueFull(this.#bytesAccepted, queueBytesMax) : null;
  }

  #accept(batch: LogBatch): AcceptedBatch {
    const lastIndexBefore = this.#outline.lastIndex;
    if (batch.truncateFrom !== null) this.#outline.truncate(batch.truncateFrom);
    if (batch.snapshot !== null) this.#outline.compact(batch.snapshot);
    for (const entry of batch.entries) this.#outline.append(entry);
    return { batch, lastIndexBefore };
  }

  #checkHeld(first: LogIndex): void {
    const { firstIndex } = this.#outline;
    if (first < firstIndex) throw compacted(first, firstIndex);
  }

  #outlineLast(range: ReadRange): LogIndex {
    const { lastIndex } = this.#outline;
    return range.last < lastIndex ? range.last : lastIndex;
  }
}

/** Whether the batch removes entries. A `truncateFrom` past the end of the log removes none. */
export function truncates({ batch, lastIndexBefore }: AcceptedBatch): boolean {
  return batch.truncateFrom !== null && batch.truncateFrom <= lastIndexBefore;
}

export function payloadBytesOf({ entries }: LogBatch): number {
  return entries.reduce((sum, { payload }) => sum + payload.length, 0);
}

function oversized(batch: LogBatch): OperationalError | null {
  const entry = batch.entries.find(({ payload }) => payload.length > entryPayloadBytesMax);
  if (entry === undefined) return null;
  return entryTooLarge(entry.index, entry.payload.length, entryPayloadBytesMax);
}
