import type { StateFile } from '../../../base/state-file.ts';
import type { ListedTable, ReadDepth } from './core/damage-types.ts';

/** The means to find out whether a server's files are damaged. */
export interface ServerExaminer {
  /** A digest of MySQL's version and of the user's options. */
  readonly setup: string;
  /** Holds the `DamageMemory`. */
  readonly file: StateFile;
  /** Whether InnoDB has logged that something is missing or corrupt since the last call. */
  hasComplained(): Promise<boolean>;
  /** Names a log that a stopped server needs for its crash recovery, and lacks; otherwise null. */
  lostLog(): Promise<string | null>;
  /** Why this host cannot run even an empty server with the same options; null if it can. */
  hostFault(signal: AbortSignal): Promise<string | null>;
  /** The reader and its statement end when the signal aborts. */
  openReader(signal: AbortSignal): Promise<TableReader>;
}

/** A connection to the running server. Its calls reject when it is lost. */
export interface TableReader {
  readonly connection: number;
  tables(): Promise<readonly ListedTable[]>;
  /** Returns the server's error if that blames the table's files, and null otherwise. */
  read(table: ListedTable, depth: ReadDepth): Promise<string | null>;
}
