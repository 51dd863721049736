import type { TableName } from '../sql/table-sql.ts';

/** What the proxy asks its node before it sends a command that defines tables or programs. */
export interface DefinitionQuestion {
  /** The session's connection, whose default schema applies. */
  readonly connectionId: number;
  /** The session's `character_set_client`. */
  readonly characterSet: string;
  /** The default schema in lower case. It only tells one question from another. */
  readonly schema: string;
  /**
   * The definitions, the heads of writes that `hidesCascadeError`, and any USE between them, with
   * one character for each byte.
   */
  readonly statements: readonly string[];
}

/** Asks the node whether all copies of a table have their rows in one order. */
export interface NumberingQuestion {
  readonly connectionId: number;
  /** What the session has found in the table, whose rows it is about to number. */
  readonly numbering: {
    readonly table: TableName;
    readonly hasKey: boolean;
    /** The session has seen this while no other could write. */
    readonly hasOneRowAtMost: boolean;
  };
}

export type NodeQuestion = DefinitionQuestion | NumberingQuestion;
