import type { TableName } from '../../../formats/sql/table-sql.ts';
import type { MySqlExit } from '../../../replication/role/core/role-servers.ts';

/** `open` reads one entry of each index, `rows` all entries, and `trees` also all inner pages. */
export const readDepths = ['open', 'rows', 'trees'] as const;
export type ReadDepth = (typeof readDepths)[number];

export interface ListedTable extends TableName {
  /** Tells it from a later table of the same name. */
  readonly createdAt: string;
}

export interface TableRead {
  /** Null while the tables are listed, which reads the data dictionary. */
  readonly table: ListedTable | null;
  readonly depth: ReadDepth;
}

/** How damage shows when no checksum proves it. A bug in MySQL could show in the same way. */
export type Symptom = {
  readonly reason: string;
  /** The server was rebuilt for this, and has not been seen without it since. */
  readonly wasRebuilt: boolean;
} & (
  | { readonly kind: 'no-start' }
  /** The server keeps crashing in work that no client has asked for. */
  | { readonly kind: 'crashes' }
  | ({ readonly kind: 'unreadable'; readonly hasCrashed: boolean } & TableRead)
);

/** What survives a restart of the node. */
export interface DamageMemory {
  /** A digest of the version and the options with which MySQL last started. */
  readonly startedWith: string | null;
  readonly symptom: Symptom | null;
}

export type ExaminedRole = 'down' | 'starting' | 'changing' | 'replica' | 'primary';

export type DamageInput =
  /** `isReplaying`: a rebuilt server has yet to catch up. */
  | { readonly kind: 'tick'; readonly isReplaying: boolean }
  | { readonly kind: 'role'; readonly role: ExaminedRole }
  | { readonly kind: 'exited'; readonly exit: MySqlExit }
  /** InnoDB has logged that something is missing or corrupt. */
  | { readonly kind: 'complained' }
  | { readonly kind: 'trial-ended'; readonly hasStarted: boolean }
  | { readonly kind: 'reading'; readonly read: TableRead; readonly connection: number }
  | { readonly kind: 'read-failed'; readonly error: string }
  /** The table of the symptom was read, or is gone. */
  | { readonly kind: 'readable-again' }
  | { readonly kind: 'pass-ended'; readonly depth: ReadDepth }
  | { readonly kind: 'replaced' };

/** One reading of all tables. It ends at the first table that cannot be read. */
export interface ReadPass {
  readonly kind: 'read';
  readonly depth: ReadDepth;
  /** The tables that this text names come first. */
  readonly statement: string;
  /** The read that failed before. It is not repeated if that would crash the server again. */
  readonly earlier: (TableRead & { readonly mayRepeat: boolean }) | null;
}

/** A `trial` starts an empty server with the same options. */
export type Examination = { readonly kind: 'trial' } | ReadPass;
