// The kinds of object that a schema can hold, and where a server lists them. Every command that
// copies, compares or removes objects takes them from here.

/** They are granted with `ON kind name`, and their creator gets privileges on them. */
export const routineKinds = ['library', 'function', 'procedure'] as const;

/** In an order of creation in which each finds what it needs. */
export const schemaObjectKinds: readonly SchemaObjectKind[] = [
  'table',
  ...routineKinds,
  'view',
  'trigger',
  'event',
];

export type SchemaObjectKind =
  (typeof routineKinds)[number] | 'table' | 'view' | 'trigger' | 'event';

/** A list in `information_schema`, with the columns `prefix_SCHEMA` and `prefix_NAME`. */
export interface ObjectCatalog {
  readonly prefix: 'TABLE' | 'LIBRARY' | 'ROUTINE' | 'TRIGGER' | 'EVENT';
  /** What follows FROM. It is valid in MySQL 5.7 and later, and in MariaDB. */
  readonly fromSql: string;
  /** Gives a `SchemaObjectKind`. */
  readonly kindSql: string;
}

/** Libraries came with MySQL 9.2. Other servers skip the comment, and list nothing. */
const librariesSql = `(SELECT NULL AS LIBRARY_SCHEMA, NULL AS LIBRARY_NAME FROM DUAL WHERE FALSE
  /*!90200 UNION ALL SELECT LIBRARY_SCHEMA, LIBRARY_NAME
  FROM information_schema.LIBRARIES */) AS l`;

export const objectCatalogs: readonly ObjectCatalog[] = [
  {
    prefix: 'TABLE',
    fromSql: 'information_schema.TABLES',
    kindSql: "IF(TABLE_TYPE = 'VIEW', 'view', 'table')",
  },
  { prefix: 'TRIGGER', fromSql: 'information_schema.TRIGGERS', kindSql: "'trigger'" },
  { prefix: 'ROUTINE', fromSql: 'information_schema.ROUTINES', kindSql: 'LOWER(ROUTINE_TYPE)' },
  { prefix: 'LIBRARY', fromSql: librariesSql, kindSql: "'library'" },
  { prefix: 'EVENT', fromSql: 'information_schema.EVENTS', kindSql: "'event'" },
];

/** Queries that together give `kind` and `name` of all objects in a schema, given as a literal. */
export function schemaObjectsSql(schemaSql: string): readonly string[] {
  return objectCatalogs.map(
    ({ prefix, fromSql, kindSql }) => `SELECT ${kindSql} AS kind, ${prefix}_NAME AS name
      FROM ${fromSql} WHERE ${prefix}_SCHEMA = ${schemaSql} ORDER BY 2`,
  );
}

export function isRoutineKind(word: string): boolean {
  return routineKinds.some((kind) => kind === word);
}

export function isSchemaObjectKind(word: string): word is SchemaObjectKind {
  return schemaObjectKinds.some((kind) => kind === word);
}
