import type {
  CatalogSettings,
  CheckFacts,
  ExpressionFacts,
  ForeignKeyFacts,
  IndexFacts,
  TableFacts,
} from '../../formats/schema/catalog.ts';
import { readExpression } from '../../formats/schema/read-elements.ts';
import { readAtOnce } from '../../formats/schema/read-statement.ts';
import { textSql } from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { versionNumber } from '../mysql-version.ts';

// Reads tables from the data dictionary. That takes no lock on them, so it also works while an
// ALTER TABLE waits for its commit.

export type CatalogQuery = (sql: string) => Promise<readonly SqlRow[]>;

/** Some names in one schema. */
export interface NameBatch {
  readonly schema: string;
  readonly names: readonly string[];
}

/** Prepares the session, and reads what the forms depend on. */
export async function readCatalogSettings(query: CatalogQuery): Promise<CatalogSettings> {
  await query(
    'SET lock_wait_timeout = 1 /*!80030 , show_gipk_in_create_table_and_information_schema = ON */',
  );
  const [row = {}] = await query(
    `SELECT VERSION() AS version, @@lower_case_table_names AS folds
       /*!80030 , @@GLOBAL.sql_generate_invisible_primary_key AS generates */
       /*!90600 , @@innodb_native_foreign_keys AS is_native */`,
  );
  return {
    version: versionNumber(String(row['version'])),
    hasNativeCascades: Number(row['is_native'] ?? 1) === 1,
    ignoresCase: Number(row['folds']) !== 0,
    generatesKeys: Number(row['generates']) === 1,
  };
}

export function listSql(names: readonly string[]): string {
  return `(${names.map(textSql).join()})`;
}

/** With the name of the catalog, MySQL looks each table up, and does not scan its schema. */
export function inTablesSql({ schema, names }: NameBatch): string {
  return `table_catalog = 'def' AND table_schema = ${textSql(schema)} AND table_name IN ${listSql(names)}`;
}

export function textOf(row: SqlRow | undefined, column: string): string {
  return String(row?.[column] ?? '');
}

export async function readTables(
  query: CatalogQuery,
  { schema, names }: NameBatch,
): Promise<readonly TableFacts[]> {
  const tables = await query(
    `SELECT table_name AS owner, create_options LIKE '%partitioned%' AS is_partitioned
     FROM information_schema.tables WHERE ${inTablesSql({ schema, names })} AND table_type = 'BASE TABLE'`,
  );
  if (tables.length === 0) return [];
  const batch = { schema, names: tables.map((row) => textOf(row, 'owner')) };
  const columns = byOwner(
    await query(
      `SELECT table_name AS owner, LOWER(column_name) AS name, is_nullable AS is_nullable,
         character_set_name AS characters, data_type AS type, extra AS extra,
         generation_expression AS expression
       FROM information_schema.columns WHERE ${inTablesSql(batch)}`,
    ),
  );
  const indexes = await readIndexes(query, batch);
  const foreignKeys = await readForeignKeys(query, batch);
  const checks = await readChecks(query, batch);
  const isAnyPartitioned = tables.some((row) => Number(row['is_partitioned']) === 1);
  const partitions = byOwner(isAnyPartitioned ? await query(partitionsSql(batch)) : []);
  return batch.names.map((name) => ({
    kind: 'table',
    schema,
    name,
    columns: columns(name).map((row) => ({
      name: textOf(row, 'name'),
      isNullable: row['is_nullable'] === 'YES',
      isText: row['characters'] !== null,
      isTimestamp: textOf(row, 'type') === 'timestamp',
      isAutoIncrement: textOf(row, 'extra').includes('auto_increment'),
      expression: textOf(row, 'expression') === '' ? null : expressionOf(row),
      isVirtual: textOf(row, 'extra').includes('VIRTUAL'),
    })),
    indexes: indexes(name),
    foreignKeys: foreignKeys(name),
    checks: checks(name),
    partitionedBy: partitions(name).map((row) => expressionOf(row).names)[0] ?? null,
  }));
}

function partitionsSql(batch: NameBatch): string {
  return `SELECT DISTINCT table_name AS owner,
      CONCAT_WS(',', partition_expression, subpartition_expression) AS expression
    FROM information_schema.partitions WHERE ${inTablesSql(batch)} AND partition_name IS NOT NULL`;
}

