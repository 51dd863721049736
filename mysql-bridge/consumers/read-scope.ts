/** The tables of which an account may read all columns. Names are as the server stores them. */
export interface ReadScope {
  /** The account has `SELECT ON *.*`. */
  readonly isGlobal: boolean;
  /** The schemas that a partial revoke takes out of the global privilege. */
  readonly revokedSchemas: readonly string[];
  /** With `partial_revokes`, which every node sets, `%` and `_` in a name are not wildcards. */
  readonly schemas: readonly string[];
  readonly tables: readonly (readonly [schema: string, table: string])[];
}

/** An empty `table` stands for every table of the schema. */
export type TableTest = (schema: string, table: string) => boolean;

export function testOfScope(scope: ReadScope): TableTest {
  const revoked = new Set(scope.revokedSchemas);
  const schemas = new Set(scope.schemas);
  // No name contains a zero byte.
  const tables = new Set(scope.tables.map((name) => name.join('\0')));
  return (schema, table) =>
    (scope.isGlobal && !revoked.has(schema)) ||
    schemas.has(schema) ||
    tables.has(`${schema}\0${table}`);
}
