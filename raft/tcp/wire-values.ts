import { Packr } from 'msgpackr/pack';
import { joinSmallParts } from '../../base/join-small-parts.ts';

// The subset of MessagePack that Raft connections use.

/**
 * Arrays of plain values only: no records, no extensions, so that the bytes mean the same to every
 * decoder.
 */
const packr = new Packr({ useRecords: false });
const decoder = new TextDecoder();
/** A longer binary value has a 32-bit length, and is cheaper to send separately than to copy. */
const packedBytesMax = 0xffff;
const [fixedArrayType, array16Type, array32Type, bytes32Type] = [0x90, 0xdc, 0xdd, 0xc6];

/** A peer sent malformed bytes. Each decoder catches this, and turns it into its return value. */
export class WireFault extends Error {
  override readonly name = 'WireFault';
}

export function packValues(values: readonly unknown[]): Uint8Array {
  return packr.pack(values);
}

/** Like `packValues`, but returns several buffers, so that large values are not copied. */
export function packBuffers(values: readonly unknown[]): readonly Uint8Array[] {
  return hasLargeBytes(values) ? joinSmallParts(buffersOf(values)) : [packValues(values)];
}

function hasLargeBytes(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(hasLargeBytes);
  return value instanceof Uint8Array && value.length > packedBytesMax;
}

function buffersOf(value: unknown): Uint8Array[] {
  if (!hasLargeBytes(value)) return [packr.pack(value)];
  if (value instanceof Uint8Array) return [headOf(bytes32Type, value.length, 4), value];
  const items = value as readonly unknown[];
  return [arrayHead(items.length), ...items.flatMap(buffersOf)];
}

function arrayHead(length: number): Uint8Array {
  if (length < 16) return Uint8Array.of(fixedArrayType | length);
  return length <= 0xffff ? headOf(array16Type, length, 2) : headOf(array32Type, length, 4);
}

function headOf(type: number, length: number, lengthBytes: number): Uint8Array {
  const head = Buffer.alloc(1 + lengthBytes, type);
  head.writeUIntBE(length, 1, lengthBytes);
  return head;
}

/**
 * Returns a reader for the fields of an encoded array. A general decoder is avoided because it
 * would allocate whatever a header claims, accept extension types, and build objects before they
 * are validated. `valuesMax` is needed because a decoded value may take a hundred times its bytes.
 */
export function unpackValues(
  bytes: Uint8Array,
  { valuesMax }: { readonly valuesMax: number },
): TupleReader {
  const cursor = new Cursor(bytes, valuesMax);
  return new TupleReader(cursor, { isWhole: true });
}

/**
 * Reads the fields of a tuple in order, and checks the type and range of each. A nested tuple must
 * be read to its end before the next field.
 */
export class TupleReader {
  readonly #cursor: Cursor;
  readonly #isWhole: boolean;
  #left: number;
  #taken = 0;

  constructor(cursor: Cursor, { isWhole }: { readonly isWhole: boolean }) {
    this.#cursor = cursor;
    this.#isWhole = isWhole;
    const length = cursor.arrayLength();
    if (length === null) throw new WireFault('a tuple is not an array');
    this.#left = length;
  }

  get left(): number {
    return this.#left;
  }

  /** Reads a non-negative safe integer. */
  natural(): number {
    this.#take();
    const value = this.#cursor.number();
    if (value === null || !Number.isSafeInteger(value) || value < 0) {
      throw new WireFault(`field ${this.#taken - 1} is not a natural number`);
    }
    return value;
  }

  boolean(): boolean {
    this.#take();
    const type = this.#cursor.type();
    if (type !== Type.yes && type !== Type.no) {
      throw new WireFault(`field ${this.#taken - 1} is not of type boolean`);
    }
    return type === Type.yes;
  }

  text(): string {
    this.#take();
    const bytes = this.#cursor.text();
    if (bytes === null) throw new WireFault(`field ${this.#taken - 1} is not of type text`);
    return decoder.decode(bytes);
  }

  /** Bytes as a view on the received frame. */
  bytes(): Uint8Array {
    this.#take();
    const bytes = this.#cursor.bytes();
    if (bytes === null) throw new WireFault(`field ${this.#taken - 1} is not of type bytes`);
    return bytes;
  }

