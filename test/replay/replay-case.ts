/**
 * A short session that a replica may fail to reproduce. It runs on a fresh connection, in an empty
 * current schema, and all of its statements succeed on the source.
 */
export interface ReplayCase {
  readonly name: string;
  readonly statements: readonly string[];
  /** The public report that suggested the case. Its fault may be fixed, or be in another tool. */
  readonly report?: string;
}

/** Runs a statement that fails, or that fails on some versions of MySQL, and hides the error. */
export function ignoringError(sql: string): readonly string[] {
  return [
    `CREATE PROCEDURE attempt() BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0; ${sql}; END`,
    'CALL attempt()',
  ];
}
