import { doubleText, floatText } from '../../../mysql-bridge/formats/rows/numbers.ts';
import type { StreamedColumn, StreamedType } from '../event-format.ts';
import { type ConnectSchema, optional, required } from './connect-schema.ts';
import { durationMicros, epochDays, epochTime, zonedTimestamp } from './temporal-values.ts';

// Debezium's encoding of each column type. docs/developing/debezium.md has the same table.

export interface ColumnEncoding {
  readonly schema: ConnectSchema;
  /** Turns the text of a value of the default format into JSON. Null if it has no encoding. */
  readonly encode: (value: string) => string | null;
}

type EncodingChoice = (column: StreamedColumn, hasSchema: boolean) => ColumnEncoding;

/** Flink and many databases have no wider decimal type. */
const decimalDigitsMax = 38;
const unsignedBigintDigits = 20;
/** MySQL stores a spatial value as its SRID and its WKB, both little-endian. */
const spatialOffsets = { wkb: 4, x: 9, y: 17 } as const;
const spatialFields = [required('wkb', { type: 'bytes' }), optional('srid', { type: 'int32' })];
const pointFields = [required('x', { type: 'double' }), required('y', { type: 'double' })];

const asNumber = (value: string): string => value;
const asString = (value: string): string => JSON.stringify(value);
const text: ColumnEncoding = { schema: { type: 'string' }, encode: asString };

const encodings: Readonly<Record<StreamedType, EncodingChoice>> = {
  tinyint: () => number('int16'),
  smallint: ({ isUnsigned }) => number(isUnsigned ? 'int32' : 'int16'),
  mediumint: () => number('int32'),
  int: ({ isUnsigned }) => number(isUnsigned ? 'int64' : 'int32'),
  bigint: ({ isUnsigned }) => (isUnsigned ? decimal(unsignedBigintDigits, 0) : number('int64')),
  // Without a schema, a consumer would take a number with a point for a double, and round it.
  decimal: ({ precision, scale }, hasSchema) =>
    hasSchema && precision <= decimalDigitsMax ? decimal(precision, scale) : text,
  float: () => number('float'),
  double: () => number('double'),
  bit: ({ precision }) => bits(precision),
  year: () => ({ schema: logical('int32', 'time.Year'), encode: asNumber }),
  date: () => ({ schema: logical('int32', 'time.Date'), encode: epochDays }),
  time: () => ({ schema: logical('int64', 'time.MicroTime'), encode: durationMicros }),
  datetime: ({ scale }) => ({
    schema: logical('int64', scale <= 3 ? 'time.Timestamp' : 'time.MicroTimestamp'),
    encode: (value) => epochTime(value, scale <= 3 ? 1000n : 1n),
  }),
  timestamp: () => ({ schema: logical('string', 'time.ZonedTimestamp'), encode: zonedTimestamp }),
  text: () => text,
  blob: () => ({ schema: { type: 'bytes' }, encode: asString }),
  json: () => ({ schema: logical('string', 'data.Json'), encode: asString }),
  vector: () => ({
    schema: { ...logical('array', 'data.FloatVector'), items: { type: 'float' } },
    encode: (value) => vectorJson(bytesOf(value)),
  }),
  point: () => ({
    schema: {
      ...logical('struct', 'data.geometry.Point'),
      fields: [...pointFields, ...spatialFields],
    },
    encode: (value) => pointJson(bytesOf(value)),
  }),
  geometry: () => ({
    schema: { ...logical('struct', 'data.geometry.Geometry'), fields: spatialFields },
    encode: (value) => geometryJson(bytesOf(value)),
  }),
};

export function encodingOf(column: StreamedColumn, hasSchema: boolean): ColumnEncoding {
  return encodings[column.type](column, hasSchema);
}

function logical(type: string, name: string): ConnectSchema {
  return { type, name: `io.debezium.${name}`, version: 1 };
}

function number(type: string): ColumnEncoding {
  return { schema: { type }, encode: asNumber };
}

/** Kafka Connect reads a decimal as base64 or as a number, but Flink cannot read the base64. */
function decimal(precision: number, scale: number): ColumnEncoding {
  const name = 'org.apache.kafka.connect.data.Decimal';
  const parameters = { scale: String(scale), 'connect.decimal.precision': String(precision) };
  return { schema: { type: 'bytes', name, version: 1, parameters }, encode: asNumber };
}

function bits(count: number): ColumnEncoding {
  if (count === 1)
    return { schema: { type: 'boolean' }, encode: (value) => String(bytesOf(value)[0] === 1) };
  return {
    schema: { ...logical('bytes', 'data.Bits'), parameters: { length: String(count) } },
    encode: (value) => `"${bytesOf(value).reverse().toString('base64')}"`,
  };
}

function vectorJson(bytes: Buffer): string | null {
  const values = Array.from({ length: bytes.length / 4 }, (_, at) => bytes.readFloatLE(4 * at));
  return values.every(Number.isFinite) ? `[${values.map(floatText).join(',')}]` : null;
}

function pointJson(bytes: Buffer): string | null {
  if (bytes.length === 0) return null;
  const x = bytes.readDoubleLE(spatialOffsets.x);
  const y = bytes.readDoubleLE(spatialOffsets.y);
  if (!Number.isFinite(x) || !Number.isFinite(y)) return null;
  return `{"x":${doubleText(x)},"y":${doubleText(y)},${spatialMembers(bytes)}}`;
}

/** A NOT NULL column that was given no value can be empty. */
function geometryJson(bytes: Buffer): string | null {
  return bytes.length === 0 ? null : `{${spatialMembers(bytes)}}`;
}

function spatialMembers(bytes: Buffer): string {
  const srid = bytes.readInt32LE(0) || null;
  return `"wkb":"${bytes.toString('base64', spatialOffsets.wkb)}","srid":${srid}`;
}

function bytesOf(base64: string): Buffer {
  return Buffer.from(base64, 'base64');
}