  /** Consumes the next field if it is nil, and returns whether it was. */
  isNil(): boolean {
    if (this.#left === 0 || this.#cursor.nextType() !== Type.nil) return false;
    this.#take();
    this.#cursor.type();
    return true;
  }

  tuple(): TupleReader {
    this.#take();
    return new TupleReader(this.#cursor, { isWhole: false });
  }

  /** Nothing may be left: a longer tuple is of another wire version. */
  end(): void {
    if (this.#left > 0) throw new WireFault(`${this.#left} fields too many`);
    const surplus = this.#isWhole ? this.#cursor.left : 0;
    if (surplus > 0) throw new WireFault(`${surplus} bytes too many`);
  }

  #take(): void {
    if (this.#left === 0) throw new WireFault(`field ${this.#taken} is missing`);
    this.#left -= 1;
    this.#taken += 1;
  }
}

/** The type bytes in use, from https://github.com/msgpack/msgpack/blob/master/spec.md. */
const Type = {
  fixArray: 0x90,
  fixText: 0xa0,
  fixEnd: 0xc0,
  nil: 0xc0,
  no: 0xc2,
  yes: 0xc3,
  bytes8: 0xc4,
  double: 0xcb,
  natural8: 0xcc,
  text8: 0xd9,
  array16: 0xdc,
} as const;

/**
 * Reads encoded values. A method returns null if the next value has another type, and throws if the
 * value is truncated.
 */
class Cursor {
  readonly #bytes: Uint8Array;
  readonly #valuesMax: number;
  #offset = 0;
  #values = 0;

  constructor(bytes: Uint8Array, valuesMax: number) {
    this.#bytes = bytes;
    this.#valuesMax = valuesMax;
  }

  get left(): number {
    return this.#bytes.length - this.#offset;
  }

  /** Returns the type byte of the next value without consuming it. */
  nextType(): number {
    return this.#bytes[this.#offset] ?? this.#cutOff(1);
  }

  type(): number {
    this.#values += 1;
    if (this.#values > this.#valuesMax) throw new WireFault(`more than ${this.#valuesMax} values`);
    return this.#unsigned(1);
  }

  number(): number | null {
    const type = this.type();
    if (type < 0x80) return type;
    if (type === Type.double) {
      const { buffer, byteOffset } = this.#bytes;
      return new DataView(buffer).getFloat64(byteOffset + this.#advance(8));
    }
    return this.#length(type, Type.natural8);
  }

  /** How many values follow. Each takes a byte at least. */
  arrayLength(): number | null {
    const type = this.type();
    const isShort = type >= Type.fixArray && type < Type.fixText;
    const length = isShort ? type - Type.fixArray : this.#arrayLengthField(type);
    if (length !== null && length > this.left) this.#cutOff(length);
    return length;
  }

  text(): Uint8Array | null {
    const type = this.type();
    const isShort = type >= Type.fixText && type < Type.fixEnd;
    return this.#content(isShort ? type - Type.fixText : this.#length(type, Type.text8));
  }

  bytes(): Uint8Array | null {
    return this.#content(this.#length(this.type(), Type.bytes8));
  }

  #content(length: number | null): Uint8Array | null {
    if (length === null) return null;
    const start = this.#advance(length);
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + start, length);
  }

  #arrayLengthField(type: number): number | null {
    return type < Type.array16 ? null : this.#length(type, Type.array16 - 1);
  }

  /** Reads an integer of 8, 16 or 32 bits, for the three consecutive types from `first` on. */
  #length(type: number, first: number): number | null {
    return type < first || type > first + 2 ? null : this.#unsigned(1 << (type - first));
  }

  #unsigned(bytes: number): number {
    let value = 0;
    for (let at = this.#advance(bytes); at < this.#offset; at += 1)
      value = value * 256 + (this.#bytes[at] ?? 0);
    return value;
  }

  /** Consumes `count` bytes, and returns their offset. */
  #advance(count: number): number {
    const start = this.#offset;
    if (count > this.#bytes.length - start) this.#cutOff(count);
    this.#offset = start + count;
    return start;
  }

  #cutOff(count: number): never {
    throw new WireFault(`cut off: ${count} more at offset ${this.#offset}, ${this.left} are there`);
  }
}
