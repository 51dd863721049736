/** A position between two transactions in the binlog of the source server. */
export interface SourcePosition {
  readonly file: string;
  readonly position: number;
  /** The GTID set of all transactions before it. Null or absent if that is not known. */
  readonly gtids?: string | null;
}

/** Tells apart the binlog files of one name that different servers or their copies have written. */
export interface BinlogWriter {
  readonly serverId: number;
  /** When the server began the file, in seconds. */
  readonly timestamp: number;
}

/** Takes the header of the file's first event. */
export function writerOf({ serverId, timestamp }: BinlogWriter): BinlogWriter {
  return { serverId, timestamp };
}
