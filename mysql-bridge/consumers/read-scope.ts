/** The tables of which an account may read all columns. Names are as the server stores them. */
export interface ReadScope {
  /** The account has `SELECT ON *.*`. */
  readonly isGlobal: boolean;
  /** The schemas that a partial revoke takes out of the global privilege. */
  readonly revokedSchemas: readonly string[];
  /** With `partial_revokes`, which every node sets, `%` and `_` in a name are no wildcards. */
  readonly schemas: readonly string[];
  readonly tables: readonly (readonly [schema: string, table: string])[];
}

/** An empty `table` stands for every table of the schema. */
export function isInScope(scope: ReadScope, schema: string, table: string): boolean {
  if (scope.isGlobal && !scope.revokedSchemas.includes(schema)) return true;
  if (scope.schemas.includes(schema)) return true;
  return scope.tables.some((one) => one[0] === schema && one[1] === table);
}
