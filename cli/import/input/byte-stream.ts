export type Chunks = AsyncIterable<Uint8Array>;

/** A stream of bytes in which one can look ahead. */
export class ByteStream {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #buffer: Buffer = Buffer.alloc(0);

  constructor(chunks: Chunks) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Returns the next bytes without consuming them; fewer only at the end of the stream. */
  async peek(length: number): Promise<Buffer> {
    while (this.#buffer.length < length) {
      const { done, value } = await this.#chunks.next();
      if (done === true) break;
      this.#buffer = Buffer.concat([this.#buffer, value]);
    }
    return this.#buffer.subarray(0, length);
  }

  /** Consumes exactly this many bytes. */
  async take(length: number): Promise<Buffer> {
    const bytes = await this.peek(length);
    if (bytes.length < length) throw new Error('unexpected end of file');
    this.#buffer = this.#buffer.subarray(length);
    return bytes;
  }

  /** Consumes all remaining bytes. */
  async *rest(): AsyncGenerator<Uint8Array> {
    if (this.#buffer.length > 0) yield await this.take(this.#buffer.length);
    for (let next = await this.#chunks.next(); next.done !== true; next = await this.#chunks.next())
      yield next.value;
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
}
