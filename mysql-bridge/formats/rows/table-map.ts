import { ByteReader, BytesError } from '../../../base/bytes.ts';
import { BinlogType, type MappedColumn } from './column-types.ts';
import { decimalBytes } from './numbers.ts';
import { isBitSet } from './rows-event.ts';
import { fractionBytes } from './times.ts';

// Reads the event that describes a table before its rows. The layout is that of Table_map_event in
// MySQL's source documentation.

export interface TableMap {
  readonly schema: string;
  readonly name: string;
  readonly columns: readonly MappedColumn[];
  /** The columns of the primary key, in the order of the key. */
  readonly key: readonly MappedColumn[];
}

const Field = {
  signedness: 1,
  defaultCollation: 2,
  collations: 3,
  names: 4,
  setMembers: 5,
  enumMembers: 6,
  spatialTypes: 7,
  key: 8,
  keyWithPrefixes: 9,
  defaultMemberCollation: 10,
  memberCollations: 11,
} as const;

const fixedBytes: ReadonlyMap<number, number> = new Map([
  [BinlogType.tiny, 1],
  [BinlogType.short, 2],
  [BinlogType.int24, 3],
  [BinlogType.long, 4],
  [BinlogType.longLong, 8],
  [BinlogType.date, 3],
  [BinlogType.year, 1],
]);
/** The size of each temporal type, without the fraction of a second. */
const temporalBytes: ReadonlyMap<number, number> = new Map([
  [BinlogType.timestamp, 4],
  [BinlogType.datetime, 5],
  [BinlogType.time, 3],
]);
const numericTypes: readonly number[] = [
  BinlogType.tiny,
  BinlogType.short,
  BinlogType.int24,
  BinlogType.long,
  BinlogType.longLong,
  BinlogType.float,
  BinlogType.double,
  BinlogType.decimal,
  BinlogType.year,
];
const textTypes: readonly number[] = [
  BinlogType.string,
  BinlogType.varchar,
  BinlogType.blob,
  BinlogType.vector,
];
const memberTypes: readonly number[] = [BinlogType.enum, BinlogType.set];
const pointType = 1;

/** `body` is the event without its header and checksum. The result keeps views on it. */
export function parseTableMap(body: Buffer): TableMap {
  const reader = new ByteReader(body, 8);
  const { schema, name } = readName(reader);
  const types = reader.lengthEncodedBytes();
  const sizes = new ByteReader(reader.lengthEncodedBytes());
  const nullable = Buffer.from(reader.bytes(Math.ceil(types.length / 8)));
  const columns = Array.from(types, (type, at) => columnOf(type, sizes, isBitSet(nullable, 0, at)));
  let key: readonly MappedColumn[] = [];
  while (reader.left > 0) {
    const field = reader.u8();
    const value = new ByteReader(reader.lengthEncodedBytes());
    if (field === Field.key || field === Field.keyWithPrefixes) {
      const stride = field === Field.key ? 1 : 2;
      const indexes = numbersOf(value).filter((_, at) => at % stride === 0);
      key = indexes.flatMap((index) => columns[index] ?? []);
    } else describe(columns, field, value);
  }
  return { schema, name, columns, key };
}

/** Reads only the name, so it also works for a table with unknown column types. */
export function mappedName(body: Buffer): Pick<TableMap, 'schema' | 'name'> {
  return readName(new ByteReader(body, 8));
}

function readName(reader: ByteReader): Pick<TableMap, 'schema' | 'name'> {
  const schema = bytesOf(reader).toString();
  reader.u8();
  const name = bytesOf(reader).toString();
  reader.u8();
  return { schema, name };
}

function columnOf(type: number, sizes: ByteReader, isNullable: boolean): MappedColumn {
  return {
    type,
    valueBytes: 0,
    lengthBytes: 0,
    precision: 0,
    scale: 0,
    isNullable,
    name: null,
    isUnsigned: false,
    isPoint: false,
    collation: 0,
    members: [],
    ...storageOf(type, sizes),
  };
}

