import { escape as quote } from 'mysql2';
import { quoteName } from '../../base/quote-name.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { type TableName, tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';

// The statements that put a copy in the place of a table. RENAME TABLE alone is not enough: the
// foreign keys of other tables follow the table that is renamed, and a table with triggers cannot
// change its schema. So all of it happens under one LOCK TABLES.

export interface TableSwap {
  readonly live: TableName;
  readonly copy: TableName;
  /** Where the live table goes; null if there is no live table. */
  readonly kept: TableName | null;
}

export interface SwapStatements {
  /** Waits for the sessions that use the tables, and changes nothing. */
  readonly lock: string;
  readonly changes: readonly string[];
  readonly triggerCount: number;
}

const name = '`(?:[^`]|``)+`';
/** A foreign key in SHOW CREATE TABLE: its name, its columns, the parent's schema and name. */
const foreignKeyLine = new RegExp(
  `^  CONSTRAINT (${name}) (FOREIGN KEY \\(${name}(?:, ${name})*\\) REFERENCES) (${name}\\.)?(${name}) (\\(.*?),?$`,
  'gm',
);

export async function definitionOf(ask: SqlAsk, table: TableName): Promise<string> {
  const [row] = await ask(`SHOW CREATE TABLE ${tableSql(table)}`);
  return textOf(row, 'Create Table');
}

/** CREATE TABLE for a copy in another schema, whose foreign keys name the same parents. */
export function copyDefinition(definition: string, { live, copy }: TableSwap): string {
  const qualified = definition.replaceAll(foreignKeyLine, (line, ...groups) => {
    const [key, columns, schema, parent] = groups;
    if (schema !== undefined || parent === quoteName(live.name)) return line;
    const head = `  CONSTRAINT ${key} ${columns} `;
    return `${head}${quoteName(live.schema)}.${line.slice(head.length)}`;
  });
  return qualified.replace(
    new RegExp(`^CREATE TABLE ${name}`),
    () => `CREATE TABLE ${tableSql(copy)}`,
  );
}

/** The live table's triggers stay. Without a live table, those of `restored` are created. */
export async function swapStatements(
  swap: TableSwap,
  { cluster, restored }: { readonly cluster: SqlAsk; readonly restored: SqlAsk },
): Promise<SwapStatements> {
  const { live, copy, kept } = swap;
  const triggers = await triggersOf(kept === null ? restored : cluster, live);
  const creations = [`USE ${quoteName(live.schema)}`, ...triggers.flatMap(({ create }) => create)];
  const moveIn = `${tableSql(copy)} TO ${tableSql(live)}`;
  const triggerCount = triggers.length;
  if (kept === null)
    return {
      lock: lockSql([copy]),
      changes: [`RENAME TABLE ${moveIn}`, ...creations],
      triggerCount,
    };
  const children = await childrenOf(cluster, live);
  const ownKeys = [...(await definitionOf(cluster, live)).matchAll(foreignKeyLine)];
  const changes = [
    ...triggers.map(({ drop }) => drop),
    `RENAME TABLE ${tableSql(live)} TO ${tableSql(kept)}, ${moveIn}`,
    ...children.flatMap(({ redirect }) => redirect),
    ...creations,
    // The kept rows must not stop anybody from deleting their parents.
    ...ownKeys.map(([, key]) => `ALTER TABLE ${tableSql(kept)} DROP FOREIGN KEY ${key}`),
  ];
  const lock = lockSql([live, copy, ...children.map(({ table }) => table)]);
  return { lock, changes, triggerCount };
}

function lockSql(tables: readonly TableName[]): string {
  return `LOCK TABLES ${tables.map((table) => `${tableSql(table)} WRITE`).join(', ')}`;
}

/** The tables with foreign keys to `parent`, each with the statements that recreate those keys. */
async function childrenOf(
  ask: SqlAsk,
  parent: TableName,
): Promise<readonly { readonly table: TableName; readonly redirect: readonly string[] }[]> {
  const rows = await ask(`SELECT DISTINCT CONSTRAINT_SCHEMA AS child_schema, TABLE_NAME AS child
    FROM information_schema.REFERENTIAL_CONSTRAINTS
    WHERE UNIQUE_CONSTRAINT_SCHEMA = ${quote(parent.schema)} AND REFERENCED_TABLE_NAME = ${quote(parent.name)}
      AND (CONSTRAINT_SCHEMA, TABLE_NAME) <> (UNIQUE_CONSTRAINT_SCHEMA, REFERENCED_TABLE_NAME)`);
  const children: { table: TableName; redirect: string[] }[] = [];
  for (const row of rows) {
    const table = { schema: textOf(row, 'child_schema'), name: textOf(row, 'child') };
    const clauses = [...(await definitionOf(ask, table)).matchAll(foreignKeyLine)].flatMap(
      ([, key, columns, schema = `${quoteName(table.schema)}.`, target, rest]) =>
        `${schema}${target}`.toLowerCase() === tableSql(parent).toLowerCase()
          ? [
              `DROP FOREIGN KEY ${key}`,
              `ADD CONSTRAINT ${key} ${columns} ${schema}${target} ${rest}`,
            ]
          : [],
    );
    children.push({
      table,
      redirect: clauses.map((clause) => `ALTER TABLE ${tableSql(table)} ${clause}`),
    });
  }
  return children;
}

async function triggersOf(
  ask: SqlAsk,
  { schema, name: table }: TableName,
): Promise<readonly { readonly drop: string; readonly create: readonly string[] }[]> {
  const rows = await ask(`SELECT TRIGGER_NAME AS name FROM information_schema.TRIGGERS
    WHERE EVENT_OBJECT_SCHEMA = ${quote(schema)} AND EVENT_OBJECT_TABLE = ${quote(table)}
    ORDER BY ACTION_ORDER`);
  const triggers: { drop: string; create: string[] }[] = [];
  for (const row of rows) {
    const trigger = tableSql({ schema, name: textOf(row, 'name') });
    const [shown] = await ask(`SHOW CREATE TRIGGER ${trigger}`);
    const settings = `SET SESSION sql_mode = ${quote(textOf(shown, 'sql_mode'))}, collation_connection = ${quote(textOf(shown, 'collation_connection'))}`;
    const create = [settings, textOf(shown, 'SQL Original Statement')];
    triggers.push({ drop: `DROP TRIGGER ${trigger}`, create });
  }
  return triggers;
}
