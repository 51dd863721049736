import type { JsonBytes } from '../../../base/json-bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import { sizeText } from '../../../base/size-text.ts';
import { tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { binlogEventBytesMax } from '../binlog-events.ts';
import { selectedWriterOf } from '../decode/column-values.ts';
import { ChangesError } from '../errors.ts';
import {
  type StreamedColumn,
  type StreamedTable,
  type StreamedType,
  streamedTypes,
} from '../event-format.ts';
import { hiddenSchemas, type TableChoice } from '../table-choice.ts';
import type { CopySession, RawRow } from './copy-session.ts';
import { missingNames, storedChoice } from './missing-tables.ts';

// Reads a table with SELECT, in the form that `decode/column-values.ts` takes.

export interface CopiedTable {
  /** Quoted for SQL. */
  readonly name: string;
  readonly selectSql: string;
  /** The definition of the table must be locked. */
  describe(session: CopySession): Promise<StreamedTable>;
  /** Writes a row of `selectSql` as a JSON object. Throws CHANGES_TOO_LARGE. */
  writeImage(out: JsonBytes, row: RawRow): void;
}

interface ListedColumn extends Omit<StreamedColumn, 'type'> {
  readonly schema: string;
  readonly table: string;
  readonly type: string;
  readonly isText: boolean;
  readonly collation: number;
  readonly isKey: boolean;
}

const columnsSql = `SELECT c.TABLE_SCHEMA, c.TABLE_NAME, c.COLUMN_NAME, c.DATA_TYPE,
    c.CHARACTER_SET_NAME, c.COLUMN_KEY, c.IS_NULLABLE, c.COLUMN_TYPE LIKE '% unsigned%',
    c.NUMERIC_PRECISION, IFNULL(c.NUMERIC_SCALE, c.DATETIME_PRECISION), o.ID
  FROM information_schema.COLUMNS c JOIN information_schema.TABLES t USING (TABLE_SCHEMA, TABLE_NAME)
  LEFT JOIN information_schema.COLLATIONS o ON o.COLLATION_NAME = c.COLLATION_NAME
  WHERE t.TABLE_TYPE = 'BASE TABLE' AND c.TABLE_SCHEMA NOT IN ('${hiddenSchemas.join("', '")}')
  ORDER BY c.TABLE_SCHEMA, c.TABLE_NAME, c.ORDINAL_POSITION`;

/** The chosen tables, by name. Rejects with CHANGES_BAD_REQUEST if one does not exist. */
export async function listTables(
  session: CopySession,
  requested: TableChoice,
): Promise<readonly CopiedTable[]> {
  const choice = await storedChoice(session, requested);
  const [missing] = await missingNames(session, choice);
  if (missing !== undefined) {
    const message = `there is no table or schema ${missing.name} to copy; write schema.table, or schema`;
    throw new ChangesError('CHANGES_BAD_REQUEST', message);
  }
  const columns = (await session.query(columnsSql))
    .map(listedColumn)
    .filter(({ schema, table }) => choice.has(schema, table));
  const byTable = Map.groupBy(columns, ({ schema, table }) => tableSql({ schema, name: table }));
  return [...byTable].map(([name, own]) => copiedTable(name, own));
}

function listedColumn(row: readonly string[]): ListedColumn {
  const [schema = '', table = '', name = '', type = '', ...details] = row;
  const [characterSet, key, nullable, unsigned, precision, scale, collation] = details;
  return {
    schema,
    table,
    name,
    type,
    isText: characterSet !== '' && characterSet !== 'binary',
    collation: Number(collation),
    isKey: key === 'PRI',
    isNullable: nullable === 'YES',
    isUnsigned: unsigned === '1',
    precision: Number(precision),
    scale: Number(scale),
  };
}

function copiedTable(name: string, columns: readonly ListedColumn[]): CopiedTable {
  const { schema = '', table = '' } = columns[0] ?? {};
  const key = columns.filter(({ isKey }) => isKey).map((column) => column.name);
  const sizes = columns.flatMap((column) => sizeSql(column) ?? []);
  // The server withholds the values of an oversize row, so that they never reach this process.
  const isOversize = `${['0', ...sizes].join(' + ')} > ${binlogEventBytesMax}`;
  const values = columns.map((column) =>
    sizeSql(column) === null ? valueSql(column) : `IF(${isOversize}, NULL, ${valueSql(column)})`,
  );
  // The driver refuses some names of columns, such as __proto__.
  const list = values.map((value, at) => `${value} AS c${at}`);
  const writers = columns.map((column, at) => ({
    label: Buffer.from(`${at === 0 ? '{' : ','}${JSON.stringify(column.name)}:`),
    write: selectedWriterOf(streamedTypeOf(column), column),
  }));
  return {
    name,
    describe: async (session) => ({
      schema,
      name: table,
      columns: columns.map((column) => ({ ...column, type: streamedTypeOf(column) })),
      key: key.length > 1 ? await orderedKey(session, name) : key,
    }),
    selectSql: `SELECT ${list.join(', ')}, ${isOversize} FROM ${name}`,
    writeImage: (out, row) => {
      if (row[columns.length]?.toString() === '1') {
        const message = `a row of ${schema}.${table} is larger than ${sizeText(binlogEventBytesMax)}; leave this table out`;
        throw new ChangesError('CHANGES_TOO_LARGE', message);
      }
      for (const [at, { label, write }] of writers.entries()) {
        const value = row[at] ?? null;
        out.bytes(label);
        if (value === null) out.ascii('null');
        else write(out, value, 0, value.length);
      }
      out.ascii('}');
    },
  };
}

/** MySQL lists the primary key first, or the unique key that takes its place. */
async function orderedKey(session: CopySession, table: string): Promise<readonly string[]> {
  const rows = await session.query(`SHOW INDEX FROM ${table}`);
  const parts = rows.map(([, , index, , column = '']) => ({ index, column }));
  return parts.filter(({ index }) => index === parts[0]?.index).map(({ column }) => column);
}

function streamedTypeOf({ type, isText }: ListedColumn): StreamedType {
  if (/^(?:multi|geom|linestring|polygon)/.test(type)) return 'geometry';
  return streamedTypes.find((known) => known === type) ?? (isText ? 'text' : 'blob');
}

/** Null for a type whose values are never very large. */
function sizeSql({ name, type }: ListedColumn): string | null {
  if (type === 'json') return `IFNULL(JSON_STORAGE_SIZE(${quoteName(name)}), 0)`;
  return type === 'longblob' || type === 'longtext'
    ? `IFNULL(LENGTH(${quoteName(name)}), 0)`
    : null;
}

/** MySQL prints only six digits of a FLOAT, and pads a number with a declared scale. */
function valueSql({ name, type, isText }: ListedColumn): string {
  const column = quoteName(name);
  if (isText) return `CAST(${column} AS BINARY)`;
  return type === 'float' || type === 'double' ? `CAST(${column} AS DOUBLE)` : column;
}
