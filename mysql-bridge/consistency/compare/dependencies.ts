import { type TableName, textSql } from '../../formats/sql/table-sql.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { ListedObject } from './compare-protocol.ts';
import { nameKey } from './core/compared-name.ts';
import type { SqlAsk } from './table-shape.ts';

const quoted = '`((?:[^`]|``)+)`';
const parentPattern = new RegExp(` REFERENCES (?:${quoted}\\.)?${quoted}`, 'g');
const tablespacePattern = new RegExp(` TABLESPACE (?:= )?${quoted}`, 'g');
/** A view that reads more objects than this counts as reading anything. */
const sourcesMax = 200;

/**
 * The other objects whose names or state a definition shows, beginning with its schema. A schema
 * has no `name`, and a tablespace no `schema`. Undefined if they are not known.
 */
export async function readDependencies(
  ask: SqlAsk,
  object: ListedObject,
  shown: string,
): Promise<readonly TableName[] | undefined> {
  const others = await othersOf(ask, object, shown);
  return others && [{ schema: object.schema, name: '' }, ...others];
}

async function othersOf(
  ask: SqlAsk,
  { kind, schema, name }: ListedObject,
  shown: string,
): Promise<readonly TableName[] | undefined> {
  if (kind === 'view') return await sourcesOf(ask, { schema, name });
  if (kind === 'trigger') {
    const [row] = await ask(`SELECT EVENT_OBJECT_TABLE AS name FROM information_schema.TRIGGERS
      WHERE TRIGGER_SCHEMA = ${nameSql(schema)} AND TRIGGER_NAME = ${nameSql(name)}`);
    return row && [{ schema, name: textOf(row, 'name') }];
  }
  if (kind !== 'table') return [];
  const plain = (text = ''): string => text.replaceAll('``', '`');
  const parents = shown
    .matchAll(parentPattern)
    .map(([, other, parent]) => ({ schema: plain(other) || schema, name: plain(parent) }));
  const tablespaces = shown
    .matchAll(tablespacePattern)
    .map(([, tablespace]) => ({ schema: '', name: plain(tablespace) }));
  return [...parents, ...tablespaces];
}

/** The tables, views and functions that a view reads, also through other views. */
async function sourcesOf(ask: SqlAsk, view: TableName): Promise<readonly TableName[] | undefined> {
  const found = new Map([[nameKey(view), view]]);
  for (const { schema, name } of found.values()) {
    if (found.size > sourcesMax) return undefined;
    const rows = await ask(`
      SELECT TABLE_SCHEMA AS schema_name, TABLE_NAME AS name FROM information_schema.VIEW_TABLE_USAGE
        WHERE VIEW_SCHEMA = ${nameSql(schema)} AND VIEW_NAME = ${nameSql(name)}
      UNION ALL SELECT SPECIFIC_SCHEMA, SPECIFIC_NAME FROM information_schema.VIEW_ROUTINE_USAGE
        WHERE TABLE_SCHEMA = ${nameSql(schema)} AND TABLE_NAME = ${nameSql(name)}`);
    for (const row of rows) {
      const source = { schema: textOf(row, 'schema_name'), name: textOf(row, 'name') };
      found.getOrInsert(nameKey(source), source);
    }
  }
  return [...found.values()].slice(1);
}

/** The collation is left to the column, where it depends on `lower_case_table_names`. */
function nameSql(name: string): string {
  return `CONVERT(${textSql(name)} USING utf8)`;
}
