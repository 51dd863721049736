import { quoteName } from '../../../base/quote-name.ts';
import { jsonTypesChecksumSql } from './json-types.ts';

// Defines "equal rows" for comparisons of nodes, imports and backups: two rows are equal if this
// expression gives the same text. It depends on no collation, session setting or version of MySQL.

/**
 * The fingerprints that imports store are in format 1. It lacks the types within JSON documents,
 * the number of an ENUM value, and sometimes the last digit of a DOUBLE.
 */
export type RowFormat = 1 | 2;
export const currentRowFormat: RowFormat = 2;

export interface HashedColumn {
  readonly name: string;
  /** `DATA_TYPE`, in lower case. */
  readonly type: string;
  readonly isGenerated?: boolean;
}

/** Expressions for the text of a document, and for the types of its values. */
export interface JsonReading {
  readonly textSql: string;
  readonly typesSql: string;
}

export interface RowTextOptions {
  /** The quoted name or the alias of the table. */
  readonly table: string;
  readonly format?: RowFormat;
  /** Skips the types in a huge JSON document, which could keep a server busy for minutes. */
  readonly isBounded?: boolean;
  /** How MySQL 5.7, which lacks JSON_TABLE, reads each JSON column. */
  readonly json?: ReadonlyMap<string, JsonReading>;
}

/** A column of a type that nothing here can hash. */
export class UnknownTypeError extends Error {
  override readonly name = 'UnknownTypeError';
}

const typedBytesMax = 2 ** 20;
/** Types whose text is exact, and has no comma. */
const plainTypes = typeSet('tinyint smallint mediumint int bigint decimal year date datetime time');
const stringTypes = typeSet('char varchar binary varbinary enum');
/** Each value is hashed first, or a row could exceed MySQL's longest string. */
const longTypes = typeSet(
  'tinytext text mediumtext longtext tinyblob blob mediumblob longblob json vector set',
  'geometry point linestring polygon multipoint multilinestring multipolygon geomcollection geometrycollection',
);

/**
 * Concatenates all values of a row. It adds the NULL flags, because CONCAT_WS skips NULLs, and the
 * lengths of strings. Throws UnknownTypeError.
 */
export function rowTextSql(columns: readonly HashedColumn[], options: RowTextOptions): string {
  if (columns.length === 0) return "''";
  const values = columns.flatMap((column) =>
    options.format === 1 ? printedSql(column) : exactSql(column, options),
  );
  const nulls = columns.map(({ name }) => `ISNULL(${quoteName(name)})`);
  const lengths = columns
    .filter(({ type }) => stringTypes.has(type))
    .map((column) => `LENGTH(${printedSql(column)})`);
  return `CONCAT_WS(',', ${[...values, ...nulls, ...lengths].join(', ')})`;
}

/**
 * Like `rowTextSql`, for an index entry. InnoDB changes an entry in place if its order stays,
 * as from `a` to `A`, and even an older view then reads the new bytes. So these count as equal.
 */
export function entryTextSql(columns: readonly HashedColumn[], table: string): string {
  const values = columns.map((column) => {
    const name = quoteName(column.name);
    if (column.type === 'char' || column.type === 'varchar')
      return `IFNULL(HEX(WEIGHT_STRING(RTRIM(${name}))), 'NULL')`;
    const exact = rowTextSql([column], { table });
    const hasTwoZeros = column.type === 'float' || column.type === 'double';
    return hasTwoZeros ? `IF(${name} = 0, '0', ${exact})` : exact;
  });
  return `CONCAT_WS(',', ${["''", ...values].join(', ')})`;
}

function exactSql(
  column: HashedColumn,
  { table, json, isBounded }: RowTextOptions,
): readonly string[] {
  const name = quoteName(column.name);
  switch (column.type) {
    case 'float':
    case 'double':
      return [floatSql(name)];
    case 'enum':
      // The error value of an ENUM has the same text as an empty member.
      return [printedSql(column), `CAST(${name} AS UNSIGNED)`];
    case 'json': {
      const reading = json?.get(column.name);
      const text = `SHA2(${reading?.textSql ?? name}, 256)`;
      // Each version of MySQL chooses the types in a document that it computes.
      if (column.isGenerated) return [text];
      const types = reading?.typesSql ?? jsonTypesChecksumSql(`${table}.${name}`);
      // The stored size is quick to read, but only the length of the text is the same everywhere.
      const isSmall = `JSON_STORAGE_SIZE(${name}) < ${typedBytesMax / 16} OR LENGTH(${name}) < ${typedBytesMax}`;
      return [text, isBounded ? `IF(${isSmall}, ${types}, 0)` : types];
    }
    default:
      return [printedSql(column)];
  }
}

function printedSql({ name, type }: HashedColumn): string {
  const column = quoteName(name);
  switch (type) {
    case 'float':
    case 'double':
      // The text of a FLOAT is rounded to six digits, unlike the text of this product.
      return `${column} * 1e0`;
    case 'bit':
      return `CAST(${column} AS UNSIGNED)`;
    case 'timestamp':
      return `UNIX_TIMESTAMP(${column})`;
    case 'char':
      // PAD_CHAR_TO_FULL_LENGTH adds trailing spaces.
      return `CAST(RTRIM(${column}) AS BINARY)`;
  }
  if (stringTypes.has(type)) return `CAST(${column} AS BINARY)`;
  if (longTypes.has(type)) return `SHA2(${column}, 256)`;
  if (plainTypes.has(type)) return column;
  throw new UnknownTypeError(`column ${name} is of type ${type}, which cannot be compared`);
}

/**
 * A floating-point number as an exponent and a whole mantissa. Its decimal text differs between
 * versions, and newer ones drop the last digit of a long one. Logarithms may differ in their last
 * bit, so the offset moves the steps of FLOOR away from the powers of two.
 */
function floatSql(column: string): string {
  const exponent = `CAST(LEAST(FLOOR(LN(ABS(${column})) / LN(2) + 0.3137), 1023) AS SIGNED)`;
  const mantissa = `CAST(${column} / POW(2, ${exponent}) * POW(2, 54) AS SIGNED)`;
  return `IF(${column} <> 0, CONCAT(${mantissa}, 'p', ${exponent}), CONCAT_WS('', ${column} * 1e0))`;
}

function typeSet(...lists: readonly string[]): ReadonlySet<string> {
  return new Set(lists.flatMap((list) => list.split(' ')));
}
