import { assert } from '../../base/assert.ts';
import type { LogIndex } from './types.ts';

/**
 * The unacknowledged appends to one follower, oldest first. Their number and size are limited,
 * which bounds how far the leader runs ahead of a slow follower (Raft thesis §10.2.1).
 */
export class InflightWindow {
  readonly #countMax: number;
  readonly #bytesMax: number;
  readonly #lastIndexes: Float64Array;
  readonly #sizes: Float64Array;
  #oldest = 0;
  #count = 0;
  #bytes = 0;

  constructor(limits: { readonly countMax: number; readonly bytesMax: number }) {
    this.#countMax = limits.countMax;
    this.#bytesMax = limits.bytesMax;
    this.#lastIndexes = new Float64Array(limits.countMax);
    this.#sizes = new Float64Array(limits.countMax);
  }

  get count(): number {
    return this.#count;
  }

  /** The append that crosses the byte limit is still sent, so no append is too large. */
  get isFull(): boolean {
    return this.#count >= this.#countMax || this.#bytes >= this.#bytesMax;
  }

  add(append: { readonly lastIndex: LogIndex; readonly bytes: number }): void {
    assert(!this.isFull, 'an append past the window waits');
    const at = (this.#oldest + this.#count) % this.#countMax;
    this.#lastIndexes[at] = append.lastIndex;
    this.#sizes[at] = append.bytes;
    this.#count += 1;
    this.#bytes += append.bytes;
  }

  /** Frees the appends up to `index`, which the follower has acknowledged. */
  freeUpTo(index: LogIndex): void {
    while (this.#count > 0 && (this.#lastIndexes[this.#oldest] ?? 0) <= index) {
      this.#bytes -= this.#sizes[this.#oldest] ?? 0;
      this.#oldest = (this.#oldest + 1) % this.#countMax;
      this.#count -= 1;
    }
  }
}
