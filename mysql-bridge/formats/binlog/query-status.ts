import { ByteReader, concatBytes, fromUtf8 } from '../../../base/bytes.ts';

// The status variables of a QUERY event are the session settings that its statement ran under. Each
// is a code and a value whose length follows from the code (MySQL source documentation,
// `Query_event`).

/** What the status variables of a QUERY event say about its statement. */
export interface QueryStatus {
  /** The bits of the session's `sql_mode`. */
  readonly sqlMode: bigint;
  /** The id of a collation of `character_set_client`; 0 when the event names none. */
  readonly clientCollation: number;
  /**
   * The DDL changed the data dictionary. False for one that is logged although it did nothing, such
   * as `CREATE EVENT IF NOT EXISTS` for an event that exists.
   */
  readonly hasXid: boolean;
}

export const StatusCode = {
  flags: 0,
  sqlMode: 1,
  autoIncrement: 3,
  charsets: 4,
  timeZone: 5,
  catalog: 6,
  locale: 7,
  invoker: 11,
  schemas: 12,
  microseconds: 13,
  explicitDefaults: 16,
  xid: 17,
  utf8mb4Collation: 18,
} as const;

const fixedBytes: ReadonlyMap<number, number> = new Map([
  [StatusCode.flags, 4],
  [StatusCode.sqlMode, 8],
  [StatusCode.autoIncrement, 4],
  [StatusCode.charsets, 6],
  [StatusCode.locale, 2],
  [8, 2], // collation_database
  [9, 8], // tables of a multi-table update
  [10, 4], // size of the source's event
  [StatusCode.microseconds, 3],
  [StatusCode.explicitDefaults, 1],
  [StatusCode.xid, 8],
  [StatusCode.utf8mb4Collation, 2],
  [19, 1], // sql_require_primary_key
  [20, 1], // default_table_encryption
]);
/** Stands for the count when there are too many schemas to list. */
const schemasUnlisted = 254;

/** Throws `BytesError`. */
export function readQueryStatus(variables: Uint8Array): QueryStatus {
  const sqlMode = statusValue(variables, StatusCode.sqlMode);
  const charsets = statusValue(variables, StatusCode.charsets);
  return {
    sqlMode: sqlMode === null ? 0n : new ByteReader(sqlMode).u64(),
    clientCollation: charsets === null ? 0 : new ByteReader(charsets).u16(),
    hasXid: statusValue(variables, StatusCode.xid) !== null,
  };
}

/**
 * The bytes after a variable's code, as a view; null if the variable is not there. Like MySQL, this
 * stops reading at a code that it does not know. Throws `BytesError`.
 */
export function statusValue(variables: Uint8Array, code: number): Uint8Array | null {
  const reader = new ByteReader(variables);
  while (reader.left > 0) {
    const found = reader.u8();
    const start = reader.offset;
    if (!skipValue(reader, found)) break;
    if (found === code) return variables.subarray(start, reader.offset);
  }
  return null;
}

/** The schemas that a statement has used, also through triggers; null if they are not listed. */
export function usedSchemas(variables: Uint8Array): readonly string[] | null {
  const value = statusValue(variables, StatusCode.schemas);
  if (value === null || value[0] === schemasUnlisted) return null;
  return fromUtf8(value.subarray(1, -1)).split('\0');
}

/** A copy in which one variable is replaced or added. Throws `BytesError`. */
export function withStatusValue(
  variables: Uint8Array,
  code: number,
  value: Uint8Array,
): Uint8Array {
  const old = statusValue(variables, code);
  if (old === null) return concatBytes([Uint8Array.of(code), value, variables]);
  const start = old.byteOffset - variables.byteOffset;
  return concatBytes([variables.subarray(0, start), value, variables.subarray(start + old.length)]);
}

/** False when the length of the value is not known. */
function skipValue(reader: ByteReader, code: number): boolean {
  const length = fixedBytes.get(code);
  if (length !== undefined) reader.bytes(length);
  else if (code === StatusCode.timeZone || code === StatusCode.catalog) reader.bytes(reader.u8());
  else if (code === StatusCode.invoker) {
    reader.bytes(reader.u8());
    reader.bytes(reader.u8());
  } else if (code === StatusCode.schemas) {
    const count = reader.u8();
    for (let at = 0; count !== schemasUnlisted && at < count; at += 1) reader.nulTerminated();
  } else return false;
  return true;
}
