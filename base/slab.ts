/**
 * Cuts small arrays from larger blocks. An array with memory of its own costs a call into V8's
 * runtime, a `malloc`, and work for the collector. No byte is handed out twice, but one array keeps
 * its whole block alive. So a slab must serve arrays that live about equally long.
 */
export class Slab {
  readonly #blockBytes: number;
  #block = new ArrayBuffer(0);
  #bytesLeft = 0;

  constructor(blockBytes: number) {
    this.#blockBytes = blockBytes;
  }

  /** Whether an array of this length shares its memory with others. */
  holds(length: number): boolean {
    return length > 0 && length <= this.#blockBytes / 4;
  }

  /** Returns an array of zeros. */
  allocate(length: number): Uint8Array {
    if (!this.holds(length)) return new Uint8Array(length);
    if (length > this.#bytesLeft) {
      this.#block = new ArrayBuffer(this.#blockBytes);
      this.#bytesLeft = this.#blockBytes;
    }
    const bytes = new Uint8Array(this.#block, this.#blockBytes - this.#bytesLeft, length);
    this.#bytesLeft -= length;
    return bytes;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
