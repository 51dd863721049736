import type { SqlDialect } from './sql-lexer.ts';

/** Where a statement is in the Raft log, and which connection has committed it. */
export interface StatementOrigin {
  /** The index of the entry that completes its transaction. */
  readonly index: number;
  readonly term: number;
  /** This node was the leader of that term. */
  readonly isOwnTerm: boolean;
  /** It was committed around a crash of this node, which may have lost its record. */
  readonly isRecovered: boolean;
  readonly connectionId: number;
  readonly gtid: string;
}

/** A statement that the log has as text, such as DDL or a change of an account. */
export interface CommittedStatement extends StatementOrigin {
  /** The statement in the character set of its session. */
  readonly text: Uint8Array;
  /** `text` is only the beginning of the statement. */
  readonly isCut: boolean;
  /** The id of a collation of that character set. */
  readonly collation: number;
  readonly dialect: SqlDialect;
  /** The default schema; empty if there is none. */
  readonly schema: string;
}

/** All statements in the committed entries that follow `after`, up to `upTo`. */
export interface StatementBatch<Statement = CommittedStatement> {
  readonly after: number;
  readonly upTo: number;
  readonly statements: readonly Statement[];
}
