import { ByteReader } from '../../base/bytes.ts';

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

// Each variable is a code and a value whose length follows from the code (MySQL source
// documentation, `Query_event`).

const code = { sqlMode: 1, charsets: 4, invoker: 11, schemas: 12, xid: 17 } as const;
const fixedBytes: ReadonlyMap<number, number> = new Map([
  [0, 4], // flags
  [3, 4], // auto_increment_increment and auto_increment_offset
  [7, 2], // lc_time_names
  [8, 2], // collation_database
  [9, 8], // tables of a multi-table update
  [10, 4], // size of the source's event
  [13, 3], // microseconds
  [16, 1], // explicit_defaults_for_timestamp
]);
/** The time zone and the catalog: a length, then that many bytes. */
const countedCodes: readonly number[] = [5, 6];
/** Stands for the count when there are too many schemas to list. */
const schemasUnlisted = 254;

/** Reads up to the xid, or to the first variable that is written after it. Throws `BytesError`. */
export function readQueryStatus(statusVariables: Uint8Array): QueryStatus {
  const reader = new ByteReader(statusVariables);
  let sqlMode = 0n;
  let clientCollation = 0;
  while (reader.left > 0) {
    const found = reader.u8();
    if (found === code.sqlMode) sqlMode = reader.u64();
    else if (found === code.charsets) clientCollation = new ByteReader(reader.bytes(6)).u16();
    else if (!skipValue(reader, found))
      return { sqlMode, clientCollation, hasXid: found === code.xid };
  }
  return { sqlMode, clientCollation, hasXid: false };
}

/** False when the length of the value is not known. */
function skipValue(reader: ByteReader, found: number): boolean {
  const length = fixedBytes.get(found);
  if (length !== undefined) reader.bytes(length);
  else if (countedCodes.includes(found)) reader.bytes(reader.u8());
  else if (found === code.invoker) {
    reader.bytes(reader.u8());
    reader.bytes(reader.u8());
  } else if (found === code.schemas) {
    const count = reader.u8();
    for (let at = 0; count !== schemasUnlisted && at < count; at += 1) reader.nulTerminated();
  } else return false;
  return true;
}
