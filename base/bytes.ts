import { assert } from './assert.ts';

/** The input is truncated, or a number in it is out of range. Decoders catch this error. */
export class BytesError extends Error {
  override readonly name = 'BytesError';
}

/**
 * V8 keeps the bytes of an array up to this size in the array itself; every larger one is an
 * allocation of its own outside of the heap.
 */
const inlineBytesMax = 64;

// A leading byte order mark is kept, because an application's value may begin with one.
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const encoder = new TextEncoder();

export function utf8(text: string): Uint8Array {
  if (text.length > inlineBytesMax) return encoder.encode(text);
  // For short ASCII text, the call of a `TextEncoder` costs more than the encoding.
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index);
    if (code > 0x7f) return encoder.encode(text);
    bytes[index] = code;
  }
  return bytes;
}

export function fromUtf8(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** The arguments of a call must fit on the stack. */
const argumentsMax = 4096;

/** One character for each byte, whatever character set the bytes are in. */
export function fromLatin1(bytes: Uint8Array): string {
  if (bytes.length <= argumentsMax) return Reflect.apply(String.fromCharCode, null, bytes);
  let text = '';
  for (let at = 0; at < bytes.length; at += argumentsMax)
    text += fromLatin1(bytes.subarray(at, at + argumentsMax));
  return text;
}

/** The inverse of `fromLatin1`. */
export function latin1(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

export function totalLength(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0);
}

/** One array holding all parts in order. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const [only] = parts;
  if (parts.length === 1 && only !== undefined) return only;
  const whole = new Uint8Array(totalLength(parts));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

export function bytesEqual(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false;
  for (let index = 0; index < left.length; index += 1) {
    if (left[index] !== right[index]) return false;
  }
  return true;
}

/** Reads a little-endian number. The caller has checked the bounds. */
export function u32At(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
  return (low | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24)) >>> 0;
}

export function setU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

// Scratch space for 64-bit numbers. Smaller numbers are read and written byte by byte, because
// creating a `DataView` costs more than handling the few fields of most records.
const wide = new Uint8Array(8);
const wideView = new DataView(wide.buffer);

/**
 * Reads little-endian fields in order, as MySQL writes them. A read past the end throws
 * `BytesError`, which a decoder catches and turns into its return value.
 */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #offset: number;

  constructor(bytes: Uint8Array, offset = 0) {
    this.#bytes = bytes;
    this.#offset = offset;
  }

  get offset(): number {
    return this.#offset;
  }

  get left(): number {
    return this.#bytes.length - this.#offset;
  }

  u8(): number {
    return this.#byteAt(this.#take(1));
  }

  u16(): number {
    return this.#u16At(this.#take(2));
  }

  u24(): number {
    const at = this.#take(3);
    return this.#u16At(at) | (this.#byteAt(at + 2) << 16);
  }

  u32(): number {
    return u32At(this.#bytes, this.#take(4));
  }

  /** Six bytes, as in a table id. */
  u48(): number {
    const at = this.#take(6);
    return u32At(this.#bytes, at) + this.#u16At(at + 4) * 0x1_0000_0000;
  }

  u64(): bigint {
    const at = this.#take(8);
    for (let index = 0; index < 8; index += 1) wide[index] = this.#byteAt(at + index);
    return wideView.getBigUint64(0, true);
  }

  skip(length: number): void {
    this.#take(length);
  }

  /** The next `length` bytes, as a view on the same memory. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  rest(): Uint8Array {
    return this.bytes(this.left);
  }

  /** Bytes up to a zero byte, which is consumed and not returned. */
  nulTerminated(): Uint8Array {
    const end = this.#bytes.indexOf(0, this.#offset);
    if (end === -1) throw new BytesError(`no zero byte after offset ${this.#offset}`);
    const found = this.#bytes.subarray(this.#offset, end);
    this.#offset = end + 1;
    return found;
  }

  /** MySQL's length-encoded integer; `null` is the 0xFB marker of a NULL column. */
  lengthEncodedInteger(): bigint | null {
    const first = this.u8();
    if (first < 0xfb) return BigInt(first);
    if (first === 0xfb) return null;
    if (first === 0xfc) return BigInt(this.u16());
    if (first === 0xfd) return BigInt(this.u24());
    if (first === 0xfe) return this.u64();
    throw new BytesError(`0xff at offset ${this.#offset - 1} is not a valid length`);
  }

  /** Reads a length-encoded integer, and then that many bytes. */
  lengthEncodedBytes(): Uint8Array {
    const length = this.lengthEncodedInteger();
    if (length === null)
      throw new BytesError(`NULL at offset ${this.#offset - 1} where bytes must be`);
    if (length > BigInt(this.left)) {
      throw new BytesError(`${length} bytes claimed, ${this.left} left at offset ${this.#offset}`);
    }
    return this.bytes(Number(length));
  }

  #take(length: number): number {
    if (length < 0 || length > this.left) {
      throw new BytesError(`${length} bytes needed, ${this.left} left at offset ${this.#offset}`);
    }
    const at = this.#offset;
    this.#offset += length;
    return at;
  }

  #byteAt(at: number): number {
    return this.#bytes[at] ?? 0;
  }

  #u16At(at: number): number {
    return this.#byteAt(at) | (this.#byteAt(at + 1) << 8);
  }
}

