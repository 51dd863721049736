import { ByteReader, BytesError, ByteWriter } from '../../../base/bytes.ts';
import type { MappedColumn } from './column-types.ts';

// Finds the rows in a row event. The layout is that of Rows_event in MySQL's source documentation:
//
//   0  6  id of the table, as in the table map before it
//   6  2  flags
//   8  2  length of the extra data, these two bytes included
//      n  extra data, number of columns, and for each image of a row a bitmap of its columns
//         images: a bitmap of the columns that are NULL, then the other values

export const rowsFlagsAt = 6;

export const RowsFlag = {
  endOfStatement: 1,
  noForeignKeyChecks: 2,
  noUniqueChecks: 4,
  /** The source has logged the rows that foreign keys changed. MySQL does so from 9.6 on. */
  hasCascadedRows: 16,
} as const;

/** `body` is a table map or a row event without its header. */
export function tableIdOf(body: Buffer): number {
  return body.readUIntLE(0, 6);
}

/** The values of a row without their lengths, by column; null is NULL. */
export type RowValues = readonly (Buffer | null)[];

/** The rows of one event. An update has two images for each row: before, and after. */
export class EventRows {
  readonly columns: readonly MappedColumn[];
  readonly imagesPerRow: number;
  /** The bytes before the first row. */
  readonly head: Buffer;
  readonly #body: Buffer;
  /** Where each image begins, and where the last one ends. */
  readonly #starts: number[] = [];

