import { BytesError } from '../../../base/bytes.ts';
import { JsonBytes } from '../../../base/json-bytes.ts';
import { BinlogType } from './column-types.ts';
import { jsonDoubleText, writeDecimal } from './numbers.ts';
import { writeFraction, writePackedDay, writePackedTime } from './times.ts';

// Prints MySQL's binary JSON as the server does. The format is described in its `json_binary.h`.

export const Kind = {
  smallObject: 0,
  largeObject: 1,
  smallArray: 2,
  largeArray: 3,
  literal: 4,
  int16: 5,
  uint16: 6,
  int32: 7,
  uint32: 8,
  int64: 9,
  uint64: 10,
  double: 11,
  string: 12,
  opaque: 15,
} as const;

const literals: readonly string[] = ['null', 'true', 'false'];
/** Turns what is written as bytes into a string. It is empty between calls. */
const scratch = new JsonBytes();

/** A NOT NULL column that was never given a value has no bytes, and reads as `null`. */
export function jsonDocumentText(bytes: Buffer, start: number, end: number): string {
  return start === end ? 'null' : valueText(bytes, bytes.readUInt8(start), start + 1);
}

function valueText(bytes: Buffer, kind: number, at: number): string {
  switch (kind) {
    case Kind.smallObject:
    case Kind.largeObject:
    case Kind.smallArray:
    case Kind.largeArray:
      return containerText(bytes, kind, at);
    case Kind.literal:
      return literals[bytes.readUInt8(at)] ?? 'null';
    case Kind.int16:
      return String(bytes.readInt16LE(at));
    case Kind.uint16:
      return String(bytes.readUInt16LE(at));
    case Kind.int32:
      return String(bytes.readInt32LE(at));
    case Kind.uint32:
      return String(bytes.readUInt32LE(at));
    case Kind.int64:
      return String(bytes.readBigInt64LE(at));
    case Kind.uint64:
      return String(bytes.readBigUInt64LE(at));
    case Kind.double:
      return jsonDoubleText(bytes.readDoubleLE(at));
    case Kind.string:
      return JSON.stringify(counted(bytes, at).toString());
    case Kind.opaque:
      return opaqueText(bytes.readUInt8(at), counted(bytes, at + 1));
    default:
      throw new BytesError(`a JSON document has a value of the unknown kind ${kind}`);
  }
}

function containerText(bytes: Buffer, kind: number, at: number): string {
  const items = itemsOf(bytes, kind, at).map((item) => {
    const value = valueText(bytes, item.kind, item.at);
    return item.key === null ? value : `${JSON.stringify(item.key.toString())}: ${value}`;
  });
  return kind <= Kind.largeObject ? `{${items.join(', ')}}` : `[${items.join(', ')}]`;
}

/** Where a member of an object is, or an element of an array, which has no key. */
export interface JsonItem {
  readonly key: Buffer | null;
  readonly kind: number;
  readonly at: number;
}

/** A count, a size, an entry for each key, and an entry for each value. Offsets count from `at`. */
export function itemsOf(bytes: Buffer, kind: number, at: number): readonly JsonItem[] {
  const isObject = kind === Kind.smallObject || kind === Kind.largeObject;
  const width = kind === Kind.smallObject || kind === Kind.smallArray ? 2 : 4;
  const lastInline = width === 2 ? Kind.uint16 : Kind.uint32;
  const count = bytes.readUIntLE(at, width);
  const keysAt = at + 2 * width;
  const valuesAt = keysAt + (isObject ? count * (width + 2) : 0);
  const items: JsonItem[] = [];
  for (let index = 0; index < count; index += 1) {
    const entryAt = valuesAt + index * (width + 1);
    const itemKind = bytes.readUInt8(entryAt);
    const isInline = itemKind >= Kind.literal && itemKind <= lastInline;
    const itemAt = isInline ? entryAt + 1 : at + bytes.readUIntLE(entryAt + 1, width);
    let key: Buffer | null = null;
    if (isObject) {
      const keyEntryAt = keysAt + index * (width + 2);
      const keyAt = at + bytes.readUIntLE(keyEntryAt, width);
      key = bytes.subarray(keyAt, keyAt + bytes.readUInt16LE(keyEntryAt + width));
    }
    items.push({ key, kind: itemKind, at: itemAt });
  }
  return items;
}

/** Bytes after a length of seven bits per byte. */
export function counted(bytes: Buffer, start: number): Buffer {
  let length = 0;
  for (let at = start, unit = 1; ; at += 1, unit *= 128) {
    const byte = bytes.readUInt8(at);
    length += (byte & 0x7f) * unit;
    if (byte < 0x80) return bytes.subarray(at + 1, at + 1 + length);
  }
}

/** A value of an SQL type that JSON does not have. */
function opaqueText(type: number, value: Buffer): string {
  switch (type) {
    case BinlogType.decimal:
      writeDecimal(scratch, value, 2, { precision: value.readUInt8(0), scale: value.readUInt8(1) });
      return scratch.take(scratch.length).toString();
    case BinlogType.date:
    case BinlogType.oldDatetime:
    case BinlogType.oldTimestamp:
    case BinlogType.oldTime:
      return `"${temporalText(type, value.readBigInt64LE(0))}"`;
    case BinlogType.varString:
      return JSON.stringify(value.toString());
    default:
      return JSON.stringify(`base64:type${type}:${base64Lines(value)}`);
  }
}

function base64Lines(value: Buffer): string {
  return value.toString('base64').replaceAll(/.{76}(?=.)/g, '$&\n');
}

/** The lowest 24 bits are microseconds. Above them are 17 bits of the time, and then the day. */
function temporalText(type: number, signed: bigint): string {
  const size = signed < 0n ? -signed : signed;
  const hasDay = type !== BinlogType.oldTime;
  if (signed < 0n) scratch.ascii('-');
  if (hasDay) writePackedDay(scratch, Number(size >> 41n));
  if (type !== BinlogType.date) {
    if (hasDay) scratch.ascii(' ');
    writePackedTime(scratch, Number(hasDay ? (size >> 24n) & 0x1_ffffn : size >> 24n));
    writeFraction(scratch, Number(size & 0xff_ffffn), 6);
  }
  return scratch.take(scratch.length).toString();
}