/** The number of bytes that `ByteWriter.lengthEncodedInteger` writes for this value. */
export function lengthEncodedIntegerBytes(value: number | bigint): number {
  if (value < 0xfb) return 1;
  if (value <= 0xffff) return 3;
  return value <= 0xffffff ? 4 : 9;
}

/** Writes little-endian fields in order into one growing buffer. */
export class ByteWriter {
  #bytes: Uint8Array;
  #length = 0;

  /** Takes the initial capacity, or the memory to write into. */
  constructor(memory: number | Uint8Array = inlineBytesMax) {
    this.#bytes = typeof memory === 'number' ? new Uint8Array(memory) : memory;
  }

  get length(): number {
    return this.#length;
  }

  u8(value: number): this {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }

  u16(value: number): this {
    const at = this.#reserve(2);
    this.#bytes[at] = value;
    this.#bytes[at + 1] = value >>> 8;
    return this;
  }

  u24(value: number): this {
    return this.u16(value & 0xffff).u8(value >>> 16);
  }

  u32(value: number): this {
    const at = this.#reserve(4);
    setU32(this.#bytes, at, value);
    return this;
  }

  u48(value: number): this {
    return this.u32(value % 0x1_0000_0000).u16(Math.floor(value / 0x1_0000_0000));
  }

  u64(value: bigint): this {
    const at = this.#reserve(8);
    wideView.setBigUint64(0, value, true);
    for (let index = 0; index < 8; index += 1) this.#bytes[at + index] = wide[index] ?? 0;
    return this;
  }

  bytes(value: Uint8Array): this {
    const at = this.#reserve(value.length);
    this.#bytes.set(value, at);
    return this;
  }

  zeros(length: number): this {
    const at = this.#reserve(length);
    this.#bytes.fill(0, at, this.#length);
    return this;
  }

  nulTerminated(text: string | Uint8Array): this {
    const bytes = typeof text === 'string' ? utf8(text) : text;
    assert(!bytes.includes(0), 'a zero byte would end the text early');
    return this.bytes(bytes).u8(0);
  }

  lengthEncodedInteger(value: number | bigint): this {
    if (value < 0xfb) return this.u8(Number(value));
    if (value <= 0xffff) return this.u8(0xfc).u16(Number(value));
    if (value <= 0xffffff) return this.u8(0xfd).u24(Number(value));
    return this.u8(0xfe).u64(BigInt(value));
  }

  lengthEncodedBytes(value: Uint8Array): this {
    return this.lengthEncodedInteger(value.length).bytes(value);
  }

  lengthEncodedText(text: string): this {
    return this.lengthEncodedBytes(utf8(text));
  }

  /** Returns the written bytes. The writer must not be used afterwards. */
  finish(): Uint8Array {
    if (this.#length === this.#bytes.length) return this.#bytes;
    // A view of a small array makes V8 move its bytes off the heap. Copying them is cheaper.
    return this.#length <= inlineBytesMax
      ? this.#bytes.slice(0, this.#length)
      : this.#bytes.subarray(0, this.#length);
  }

  /** Returns the offset to write at. It may replace `#bytes`, so call it before reading that. */
  #reserve(length: number): number {
    const at = this.#length;
    const needed = at + length;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    this.#length = needed;
    return at;
  }
}
