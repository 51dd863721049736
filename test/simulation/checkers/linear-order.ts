import type { ViolationSink } from './raft-checker.ts';

/** A call of a client, as it begins. */
export interface Invocation {
  readonly client: string;
  /** The call must see everything up to this log index. */
  readonly floor: number;
}

/**
 * Checks that the register service is linearizable (C8). Each completed call has an index in the
 * committed log. That order must agree with real time: a call must not come before one that had
 * completed when it began. Together with correct values for the reads, this is a proof, and costs
 * one comparison per call instead of a search (Herlihy and Wing 1990, §3).
 */
export class LinearOrder {
  readonly #sink: ViolationSink;
  #completedUpTo = 0;
  #reads = 0;
  #writes = 0;

  constructor(sink: ViolationSink) {
    this.#sink = sink;
  }

  get reads(): number {
    return this.#reads;
  }

  get writes(): number {
    return this.#writes;
  }

  invoked(client: string): Invocation {
    return { client, floor: this.#completedUpTo };
  }

  /** Records a read that saw exactly the entries up to `index`. */
  readCompleted(call: Invocation, index: number): void {
    this.#reads += 1;
    this.#sink.check(
      index >= call.floor,
      'C8',
      () =>
        `a read of ${call.client} sees the state at ${index}, ${call.floor} had been told before it began`,
    );
    this.#completedUpTo = Math.max(this.#completedUpTo, index);
  }

  /** Records a write that was committed at `index`. */
  writeCompleted(call: Invocation, index: number): void {
    this.#writes += 1;
    this.#sink.check(
      index > call.floor,
      'C1',
      () =>
        `a write of ${call.client} stands at ${index}, ${call.floor} had been told before it began`,
    );
    this.#completedUpTo = Math.max(this.#completedUpTo, index);
  }
}
