import type { SqlDialect } from './sql-lexer.ts';

/** A statement that the binlog has as text, such as DDL or a change of an account. */
export interface FoundStatement {
  /** The statement in the character set of its session. */
  readonly text: Uint8Array;
  /** The id of a collation of that character set. */
  readonly collation: number;
  readonly dialect: SqlDialect;
  /** The default schema; empty if there is none. */
  readonly schema: string;
}

/** What the log has under a GTID: a statement, only changes of rows, or (null) nothing readable. */
export type FoundTransaction = FoundStatement | 'rows' | null;
