import type { Input } from './core/inputs.ts';
import type { LogIndex } from './core/types.ts';
import { TooManyInFlightError } from './errors.ts';

/**
 * Reads that wait for a quorum round; more are refused, so that a partition does not fill the
 * memory.
 */
const readsMax = 65_536;

type ReadInput = Extract<Input, { readonly readId: number }>;
/** `read-index` works only on the leader. `read-index-of-leader` works on any node. */
export type ReadKind = ReadInput['kind'];

export function isRead(input: Input): input is ReadInput {
  return input.kind === 'read-index' || input.kind === 'read-index-of-leader';
}

/**
 * Batches the callers that wait for one quorum round under one read id. A batch closes when it
 * reaches the state machine, because a round must begin after the read did (Raft thesis §6.4).
 */
export class WaitingReads {
  readonly #batches = new Map<number, PromiseWithResolvers<LogIndex>[]>();
  readonly #openIds = new Map<ReadKind, number>();
  #newestId = 0;
  #count = 0;

  /** Returns the caller's promise, and the new read id if this caller opens a batch. */
  join(kind: ReadKind = 'read-index'): {
    readonly promise: Promise<LogIndex>;
    readonly opened: number | null;
  } {
    const caller = Promise.withResolvers<LogIndex>();
    if (this.#count >= readsMax) {
      caller.reject(new TooManyInFlightError(`${readsMax} reads wait for a quorum`));
      return { promise: caller.promise, opened: null };
    }
    this.#count += 1;
    const openId = this.#openIds.get(kind);
    if (openId !== undefined) {
      this.#batches.get(openId)?.push(caller);
      return { promise: caller.promise, opened: null };
    }
    this.#newestId += 1;
    this.#openIds.set(kind, this.#newestId);
    this.#batches.set(this.#newestId, [caller]);
    return { promise: caller.promise, opened: this.#newestId };
  }

  /** Closes a batch just before the state machine gets it. Later callers need another round. */
  seal(readId: number): void {
    for (const [kind, openId] of this.#openIds) {
      if (openId === readId) this.#openIds.delete(kind);
    }
  }

  ready(readId: number, index: LogIndex): void {
    for (const caller of this.#take(readId)) caller.resolve(index);
  }

  rejected(readId: number, error: Error): void {
    for (const caller of this.#take(readId)) caller.reject(error);
  }

  rejectAll(error: Error): void {
    this.#openIds.clear();
    for (const readId of [...this.#batches.keys()]) this.rejected(readId, error);
  }

  #take(readId: number): readonly PromiseWithResolvers<LogIndex>[] {
    this.seal(readId);
    const callers = this.#batches.get(readId) ?? [];
    this.#batches.delete(readId);
    this.#count -= callers.length;
    return callers;
  }
}
