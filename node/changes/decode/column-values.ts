import type { JsonBytes } from '../../../base/json-bytes.ts';
import {
  extendsAscii,
  textReaderOf,
} from '../../../mysql-bridge/formats/charsets/character-sets.ts';
import { jsonDocumentText } from '../../../mysql-bridge/formats/rows/binary-json.ts';
import { BinlogType, type MappedColumn } from '../../../mysql-bridge/formats/rows/column-types.ts';
import {
  doubleText,
  floatText,
  writeBigint,
  writeDecimal,
} from '../../../mysql-bridge/formats/rows/numbers.ts';
import {
  writeDate,
  writeDatetime,
  writeTime,
  writeTimestamp,
} from '../../../mysql-bridge/formats/rows/times.ts';
import { notDecodable } from '../errors.ts';

/** Writes the value between two offsets as JSON. */
export type ValueWriter = (out: JsonBytes, bytes: Buffer, start: number, end: number) => void;

const quote = 0x22;

const writeBase64: ValueWriter = (out, bytes, start, end) =>
  out.text(`"${bytes.toString('base64', start, end)}"`);

/** docs/reference/change-events.md says what each type becomes. */
export function valueWriterOf(column: MappedColumn): ValueWriter {
  const { type, valueBytes, scale, isUnsigned } = column;
  switch (type) {
    case BinlogType.tiny:
    case BinlogType.short:
    case BinlogType.int24:
    case BinlogType.long:
      return isUnsigned
        ? (out, bytes, at) => out.integer(bytes.readUIntLE(at, valueBytes))
        : (out, bytes, at) => out.integer(bytes.readIntLE(at, valueBytes));
    case BinlogType.longLong:
      return quoted((out, bytes, at) => writeBigint(out, bytes, at, isUnsigned));
    case BinlogType.float:
      return (out, bytes, at) => out.ascii(floatText(bytes.readFloatLE(at)));
    case BinlogType.double:
      return (out, bytes, at) => out.ascii(doubleText(bytes.readDoubleLE(at)));
    case BinlogType.decimal:
      return quoted((out, bytes, at) => writeDecimal(out, bytes, at, column));
    case BinlogType.year:
      return (out, bytes, at) => out.integer(bytes[at] === 0 ? 0 : 1900 + bytes.readUInt8(at));
    case BinlogType.date:
      return quoted(writeDate);
    case BinlogType.datetime:
      return quoted((out, bytes, at) => writeDatetime(out, bytes, at, scale));
    case BinlogType.timestamp:
      return quoted((out, bytes, at) => writeTimestamp(out, bytes, at, scale));
    case BinlogType.time:
      return quoted((out, bytes, at) => writeTime(out, bytes, at, scale));
    case BinlogType.json:
      return (out, bytes, at, end) => out.text(JSON.stringify(jsonDocumentText(bytes, at, end)));
    case BinlogType.enum:
      return enumWriter(column);
    case BinlogType.set:
      return setWriter(column);
    case BinlogType.string:
      return textReaderOf(column.collation) === null ? binaryWriter(column) : stringWriter(column);
    case BinlogType.varchar:
    case BinlogType.blob:
      return stringWriter(column);
    case BinlogType.bit:
    case BinlogType.vector:
    case BinlogType.geometry:
      return writeBase64;
    default:
      throw notDecodable(`this version of binraft does not know the column type ${type}`);
  }
}

function quoted(write: ValueWriter): ValueWriter {
  return (out, bytes, start, end) => {
    out.byte(quote);
    write(out, bytes, start, end);
    out.byte(quote);
  };
}

/** For the bytes of a string as MySQL stores them. The initial copy uses it too. */
export function stringWriter({ collation }: Pick<MappedColumn, 'collation'>): ValueWriter {
  const readText = textReaderOf(collation);
  if (readText === null) return writeBase64;
  const mayBePlain = extendsAscii(collation);
  return (out, bytes, start, end) => {
    if (!mayBePlain || !out.quotedIfPlain(bytes, start, end))
      out.text(JSON.stringify(readText(bytes, start, end)));
  };
}

/** The binlog leaves out the zeros with which a BINARY value is padded. */
function binaryWriter({ precision }: MappedColumn): ValueWriter {
  return (out, bytes, start, end) =>
    writeBase64(out, Buffer.concat([bytes.subarray(start, end)], precision), 0, precision);
}

/** Members count from 1. An invalid value is stored as 0, and reads as the empty string. */
function enumWriter(column: MappedColumn): ValueWriter {
  const write = stringWriter(column);
  return (out, bytes, at) => {
    const member = column.members[bytes.readUIntLE(at, column.valueBytes) - 1] ?? Buffer.alloc(0);
    write(out, member, 0, member.length);
  };
}

function setWriter({ collation, members }: MappedColumn): ValueWriter {
  const readText = textReaderOf(collation);
  const names = members.map((member) =>
    readText === null ? member.toString('latin1') : readText(member, 0, member.length),
  );
  return (out, bytes, at) => {
    const text = names
      .filter((_, bit) => (((bytes[at + (bit >> 3)] ?? 0) >> (bit & 7)) & 1) === 1)
      // SELECT writes no comma after an empty member that comes first.
      .reduce((list, name) => (list === '' ? name : `${list},${name}`), '');
    const value = readText === null ? Buffer.from(text, 'latin1').toString('base64') : text;
    out.text(JSON.stringify(value));
  };
}
