import { quoteName } from '../../base/quote-name.ts';
import { canonicalDefinition } from '../../mysql-bridge/consistency/compare/core/canonical-definition.ts';
import { comparableText } from '../../mysql-bridge/consistency/compare/core/definition-text.ts';
import { readExactValues } from '../../mysql-bridge/consistency/compare/exact-values.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import {
  isTableSql,
  type TableName,
  tableSql,
  textSql,
} from '../../mysql-bridge/formats/sql/table-sql.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';

// Reads what a swap of tables touches: their definitions, their triggers, and the foreign keys that
// refer to them.

export interface TableSwap {
  readonly live: TableName;
  readonly copy: TableName;
  /** Where the live table goes; null if there is no live table. */
  readonly kept: TableName | null;
}

export interface SwapServers {
  readonly cluster: SqlAsk;
  readonly restored: SqlAsk;
}

/** Its name and its columns are quoted. */
export interface ShownKey {
  readonly name: string;
  readonly child: TableName;
  readonly columns: readonly string[];
  readonly parent: TableName;
  readonly parentColumns: readonly string[];
  /** Such as ` ON DELETE CASCADE`. */
  readonly actions: string;
}

export interface ShownTrigger {
  readonly name: string;
  readonly sqlMode: string;
  readonly collation: string;
  /** It names no schema. */
  readonly creation: string;
}

/** A foreign key of a table that stays in place, and the quoted indexes that it may be using. */
export interface ChildKey extends ShownKey {
  readonly indexes: readonly string[];
}

export interface SwapFacts extends TableSwap {
  /** The clauses that take all foreign keys and checks from the live table. */
  readonly constraintDrops: readonly string[];
  /** Those of the live table. Without one, those of the restored table. */
  readonly triggers: readonly ShownTrigger[];
  readonly childKeys: readonly ChildKey[];
}

const name = '`(?:[^`]|``)+`';
const names = `${name}(?:, ${name})*`;
const foreignKeyLine = new RegExp(
  `,\\n  CONSTRAINT (${name}) FOREIGN KEY \\((${names})\\) REFERENCES (?:(${name})\\.)?(${name}) \\((${names})\\)([A-Z ]*)`,
  'g',
);
const constraintLine = new RegExp(`^  CONSTRAINT (${name}) (FOREIGN KEY|CHECK) `, 'gm');
const indexLine = new RegExp(`^  KEY (${name}) \\((${name})`, 'gm');
const head = new RegExp(`^CREATE TABLE ${name}`);

export function isSameTable(one: TableName, other: TableName): boolean {
  return one.schema === other.schema && one.name === other.name;
}

/** Such as `BASE TABLE` or `VIEW`; empty if nothing has this name. */
export async function tableTypeOf(ask: SqlAsk, table: TableName): Promise<string> {
  const sql = `SELECT TABLE_TYPE AS type FROM information_schema.TABLES WHERE ${isTableSql(table)}`;
  return textOf((await ask(sql))[0], 'type');
}

export async function definitionOf(ask: SqlAsk, table: TableName): Promise<string> {
  const [row] = await ask(`SHOW CREATE TABLE ${tableSql(table)}`);
  return textOf(row, 'Create Table');
}

export function keysIn(definition: string, child: TableName): readonly ShownKey[] {
  const plain = (quoted: string): string => quoted.slice(1, -1).replaceAll('``', '`');
  const listed = (text = ''): readonly string[] => text.match(new RegExp(name, 'g')) ?? [];
  return Array.from(
    definition.matchAll(foreignKeyLine),
    ([, key = '', columns, schema, parent = '', parentColumns, actions = '']) => ({
      name: key,
      child,
      columns: listed(columns),
      parent: { schema: schema === undefined ? child.schema : plain(schema), name: plain(parent) },
      parentColumns: listed(parentColumns),
      actions,
    }),
  );
}

export function keySql(key: ShownKey): string {
  return `CONSTRAINT ${key.name} FOREIGN KEY (${key.columns.join(', ')}) REFERENCES ${tableSql(key.parent)} (${key.parentColumns.join(', ')})${key.actions}`;
}

/** The copy of a table that is swapped, and any other table itself. */
export function copyOf(table: TableName, swaps: readonly TableSwap[]): TableName {
  return swaps.find(({ live }) => isSameTable(live, table))?.copy ?? table;
}

