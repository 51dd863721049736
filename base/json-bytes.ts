const usualBytes = 512 * 1024;
const quote = 0x22;
const backslash = 0x5c;
const zero = 0x30;

/** Builds JSON text directly in UTF-8. Joining strings would take three times as long. */
export class JsonBytes {
  /** How many bytes are written. Lowering it takes bytes back. */
  length = 0;
  #buffer = Buffer.allocUnsafe(usualBytes);

  bytes(value: Uint8Array): void {
    this.#reserve(value.length).set(value, this.length);
    this.length += value.length;
  }

  /** `json` is written as it is. */
  text(json: string): void {
    this.length += this.#reserve(Buffer.byteLength(json)).write(json, this.length);
  }

  /** As `text`, and faster for a few characters. */
  ascii(json: string): void {
    const buffer = this.#reserve(json.length);
    let at = this.length;
    for (let index = 0; index < json.length; index += 1) buffer[at++] = json.charCodeAt(index);
    this.length = at;
  }

  byte(value: number): void {
    this.#reserve(1)[this.length++] = value;
  }

  /** Writes bytes in quotes if all are ASCII that needs no escapes. Returns whether it did. */
  quotedIfPlain(source: Uint8Array, start: number, end: number): boolean {
    const buffer = this.#reserve(end - start + 2);
    let at = this.length;
    buffer[at++] = quote;
    for (let index = start; index < end; index += 1) {
      const byte = source[index] ?? 0;
      if (byte < 0x20 || byte > 0x7f || byte === quote || byte === backslash) return false;
      buffer[at++] = byte;
    }
    buffer[at++] = quote;
    this.length = at;
    return true;
  }

  integer(value: number): void {
    if (value < 0 || value > 0x7fff_ffff) {
      this.ascii(String(value));
      return;
    }
    let count = 1;
    for (let limit = 10; value >= limit; limit *= 10) count += 1;
    this.digits(value, count);
  }

  /** Writes a number from 0 to 2^31 - 1 with leading zeros. */
  digits(value: number, count: number): void {
    const buffer = this.#reserve(count);
    const start = this.length;
    for (let at = start + count - 1, rest = value | 0; at >= start; at -= 1) {
      const tens = (rest / 10) | 0;
      buffer[at] = zero + rest - 10 * tens;
      rest = tens;
    }
    this.length = start + count;
  }

  /** Removes the first bytes, and returns them. */
  take(count: number): Buffer {
    const old = this.#buffer;
    const isGrown = old.length > usualBytes;
    const rest = old.subarray(count, this.length);
    // A buffer that has grown for one large event is handed to the caller, and not reused.
    const taken = isGrown ? old.subarray(0, count) : Buffer.from(old.subarray(0, count));
    if (isGrown) this.#buffer = Buffer.allocUnsafe(Math.max(usualBytes, rest.length));
    this.length = rest.copy(this.#buffer);
    return taken;
  }

  #reserve(count: number): Buffer {
    if (this.length + count > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(this.length + count + Math.max(usualBytes, this.length));
      this.#buffer.copy(larger, 0, 0, this.length);
      this.#buffer = larger;
    }
    return this.#buffer;
  }
}