function storageOf(type: number, sizes: ByteReader): Partial<MappedColumn> {
  const valueBytes = fixedBytes.get(type);
  if (valueBytes !== undefined) return { valueBytes };
  const wholeBytes = temporalBytes.get(type);
  if (wholeBytes !== undefined) {
    const scale = sizes.u8();
    return { valueBytes: wholeBytes + fractionBytes(scale), scale };
  }
  switch (type) {
    case BinlogType.float:
    case BinlogType.double:
      return { valueBytes: sizes.u8() };
    case BinlogType.bit: {
      const precision = sizes.u8() + 8 * sizes.u8();
      return { precision, valueBytes: Math.ceil(precision / 8) };
    }
    case BinlogType.decimal: {
      const shape = { precision: sizes.u8(), scale: sizes.u8() };
      return { ...shape, valueBytes: decimalBytes(shape) };
    }
    case BinlogType.varchar:
      return { lengthBytes: sizes.u16() > 255 ? 2 : 1 };
    case BinlogType.string:
      return stringStorage(sizes.u8(), sizes.u8());
    case BinlogType.blob:
    case BinlogType.json:
    case BinlogType.vector:
    case BinlogType.geometry:
      return { lengthBytes: sizes.u8() };
    default:
      throw new BytesError(`this version of binraft does not know the column type ${type}`);
  }
}

/** CHAR, ENUM and SET share a type. The two high bits of a length are kept in `realType`. */
function stringStorage(realType: number, length: number): Partial<MappedColumn> {
  if (memberTypes.includes(realType)) return { type: realType, valueBytes: length };
  const precision = length + ((~realType & 0x30) << 4);
  return { precision, lengthBytes: precision > 255 ? 2 : 1 };
}

/** Each optional field lists only the columns of the types that it applies to. */
function describe(columns: readonly MappedColumn[], field: number, value: ByteReader): void {
  const of = (types: readonly number[]): readonly MappedColumn[] =>
    columns.filter(({ type }) => types.includes(type));
  switch (field) {
    case Field.signedness: {
      const bits = value.rest();
      for (const [at, column] of of(numericTypes).entries())
        column.isUnsigned = ((bits[at >> 3] ?? 0) & (0x80 >> (at & 7))) !== 0;
      break;
    }
    case Field.defaultCollation:
      setDefaultCollation(of(textTypes), value);
      break;
    case Field.defaultMemberCollation:
      setDefaultCollation(of(memberTypes), value);
      break;
    case Field.collations:
      setCollations(of(textTypes), value);
      break;
    case Field.memberCollations:
      setCollations(of(memberTypes), value);
      break;
    case Field.names:
      for (const column of columns) column.name = bytesOf(value).toString();
      break;
    case Field.spatialTypes:
      for (const column of of([BinlogType.geometry]))
        column.isPoint = numberOf(value) === pointType;
      break;
    case Field.setMembers:
      setMembers(of([BinlogType.set]), value);
      break;
    case Field.enumMembers:
      setMembers(of([BinlogType.enum]), value);
      break;
    default:
  }
}

/** The commonest collation, and then pairs of an index and another collation. */
function setDefaultCollation(columns: readonly MappedColumn[], value: ByteReader): void {
  const usual = numberOf(value);
  const others = new Map<number, number>();
  while (value.left > 0) others.set(numberOf(value), numberOf(value));
  for (const [at, column] of columns.entries()) column.collation = others.get(at) ?? usual;
}

function setCollations(columns: readonly MappedColumn[], value: ByteReader): void {
  for (const column of columns) column.collation = numberOf(value);
}

function setMembers(columns: readonly MappedColumn[], value: ByteReader): void {
  for (const column of columns)
    column.members = Array.from({ length: numberOf(value) }, () => bytesOf(value));
}

function numbersOf(reader: ByteReader): readonly number[] {
  const numbers: number[] = [];
  while (reader.left > 0) numbers.push(numberOf(reader));
  return numbers;
}

function numberOf(reader: ByteReader): number {
  return Number(reader.lengthEncodedInteger());
}

function bytesOf(reader: ByteReader): Buffer {
  const { buffer, byteOffset, length } = reader.lengthEncodedBytes();
  return Buffer.from(buffer, byteOffset, length);
}