async function readIndexes(
  query: CatalogQuery,
  batch: NameBatch,
): Promise<(table: string) => readonly IndexFacts[]> {
  const parts = byOwner(
    await query(
      `SELECT table_name AS owner, index_name AS name, is_visible AS is_visible,
         IF(non_unique, LOWER(index_type), 'unique') AS type, LOWER(column_name) AS part,
         expression AS expression
       FROM information_schema.statistics WHERE ${inTablesSql(batch)} ORDER BY seq_in_index`,
    ),
  );
  const types = ['unique', 'fulltext', 'spatial'] as const;
  return (table) =>
    byName(parts(table)).map((rows) => ({
      name: textOf(rows[0], 'name'),
      type: types.find((type) => type === textOf(rows[0], 'type')) ?? 'plain',
      isVisible: textOf(rows[0], 'is_visible') === 'YES',
      columns: rows.filter((row) => row['part'] !== null).map((row) => textOf(row, 'part')),
      expressions: rows.filter((row) => row['part'] === null).map(expressionOf),
    }));
}

async function readForeignKeys(
  query: CatalogQuery,
  batch: NameBatch,
): Promise<(table: string) => readonly ForeignKeyFacts[]> {
  const rows = await query(
    `SELECT table_name AS owner, constraint_name AS name, LOWER(column_name) AS part,
       referenced_table_schema AS parent_schema, referenced_table_name AS parent,
       LOWER(referenced_column_name) AS parent_part
     FROM information_schema.key_column_usage
     WHERE ${inTablesSql(batch)} AND referenced_table_name IS NOT NULL`,
  );
  const valuesOf = (column: string): string => listSql(rows.map((row) => textOf(row, column)));
  // This view has an index only for the parent.
  const rulesSql = `SELECT constraint_name AS name, LOWER(delete_rule) AS on_delete, LOWER(update_rule) AS on_update
    FROM information_schema.referential_constraints WHERE unique_constraint_catalog = 'def'
      AND unique_constraint_schema IN ${valuesOf('parent_schema')} AND referenced_table_name IN ${valuesOf('parent')}
      AND constraint_schema = ${textSql(batch.schema)} AND table_name IN ${valuesOf('owner')}`;
  const rules = new Map((rows.length === 0 ? [] : await query(rulesSql)).map(named));
  const parts = byOwner(rows);
  return (table) =>
    byName(parts(table)).map((own) => {
      const name = textOf(own[0], 'name');
      return {
        name,
        columns: own.map((row) => textOf(row, 'part')),
        parent: { schema: textOf(own[0], 'parent_schema'), name: textOf(own[0], 'parent') },
        parentColumns: own.map((row) => textOf(row, 'parent_part')),
        onDelete: textOf(rules.get(name), 'on_delete'),
        onUpdate: textOf(rules.get(name), 'on_update'),
      };
    });
}

export async function readChecks(
  query: CatalogQuery,
  { schema, names }: NameBatch,
): Promise<(table: string) => readonly CheckFacts[]> {
  const rows = await query(
    `SELECT table_name AS owner, constraint_name AS name, enforced AS is_enforced
     FROM information_schema.table_constraints
     WHERE constraint_catalog = 'def' AND table_schema = ${textSql(schema)}
       AND table_name IN ${listSql(names)} AND constraint_type = 'CHECK'`,
  );
  const clausesSql = `SELECT constraint_name AS name, check_clause AS expression
    FROM information_schema.check_constraints WHERE constraint_schema = ${textSql(schema)}
      AND constraint_name IN ${listSql(rows.map((row) => textOf(row, 'name')))}`;
  const clauses = new Map((rows.length === 0 ? [] : await query(clausesSql)).map(named));
  const checks = byOwner(rows);
  return (table) =>
    checks(table).map((row) => ({
      name: textOf(row, 'name'),
      expression: expressionOf(clauses.get(textOf(row, 'name'))),
      isEnforced: textOf(row, 'is_enforced') === 'YES',
    }));
}

/** The dictionary has expressions with one more level of escapes. */
function expressionOf(row: SqlRow | undefined): ExpressionFacts {
  return readExpression(readAtOnce(textOf(row, 'expression').replaceAll(/\\(.)/gs, '$1')).tokens);
}

function named(row: SqlRow): readonly [string, SqlRow] {
  return [textOf(row, 'name'), row];
}

function byName(rows: readonly SqlRow[]): readonly (readonly SqlRow[])[] {
  return [...Map.groupBy(rows, (row) => textOf(row, 'name')).values()];
}

function byOwner(rows: readonly SqlRow[]): (table: string) => readonly SqlRow[] {
  const groups = Map.groupBy(rows, (row) => textOf(row, 'owner'));
  return (table) => groups.get(table) ?? [];
}