  /**
   * `body` is the event without its header and checksum. Throws `BytesError` or `RangeError` if the
   * rows do not fit the columns, or lack some of them.
   */
  constructor(body: Buffer, columns: readonly MappedColumn[], imagesPerRow: number) {
    this.columns = columns;
    this.imagesPerRow = imagesPerRow;
    this.#body = body;
    this.head = body.subarray(0, firstRowAt(body, columns.length, imagesPerRow));
    let at = this.head.length;
    for (; at < body.length; at = this.#readImage(at, null)) this.#starts.push(at);
    if (at > body.length || this.#starts.length % imagesPerRow !== 0)
      throw new BytesError('a row is longer than its event');
    this.#starts.push(at);
  }

  get count(): number {
    return (this.#starts.length - 1) / this.imagesPerRow;
  }

  /** The rows from `first` up to, but not including, `end`. */
  bytes(first: number, end: number): Buffer {
    const [from, to] = [first * this.imagesPerRow, end * this.imagesPerRow];
    return this.#body.subarray(this.#starts[from], this.#starts[to]);
  }

  /** One image of a row, as a view. */
  image(row: number, image: number): Buffer {
    const at = row * this.imagesPerRow + image;
    return this.#body.subarray(this.#starts[at], this.#starts[at + 1]);
  }

  /** One image of each of these rows. */
  images(rows: readonly number[], image: number): Buffer {
    const [only] = rows;
    if (only !== undefined && rows.length === 1) return this.image(only, image);
    const startOf = (row: number, next = 0): number =>
      this.#starts[row * this.imagesPerRow + image + next] ?? 0;
    const size = rows.reduce((sum, row) => sum + startOf(row, 1) - startOf(row), 0);
    const joined = Buffer.allocUnsafe(size);
    let length = 0;
    for (const row of rows)
      length += this.#body.copy(joined, length, startOf(row), startOf(row, 1));
    return joined;
  }

  values(row: number, image: number): RowValues {
    const values: (Buffer | null)[] = [];
    this.#readImage(this.#starts[row * this.imagesPerRow + image] ?? 0, values);
    return values;
  }

  hasNull(row: number, image: number, columns: readonly number[]): boolean {
    const start = this.#starts[row * this.imagesPerRow + image] ?? 0;
    return columns.some((column) => isBitSet(this.#body, start, column));
  }

  /**
   * A 52-bit hash of some values of an image; null if one of them is NULL. It is several
   * times faster than `values`.
   */
  hashOf(row: number, image: number, wanted: readonly number[]): number | null {
    const body = this.#body;
    const start = this.#starts[row * this.imagesPerRow + image] ?? 0;
    if (this.hasNull(row, image, wanted)) return null;
    let [low, high, index] = [1, 1, 0];
    let at = start + ((this.columns.length + 7) >> 3);
    for (const column of this.columns) {
      const end = isBitSet(body, start, index) ? at : valueEnd(body, at, column);
      if (!wanted.includes(index)) at = end;
      for (; at < end; at += 1) {
        low = Math.imul(low ^ (body[at] ?? 0), 0x0100_0193);
        high = Math.imul(high ^ (low >>> 15), 0x5bd1_e995);
      }
      index += 1;
    }
    return (high >>> 12) * 2 ** 32 + (low >>> 0);
  }

  /** Returns the end of the image. */
  #readImage(start: number, values: (Buffer | null)[] | null): number {
    const body = this.#body;
    let at = start + ((this.columns.length + 7) >> 3);
    let index = 0;
    for (const column of this.columns) {
      if (isBitSet(body, start, index)) values?.push(null);
      else {
        const from = at + column.lengthBytes;
        at = valueEnd(body, at, column);
        values?.push(body.subarray(from, at));
      }
      index += 1;
    }
    return at;
  }
}

function valueEnd(body: Buffer, at: number, { valueBytes, lengthBytes }: MappedColumn): number {
  return at + (lengthBytes === 0 ? valueBytes : lengthBytes + body.readUIntLE(at, lengthBytes));
}

/** Throws `BytesError` unless each image has all columns. */
export function firstRowAt(body: Buffer, columnCount: number, imagesPerRow: number): number {
  const reader = new ByteReader(body, 8 + body.readUInt16LE(8));
  if (columnCount === 0 || reader.lengthEncodedInteger() !== BigInt(columnCount))
    throw new BytesError('the rows have other columns than their table');
  for (let image = 0; image < imagesPerRow; image += 1) {
    const present = reader.bytes((columnCount + 7) >> 3);
    for (let column = 0; column < columnCount; column += 1) {
      if (!isBitSet(present, 0, column))
        throw new BytesError('a row lacks columns, because binlog_row_image was not FULL');
    }
  }
  return reader.offset;
}

export function isBitSet(bytes: Uint8Array, bitmapAt: number, bit: number): boolean {
  return (((bytes[bitmapAt + (bit >> 3)] ?? 0) >> (bit & 7)) & 1) === 1;
}

/** A text that is equal for two lists of values exactly if their bytes are. */
export function valuesText(values: RowValues): string {
  let text = '';
  for (const value of values)
    text += value === null ? '-' : `${value.length}:${value.toString('latin1')}`;
  return text;
}

/** The inverse of `EventRows.values`. */
export function encodeImage(columns: readonly MappedColumn[], values: RowValues): Buffer {
  return Buffer.concat(imageParts(columns, values, [...columns.keys()]));
}

/** An image that has only the columns at the `present` positions. The values are not copied. */
export function imageParts(
  columns: readonly MappedColumn[],
  values: RowValues,
  present: readonly number[],
): readonly Buffer[] {
  const stored = [...columns.entries()].filter(([at]) => present.includes(at));
  const parts = [bitmapOf(stored.map(([at]) => (values[at] ?? null) === null))];
  for (const [at, { lengthBytes }] of stored) {
    const value = values[at] ?? null;
    if (value === null) continue;
    const length = Buffer.alloc(lengthBytes);
    if (lengthBytes > 0) length.writeUIntLE(value.length, 0, lengthBytes);
    parts.push(length, value);
  }
  return parts;
}

/**
 * The bytes before the rows of an event that has the table and flags of `like`. `images` has the
 * positions of the columns in each image of a row. There is no extra data, which names partitions.
 */
export function rowsHeadOf(
  like: Buffer,
  columnCount: number,
  images: readonly (readonly number[])[],
): Buffer {
  return Buffer.concat([
    like.subarray(0, 8),
    new ByteWriter().u16(2).lengthEncodedInteger(BigInt(columnCount)).finish(),
    ...images.map((present) =>
      bitmapOf(Array.from({ length: columnCount }, (_, at) => present.includes(at))),
    ),
  ]);
}

function bitmapOf(bits: readonly boolean[]): Buffer {
  const bitmap = Buffer.alloc((bits.length + 7) >> 3);
  for (const [at, isSet] of bits.entries())
    if (isSet) bitmap[at >> 3] = (bitmap[at >> 3] ?? 0) | (1 << (at & 7));
  return bitmap;
}