/** CREATE TABLE for the copy. Its foreign keys name the same parents, or their copies. */
export function copyDefinition(
  definition: string,
  { live, copy }: TableSwap,
  swaps: readonly TableSwap[],
): string {
  const redirected = (line: string): string =>
    keysIn(line, live)
      .map((key) => `,\n  ${keySql({ ...key, parent: copyOf(key.parent, swaps) })}`)
      .join('');
  return definition
    .replaceAll(foreignKeyLine, redirected)
    .replace(head, () => `CREATE TABLE ${tableSql(copy)}`);
}

/**
 * A text that is equal for two tables if they are defined alike, whatever their own names are.
 * `parentOf` gives the name under which a foreign key's parent is compared.
 */
export async function describeTable(
  ask: SqlAsk,
  table: TableName,
  parentOf: (parent: TableName) => TableName = (parent) => parent,
): Promise<string> {
  const definition = await definitionOf(ask, table);
  const keys = keysIn(definition, table).map((key) =>
    keySql({ ...key, parent: parentOf(key.parent) }),
  );
  const rest = definition.replaceAll(foreignKeyLine, '').replace(head, 'CREATE TABLE `t`');
  const exact = await readExactValues(ask, table, definition);
  return JSON.stringify([
    canonicalDefinition('table', comparableText('table', rest)).text,
    exact,
    keys.toSorted(),
  ]);
}

/** Reads no rows, so it also works while the tables are locked. */
export async function readSwapFacts(
  swaps: readonly TableSwap[],
  { cluster, restored }: SwapServers,
): Promise<readonly SwapFacts[]> {
  return await Array.fromAsync(swaps, async ({ live, copy, kept }) => {
    const definition = kept === null ? '' : await definitionOf(cluster, live);
    const constraintDrops = Array.from(
      definition.matchAll(constraintLine),
      ([, constraint, kind]) => `DROP ${kind} ${constraint}`,
    );
    const triggers = await triggersOf(kept === null ? restored : cluster, live);
    const childKeys = await childKeysOf(cluster, live, swaps);
    return { live, copy, kept, constraintDrops, triggers, childKeys };
  });
}

async function childKeysOf(
  ask: SqlAsk,
  parent: TableName,
  swaps: readonly TableSwap[],
): Promise<readonly ChildKey[]> {
  const rows = await ask(`SELECT DISTINCT CONSTRAINT_SCHEMA AS child_schema, TABLE_NAME AS child
    FROM information_schema.REFERENTIAL_CONSTRAINTS
    WHERE UNIQUE_CONSTRAINT_SCHEMA = ${textSql(parent.schema)}
      AND REFERENCED_TABLE_NAME = ${textSql(parent.name)} ORDER BY 1, 2`);
  const keys: ChildKey[] = [];
  for (const row of rows) {
    const child = { schema: textOf(row, 'child_schema'), name: textOf(row, 'child') };
    if (swaps.some(({ live }) => isSameTable(live, child))) continue;
    const definition = await definitionOf(ask, child);
    for (const key of keysIn(definition, child).filter((one) => isSameTable(one.parent, parent))) {
      const indexes = [...definition.matchAll(indexLine)].flatMap(([, index = '', first]) =>
        first === key.columns[0] ? [index] : [],
      );
      keys.push({ ...key, indexes });
    }
  }
  return keys;
}

/** In the order in which they fire. */
export async function triggersOf(ask: SqlAsk, table: TableName): Promise<readonly ShownTrigger[]> {
  const rows = await ask(`SELECT TRIGGER_NAME AS name FROM information_schema.TRIGGERS
    WHERE EVENT_OBJECT_SCHEMA = ${textSql(table.schema)} AND EVENT_OBJECT_TABLE = ${textSql(table.name)}
    ORDER BY ACTION_TIMING, EVENT_MANIPULATION, ACTION_ORDER`);
  return await Array.fromAsync(rows, async (row) => {
    const trigger = textOf(row, 'name');
    const [shown] = await ask(
      `SHOW CREATE TRIGGER ${quoteName(table.schema)}.${quoteName(trigger)}`,
    );
    return {
      name: trigger,
      sqlMode: textOf(shown, 'sql_mode'),
      collation: textOf(shown, 'collation_connection'),
      // MySQL keeps the semicolon behind a trigger only for some clients.
      creation: textOf(shown, 'SQL Original Statement').replace(/[;\s]+$/, ''),
    };
  });
}
