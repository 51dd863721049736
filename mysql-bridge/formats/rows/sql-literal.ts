import { JsonBytes } from '../../../base/json-bytes.ts';
import { jsonDocumentText } from './binary-json.ts';
import { BinlogType, type MappedColumn } from './column-types.ts';
import { writeBigint, writeDecimal } from './numbers.ts';
import { writeDate, writeDatetime, writeTime, writeTimestamp } from './times.ts';

/** Turns what is written as bytes into a string. It is empty between calls. */
const scratch = new JsonBytes();

/**
 * A logged value as SQL that stores the same value in its column, under any `sql_mode` and
 * character set. A TIMESTAMP is in UTC.
 */
export function rowLiteral(column: MappedColumn, value: Buffer | null): string {
  if (value === null) return 'NULL';
  const { type, isUnsigned, scale } = column;
  switch (type) {
    case BinlogType.tiny:
    case BinlogType.short:
    case BinlogType.int24:
    case BinlogType.long:
      return String(value[isUnsigned ? 'readUIntLE' : 'readIntLE'](0, value.length));
    case BinlogType.longLong:
      return written(() => writeBigint(scratch, value, 0, isUnsigned));
    case BinlogType.float:
      return value.readFloatLE(0).toExponential();
    case BinlogType.double:
      return value.readDoubleLE(0).toExponential();
    case BinlogType.decimal:
      return written(() => writeDecimal(scratch, value, 0, column));
    case BinlogType.year:
      return String(value[0] === 0 ? 0 : 1900 + value.readUInt8(0));
    case BinlogType.date:
      return `'${written(() => writeDate(scratch, value, 0))}'`;
    case BinlogType.datetime:
      return `'${written(() => writeDatetime(scratch, value, 0, scale))}'`;
    case BinlogType.timestamp:
      return `'${written(() => writeTimestamp(scratch, value, 0, scale))}'`;
    case BinlogType.time:
      return `'${written(() => writeTime(scratch, value, 0, scale))}'`;
    case BinlogType.json:
      return `_utf8mb4 ${hexLiteral(Buffer.from(jsonDocumentText(value, 0, value.length)))}`;
    case BinlogType.enum:
    case BinlogType.set:
      return String(BigInt(`0x${Buffer.from(value).reverse().toString('hex')}`));
    case BinlogType.bit:
      return String(BigInt(`0x${value.toString('hex')}`));
    default:
      return hexLiteral(value);
  }
}

function hexLiteral(bytes: Buffer): string {
  return `x'${bytes.toString('hex')}'`;
}

function written(write: () => void): string {
  write();
  return scratch.take(scratch.length).toString();
}
