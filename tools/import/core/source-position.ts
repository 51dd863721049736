/** A position between two transactions in the binlog of the source server. */
export interface SourcePosition {
  readonly file: string;
  readonly position: number;
  /** The GTID set of all transactions before it. Null or absent if that is not known. */
  readonly gtids?: string | null;
}
