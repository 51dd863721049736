import type { CatalogObject } from '../../formats/schema/catalog.ts';
import type { RefusedForm } from '../../formats/schema/refused-form.ts';
import { type TableName, textSql } from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import {
  type CatalogQuery,
  inTablesSql,
  type NameBatch,
  readCatalogSettings,
  readChecks,
  textOf,
} from './catalog-queries.ts';
import { batchesOf, ServerCatalog } from './server-catalog.ts';

// Finds the refused forms that a server has. The queries here only spare it the objects that
// cannot have any.

const systemSchemas = "('mysql', 'sys', 'information_schema', 'performance_schema')";

/** Yields the forms of a few objects at a time, so that the caller can set the pace. */
export async function* searchForms(query: CatalogQuery): AsyncGenerator<readonly RefusedForm[]> {
  for (const programs of batchesOf(await suspectPrograms(query)))
    yield await formsIn(programs, query);
  const schemas = await query(
    `SELECT schema_name AS name FROM information_schema.schemata WHERE schema_name NOT IN ${systemSchemas}`,
  );
  for (const schema of schemas.map((row) => textOf(row, 'name'))) {
    const tables = await query(
      `SELECT table_name AS name FROM information_schema.tables
       WHERE table_catalog = 'def' AND table_schema = ${textSql(schema)} AND table_type = 'BASE TABLE'`,
    );
    yield [];
    for (const names of batchesOf(tables.map((row) => textOf(row, 'name'))))
      yield await formsIn(await suspectTables(query, { schema, names }), query);
  }
}

/** The forms that these objects have now. */
export async function formsIn(
  objects: readonly CatalogObject[],
  query: CatalogQuery,
): Promise<readonly RefusedForm[]> {
  if (objects.length === 0) return [];
  return await new ServerCatalog(query, await readCatalogSettings(query)).formsOf(objects);
}

export async function suspectPrograms(query: CatalogQuery): Promise<readonly CatalogObject[]> {
  const has = (body: string, words: string): string =>
    `(${words.replaceAll(/\w+/g, `LOWER(${body}) LIKE '%$&%'`).replaceAll(',', ' OR')})`;
  const [deletes, writes] = ['delete, replace', 'insert, update'];
  const own = `call, rollback, temporary, handler, ${deletes}`;
  const routines = await query(
    `SELECT routine_schema AS in_schema, routine_name AS name, routine_type AS type
     FROM information_schema.routines WHERE routine_schema NOT IN ${systemSchemas}
       AND IF(routine_type = 'FUNCTION', ${has('routine_definition', `${own}, ${writes}`)},
         ${has('routine_definition', `prepare, ${deletes}`)})`,
  );
  const triggers = await query(
    `SELECT trigger_schema AS in_schema, trigger_name AS name, event_object_table AS owner
     FROM information_schema.triggers WHERE trigger_schema NOT IN ${systemSchemas} AND (${has('action_statement', own)}
       OR action_timing = 'BEFORE' AND event_manipulation <> 'INSERT' AND ${has('action_statement', writes)})`,
  );
  const nameOf = (row: SqlRow, column = 'name'): TableName => ({
    schema: textOf(row, 'in_schema'),
    name: textOf(row, column),
  });
  return [
    ...routines.map((row): CatalogObject => {
      return { kind: row['type'] === 'FUNCTION' ? 'function' : 'procedure', ...nameOf(row) };
    }),
    ...triggers.map((row): CatalogObject => {
      return { kind: 'trigger', ...nameOf(row), firing: { table: nameOf(row, 'owner') } };
    }),
  ];
}

/** The tables without a primary key, and those that mention DAYNAME or MONTHNAME. */
async function suspectTables(
  query: CatalogQuery,
  batch: NameBatch,
): Promise<readonly CatalogObject[]> {
  const rows = await query(
    `SELECT table_name AS name FROM information_schema.columns WHERE ${inTablesSql(batch)}
     GROUP BY table_name HAVING NOT MAX(column_key = 'PRI') OR MAX(generation_expression LIKE '%name(%')
     UNION SELECT table_name FROM information_schema.statistics
     WHERE ${inTablesSql(batch)} AND expression LIKE '%name(%'`,
  );
  const found = new Set(rows.map((row) => textOf(row, 'name')));
  const checksOf = await readChecks(query, batch);
  return batch.names
    .filter((name) => found.has(name) || checksOf(name).some((one) => one.expression.namesDay))
    .map((name) => ({ kind: 'table', schema: batch.schema, name }));
}
