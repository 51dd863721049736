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
import type { StreamedType } from '../event-format.ts';
import { streamedTypeOf } from './logged-table.ts';

// Turns values into JSON, for the log and for the initial copy. `jsonForms` decides the form of
// each type. The two sources differ only in how they read a number, a time or a document.

/** Writes the value between two offsets as JSON. */
export type ValueWriter = (out: JsonBytes, bytes: Buffer, start: number, end: number) => void;

const quote = 0x22;

const writeBase64: ValueWriter = (out, bytes, start, end) =>
  out.text(`"${bytes.toString('base64', start, end)}"`);

type JsonForm = 'number' | 'quoted' | 'float' | 'double' | 'document' | 'text' | 'bytes';

/** docs/reference/change-events.md has the same table. */
const jsonForms: Readonly<Record<StreamedType, JsonForm>> = {
  tinyint: 'number',
  smallint: 'number',
  mediumint: 'number',
  int: 'number',
  year: 'number',
  bigint: 'quoted',
  decimal: 'quoted',
  date: 'quoted',
  time: 'quoted',
  datetime: 'quoted',
  timestamp: 'quoted',
  float: 'float',
  double: 'double',
  json: 'document',
  text: 'text',
  blob: 'bytes',
  bit: 'bytes',
  vector: 'bytes',
  point: 'bytes',
  geometry: 'bytes',
};

/** How a source has the values of a column. Strings are as MySQL stores them in either. */
interface ValueSource {
  /** Writes an exact number or a time as MySQL prints it, without ZEROFILL. */
  readonly print: () => ValueWriter;
  readonly readReal: (bytes: Buffer, start: number, end: number) => number;
  readonly readDocument: (bytes: Buffer, start: number, end: number) => string;
  readonly collation: number;
}

function writerOf(type: StreamedType, source: ValueSource): ValueWriter {
  const { readReal, readDocument } = source;
  switch (jsonForms[type]) {
    case 'number':
      return source.print();
    case 'quoted':
      return quoted(source.print());
    case 'float':
      return (out, bytes, at, end) => out.ascii(floatText(Math.fround(readReal(bytes, at, end))));
    case 'double':
      return (out, bytes, at, end) => out.ascii(doubleText(readReal(bytes, at, end)));
    case 'document':
      return (out, bytes, at, end) => out.text(JSON.stringify(readDocument(bytes, at, end)));
    case 'text':
      return stringWriter(source);
    case 'bytes':
      return writeBase64;
  }
}

/** For the values of SELECT, which must cast text to BINARY, and a FLOAT or DOUBLE to DOUBLE. */
export function selectedWriterOf(
  type: StreamedType,
  { collation }: Pick<MappedColumn, 'collation'>,
): ValueWriter {
  // The binlog does not say which columns have ZEROFILL.
  const padding = /^(?:date|time)/.test(type) ? '' : /^0+(?=\d)/;
  return writerOf(type, {
    print: () => (out, bytes, at, end) =>
      out.ascii(bytes.toString('latin1', at, end).replace(padding, '')),
    readReal: (bytes, at, end) => Number(bytes.toString('latin1', at, end)),
    readDocument: (bytes, at, end) => bytes.toString('utf8', at, end),
    collation,
  });
}

/** For the values of a row event. Throws CHANGES_NOT_DECODABLE. */
export function valueWriterOf(column: MappedColumn): ValueWriter {
  const { type, collation } = column;
  const streamed = streamedTypeOf(column);
  if (type === BinlogType.enum) return enumWriter(column);
  if (type === BinlogType.set) return setWriter(column);
  if (type === BinlogType.string && streamed === 'blob') return binaryWriter(column);
  return writerOf(streamed, {
    print: () => printerOf(column),
    readReal:
      type === BinlogType.float
        ? (bytes, at) => bytes.readFloatLE(at)
        : (bytes, at) => bytes.readDoubleLE(at),
    readDocument: jsonDocumentText,
    collation,
  });
}

function printerOf(column: MappedColumn): ValueWriter {
  const { type, valueBytes, scale, isUnsigned } = column;
  switch (type) {
    case BinlogType.longLong:
      return (out, bytes, at) => writeBigint(out, bytes, at, isUnsigned);
    case BinlogType.decimal:
      return (out, bytes, at) => writeDecimal(out, bytes, at, column);
    case BinlogType.year:
      return (out, bytes, at) => out.integer(bytes[at] === 0 ? 0 : 1900 + bytes.readUInt8(at));
    case BinlogType.date:
      return writeDate;
    case BinlogType.datetime:
      return (out, bytes, at) => writeDatetime(out, bytes, at, scale);
    case BinlogType.timestamp:
      return (out, bytes, at) => writeTimestamp(out, bytes, at, scale);
    case BinlogType.time:
      return (out, bytes, at) => writeTime(out, bytes, at, scale);
    default:
      return isUnsigned
        ? (out, bytes, at) => out.integer(bytes.readUIntLE(at, valueBytes))
        : (out, bytes, at) => out.integer(bytes.readIntLE(at, valueBytes));
  }
}

function quoted(write: ValueWriter): ValueWriter {
  return (out, bytes, start, end) => {
    out.byte(quote);
    write(out, bytes, start, end);
    out.byte(quote);
  };
}

function stringWriter({ collation }: Pick<MappedColumn, 'collation'>): ValueWriter {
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
