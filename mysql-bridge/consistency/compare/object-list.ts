import { type ObjectCatalog, objectCatalogs } from '../../formats/sql/object-kinds.ts';
import { isTableSql, type TableName, textSql } from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { ListedObject } from './compare-protocol.ts';
import { compareNames } from './core/compared-name.ts';
import type { ObjectKind } from './core/definition-text.ts';
import { type Mentions, mentionTest } from './core/mentions.ts';
import { isWanted, type WantedName } from './core/wanted-names.ts';
import type { SqlAsk } from './table-shape.ts';

// Lists the objects of a server. Where their names are known, the cost does not depend on how many
// other tables there are.

const ownSchemas = "('mysql', 'information_schema', 'performance_schema', 'sys')";

/** Beyond this, one pass over the data dictionary is cheaper than a lookup of each name. */
const lookupsMax = 10_000;
/** Indexes of this size are not worth a query that counts them. */
const smallIndexBytes = 1024 * 1024;

/** Each row has a schema, and may have a name in it. Null stands for all objects. */
type Lookups = readonly (readonly string[])[] | null;

/** Everything that is compared, except accounts, in the order of the names. */
export async function listObjects(
  ask: SqlAsk,
  wanted: readonly WantedName[],
  mentions: Mentions,
): Promise<readonly ListedObject[]> {
  if (mentions.words?.length === 0) return [];
  const spelled = mentions.hasUndecoded ? undefined : mentions.names;
  const schemas = await listSchemas(
    ask,
    wanted.length > 0 ? wanted.map(({ schema }) => schema) : spelled,
  );
  const objects = schemas.map((schema): ListedObject => ({ kind: 'schema', schema, name: '' }));
  const lookups = lookupsOf(wanted, schemas, spelled);
  // An estimate may open the table, which is too much for those that are not compared.
  const hasStatistics = mentions.words === null;
  for (const catalog of lookups?.length === 0 ? [] : objectCatalogs) {
    for (const row of await ask(objectsSql(catalog, lookups, hasStatistics))) {
      const kind = textOf(row, 'kind') as ObjectKind;
      const object = { kind, schema: textOf(row, 'schema_name'), name: textOf(row, 'name') };
      objects.push({ ...object, ...(kind === 'table' && (await statisticsOf(ask, object, row))) });
    }
  }
  const isMentioned = mentionTest(mentions);
  return objects
    .filter((one) => isWanted(wanted, one) && isMentioned(`${one.schema}.${one.name}`))
    .sort(compareNames);
}

async function statisticsOf(
  ask: SqlAsk,
  table: TableName,
  row: SqlRow,
): Promise<Partial<ListedObject>> {
  const sql = `SELECT COUNT(*) AS count FROM information_schema.STATISTICS WHERE ${isTableSql(table)}
    AND INDEX_TYPE = 'BTREE' AND INDEX_NAME <> 'PRIMARY' AND SEQ_IN_INDEX = 1`;
  const [indexes] = Number(textOf(row, 'index_bytes')) > smallIndexBytes ? await ask(sql) : [];
  return {
    rows: Number(textOf(row, 'row_count')),
    bytes: Number(textOf(row, 'bytes')),
    indexes: Number(textOf(indexes, 'count')),
    writtenMs: 1000 * Number(textOf(row, 'written')),
  };
}

async function listSchemas(
  ask: SqlAsk,
  names: readonly string[] | undefined,
): Promise<readonly string[]> {
  const from =
    names === undefined
      ? 'information_schema.SCHEMATA'
      : `${lookupsSql(
          names.map((name) => [name]),
          'bin',
        )} STRAIGHT_JOIN information_schema.SCHEMATA ON SCHEMA_NAME = wanted_schema`;
  const rows = await ask(
    `SELECT DISTINCT SCHEMA_NAME AS name FROM ${from} WHERE SCHEMA_NAME NOT IN ${ownSchemas}`,
  );
  return rows.map((row) => textOf(row, 'name'));
}

function lookupsOf(
  wanted: readonly WantedName[],
  schemas: readonly string[],
  spelled: readonly string[] | undefined,
): Lookups {
  const wholeSchemas = schemas.map((schema) => [schema]);
  if (wanted.some(({ name }) => name === null)) return wholeSchemas;
  if (wanted.length > 0) return wanted.map(({ schema, name }) => [schema, name ?? '']);
  if (spelled === undefined) return null;
  if (schemas.length * spelled.length > lookupsMax) return wholeSchemas;
  return schemas.flatMap((schema) => spelled.map((name) => [schema, name]));
}

/** A join uses the index on table names, which MySQL does not use for `TABLE_NAME IN (…)`. */
function objectsSql(catalog: ObjectCatalog, lookups: Lookups, hasStatistics: boolean): string {
  const { fromSql, prefix, kindSql } = catalog;
  // This is the collation of the index on the names.
  const collation = prefix === 'TABLE' ? 'bin' : 'general_ci';
  const byName = lookups?.[0]?.length === 2 ? ` AND ${prefix}_NAME = wanted_name` : '';
  const from =
    lookups === null
      ? fromSql
      : `${lookupsSql(lookups, collation)} STRAIGHT_JOIN ${fromSql}
          ON ${prefix}_SCHEMA = wanted_schema${byName}`;
  const statistics =
    hasStatistics && prefix === 'TABLE'
      ? `, TABLE_ROWS AS row_count, DATA_LENGTH AS bytes, INDEX_LENGTH AS index_bytes,
          UNIX_TIMESTAMP(UPDATE_TIME) AS written`
      : '';
  return `SELECT DISTINCT ${kindSql} AS kind, ${prefix}_SCHEMA AS schema_name,
    ${prefix}_NAME AS name${statistics} FROM ${from} WHERE ${prefix}_SCHEMA NOT IN ${ownSchemas}`;
}

function lookupsSql(rows: readonly (readonly string[])[], collation: string): string {
  return `JSON_TABLE(${textSql(JSON.stringify(rows))}, '$[*]' COLUMNS (
    wanted_schema VARCHAR(64) CHARSET utf8 COLLATE utf8_bin PATH '$[0]',
    wanted_name VARCHAR(64) CHARSET utf8 COLLATE utf8_${collation} PATH '$[1]')) AS wanted`;
}
