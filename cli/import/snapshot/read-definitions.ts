import { escape as quote } from 'mysql2/promise';
import { quoteName } from '../../../base/quote-name.ts';
import { missingObjectErrors } from '../../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import {
  type ObjectCatalog,
  objectCatalogs,
} from '../../../mysql-bridge/formats/sql/object-kinds.ts';
import { type TableName, tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import type { SqlRow } from '../../../mysql-bridge/server/connection/sql-session.ts';
import { wireText } from '../cluster-connection.ts';
import { isSystemSchema, targetOf } from '../core/statement-target.ts';
import {
  type DetailedDefinition,
  labelOf,
  parseDefinition,
  type StoredColumn,
  type StoredDefinition,
  storedSettings,
} from '../core/stored-definition.ts';
import { TableDefinition } from '../core/table-definition.ts';
import { ImportError } from '../errors.ts';
import { type NamedTextRow, refusalNumber, type SnapshotSession } from './snapshot-session.ts';

// Reads the definitions of schemas, with queries that MySQL 5.7 to 9 and MariaDB all understand.

/** The object has just been dropped, or a table has taken the name of a view. */
export const droppedErrors: readonly number[] = [...missingObjectErrors, ErrorNumber.wrongObject];
/** MySQL 5.7 can store a view with a name that it then refuses to read. */
const invalidText = ErrorNumber.invalidCharacterString;

/** The columns that are properties of the listed objects. */
const propertiesSql: Partial<Record<ObjectCatalog['prefix'], string>> = {
  TABLE: ', engine AS engine, table_collation AS collation',
  TRIGGER: `, event_object_table AS \`table\`, action_timing AS timing, event_manipulation AS event,
    GREATEST(action_order, 1) AS \`order\``,
};

/** All objects of the schemas that exist. Without names, those of all schemas of users. */
export async function readDefinitions(
  session: SnapshotSession,
  named: readonly string[],
): Promise<readonly StoredDefinition[]> {
  const only = named.length === 0 ? '' : `WHERE schema_name IN (${quote([...named])})`;
  const schemas = await session.ask(
    `SELECT schema_name AS name, default_collation_name AS collation
     FROM information_schema.schemata ${only} ORDER BY 1`,
  );
  const definitions: StoredDefinition[] = [];
  for (const { name: schema = '', ...properties } of schemas) {
    // Before MySQL 8, the condition above ignores case.
    const isNamesake = !named.includes(schema) && named.length > 0 && schemas.length > named.length;
    if (isSystemSchema(schema) || isNamesake) continue;
    definitions.push({ kind: 'schema', schema, name: '', sql: '', properties });
    for await (const definition of objectsOf(session, schema)) definitions.push(definition);
  }
  return definitions;
}

async function* objectsOf(
  session: SnapshotSession,
  schema: string,
): AsyncGenerator<StoredDefinition> {
  for (const { prefix, fromSql, kindSql } of objectCatalogs) {
    const rows = await session.ask(
      `SELECT ${kindSql} AS kind, ${prefix}_NAME AS name${propertiesSql[prefix] ?? ''} FROM ${fromSql}
       WHERE ${prefix}_SCHEMA = ${quote(schema)} ORDER BY ${prefix === 'TRIGGER' ? 'action_order, ' : ''}2, 1`,
    );
    for (const { kind: listed = '', name = '', ...properties } of rows) {
      const kind = listed.toLowerCase() as StoredDefinition['kind'];
      const definition = await showCreate(session, { kind, schema, name, sql: '', properties });
      if (definition !== null) yield definition;
    }
  }
}

/** The object with its current text and settings; null if it no longer exists. */
export async function showCreate(
  session: SnapshotSession,
  object: StoredDefinition,
): Promise<StoredDefinition | null> {
  const show = `SHOW CREATE ${object.kind} ${tableSql(object)}`;
  const rows = await session.askUnless(droppedErrors, show, 'latin1').catch((cause: unknown) => {
    if (refusalNumber(cause) !== invalidText) throw cause;
    const message = `${session.name} cannot open ${labelOf(object)}, because a name in it is not valid text; drop it at the source`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message, cause);
  });
  const [row] = rows ?? [];
  if (row === undefined) return null;
  const sql = row[`create ${object.kind}`] ?? row['sql original statement'];
  if (sql === undefined) {
    const message = `${session.name} may not read the definition of ${labelOf(object)}; grant it SELECT ON *.*`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  const stored: readonly string[] = [...storedSettings, 'database collation'];
  const settings = Object.entries(row).filter(([name]) => stored.includes(name));
  return { ...object, sql, properties: { ...object.properties, ...Object.fromEntries(settings) } };
}

export async function withDetails(
  session: SnapshotSession,
  definitions: readonly StoredDefinition[],
): Promise<readonly DetailedDefinition[]> {
  const detailed: DetailedDefinition[] = [];
  for (const [schema, objects] of Map.groupBy(definitions, (one) => one.schema)) {
    const read = async (from: string, order: string): Promise<Map<string, NamedTextRow[]>> =>
      Map.groupBy(
        await session.ask(
          `SELECT * FROM information_schema.${from} = ${quote(schema)} ORDER BY ${order}`,
        ),
        (row) =>
          row['table_name'] ?? `${row['routine_type']?.toLowerCase()} ${row['specific_name']}`,
      );
    const fields = await read('columns WHERE table_schema', 'ordinal_position');
    const parameters = await read('parameters WHERE specific_schema', 'ordinal_position');
    for (const object of objects) {
      const { kind, name } = object;
      const rows = /table|view/.test(kind) ? fields.get(name) : parameters.get(`${kind} ${name}`);
      const plain = {
        ...object,
        columns: (rows ?? []).map(columnOf),
        exactSql: object.sql,
        primaryKey: [],
      };
      detailed.push(kind === 'table' ? await withTableDetails(session, plain) : plain);
    }
  }
  return detailed;
}

function columnOf(row: NamedTextRow): StoredColumn {
  const collation = row['collation_name'] ?? 'binary';
  return {
    name: row['column_name'] ?? row['parameter_name'] ?? '',
    type: row['data_type']?.toLowerCase() ?? '',
    fullType: row['column_type'] ?? '',
    charset: row['character_set_name'] ?? null,
    collation: collation === 'binary' ? null : collation,
    isNullable: row['is_nullable'] !== 'NO',
    isGenerated: /VIRTUAL|STORED|PERSISTENT/.test(row['extra'] ?? ''),
  };
}

async function withTableDetails(
  session: SnapshotSession,
  table: DetailedDefinition,
): Promise<DetailedDefinition> {
  const sql = parseDefinition(table, table.sql);
  const target = targetOf(sql);
  if (target === null) return table;
  const { elements, primaryKey } = new TableDefinition(sql, target);
  const columns: StoredColumn[] = [];
  for (const [index, column] of table.columns.entries()) {
    const at = sql.find(elements[index] ?? sql.rest(sql.length), 'default') + 1;
    // SHOW CREATE rounds a FLOAT, and prints a question mark for a character that utf8mb3 lacks.
    const mayBeInexact =
      column.type === 'float' || (/char|binary/.test(column.type) && sql.written(at).includes('?'));
    const exact =
      sql.isString(at) && mayBeInexact
        ? await exactDefault((query) => session.askUnless(droppedErrors, query), table, column)
        : sql.written(at);
    if (exact !== null) sql.replace(at, exact);
    columns.push({ ...column, isDefaultUnknown: exact === null });
  }
  return { ...table, columns, primaryKey, exactSql: wireText(sql.edited) };
}

/** Returns a literal. MySQL 5.7 cannot give it for a NOT NULL column of an empty table. */
export async function exactDefault(
  ask: (sql: string) => Promise<readonly SqlRow[] | null>,
  table: TableName,
  { name, type }: Pick<StoredColumn, 'name' | 'type'>,
): Promise<string | null> {
  const value = `DEFAULT(t.${quoteName(name)})`;
  const literal = type === 'float' ? `${value} * 1e0` : `HEX(${value})`;
  const from = `${tableSql(table)} AS t`;
  // Both queries give a row even if the table has none. Only then is the second one needed.
  const queries = [
    `SELECT ${literal} AS exact FROM (SELECT 1) AS one LEFT JOIN ${from} ON TRUE LIMIT 1`,
    `SELECT (SELECT ${literal}) AS exact, COUNT(*) FROM ${from}`,
  ];
  for (const query of queries) {
    const exact = (await ask(query))?.[0]?.['exact'] ?? null;
    if (exact !== null) return type === 'float' ? `'${Number(exact)}'` : `0x${exact}`;
  }
  return null;
}
