/** The types of columns, as a table map and a JSON document number them. */
export const BinlogType = {
  tiny: 1,
  short: 2,
  long: 3,
  float: 4,
  double: 5,
  oldTimestamp: 7,
  longLong: 8,
  int24: 9,
  date: 10,
  oldTime: 11,
  oldDatetime: 12,
  year: 13,
  varchar: 15,
  bit: 16,
  timestamp: 17,
  datetime: 18,
  time: 19,
  vector: 242,
  json: 245,
  decimal: 246,
  enum: 247,
  set: 248,
  blob: 252,
  varString: 253,
  string: 254,
  geometry: 255,
} as const;

/** A column as a table map describes it. */
export interface MappedColumn {
  readonly type: number;
  /** A value takes this many bytes, unless it follows its length. */
  readonly valueBytes: number;
  /** The length in front of a value takes this many bytes; 0 if the value has a fixed size. */
  readonly lengthBytes: number;
  /** Digits of a DECIMAL; bytes of a CHAR or BINARY; bits of a BIT. */
  readonly precision: number;
  /** Digits after the point, or after the second. */
  readonly scale: number;
  readonly isNullable: boolean;
  // The server writes the rest only with `binlog_row_metadata=FULL`.
  name: string | null;
  isUnsigned: boolean;
  /** Whether a spatial column is declared as POINT. */
  isPoint: boolean;
  collation: number;
  /** The members of an ENUM or SET, in the column's character set. */
  members: readonly Buffer[];
}
