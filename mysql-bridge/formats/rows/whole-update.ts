import { ByteReader, BytesError } from '../../../base/bytes.ts';
import { BinlogType, type MappedColumn } from './column-types.ts';
import { applyJsonDiffs } from './json-diff.ts';
import { encodeImage, isBitSet, type RowValues, rowsHeadOf } from './rows-event.ts';

// With `binlog_row_image=MINIMAL` or `NOBLOB`, the new image of a row lacks unchanged columns. With
// partial JSON it begins with options, and a bit for each JSON column that has only its changes.

const partialJsonOption = 1n;

/**
 * The body of an update event with whole rows, for one whose old images are whole, as they always
 * are in a table without a key. Throws `BytesError` or `RangeError` for any other.
 */
export function wholeUpdate(
  body: Buffer,
  columns: readonly MappedColumn[],
  hasOptions: boolean,
): Buffer {
  const all = [...columns.keys()];
  const json = all.filter((at) => columns[at]?.type === BinlogType.json);
  const reader = new ByteReader(body, 8 + body.readUInt16LE(8));
  const isSameTable = reader.lengthEncodedInteger() === BigInt(columns.length);
  const [old, written] = [marked(reader, all), marked(reader, all)];
  if (!isSameTable || old.length < all.length) throw new BytesError('an old row lacks columns');
  const parts = [rowsHeadOf(body, all.length, [all, all])];
  while (reader.left > 0) {
    const before = readImage(reader, columns, all);
    const options = hasOptions ? (reader.lengthEncodedInteger() ?? 0n) : 0n;
    const partial = (options & partialJsonOption) === 0n ? [] : marked(reader, json);
    const logged = readImage(reader, columns, written);
    const after = before.map((value, at) => {
      const now = written.includes(at) ? (logged[at] ?? null) : value;
      return now && value && partial.includes(at) && now !== value
        ? applyJsonDiffs(value, now)
        : now;
    });
    parts.push(encodeImage(columns, before), encodeImage(columns, after));
  }
  return Buffer.concat(parts);
}

/** Reads a bitmap with a bit for each of these positions, and returns those whose bit is set. */
function marked(reader: ByteReader, positions: readonly number[]): readonly number[] {
  const bitmap = reader.bytes((positions.length + 7) >> 3);
  return positions.filter((_, bit) => isBitSet(bitmap, 0, bit));
}

function readImage(
  reader: ByteReader,
  columns: readonly MappedColumn[],
  present: readonly number[],
): RowValues {
  const nulls = marked(reader, present);
  const read = (size: number): Buffer => Buffer.from(reader.bytes(size));
  return columns.map(({ valueBytes, lengthBytes }, at) => {
    if (!present.includes(at) || nulls.includes(at)) return null;
    return read(lengthBytes === 0 ? valueBytes : read(lengthBytes).readUIntLE(0, lengthBytes));
  });
}
