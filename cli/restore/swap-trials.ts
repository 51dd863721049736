import { utf8 } from '../../base/bytes.ts';
import { counted } from '../../base/counted.ts';
import { messageOf } from '../../base/errors.ts';
import { quoteName } from '../../base/quote-name.ts';
import { checksumTable } from '../../mysql-bridge/consistency/compare/table-checksum.ts';
import { readColumns, type SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { refusalText } from '../../mysql-bridge/formats/schema/refused-form.ts';
import {
  nameOf,
  type TableName,
  tableSql,
  textSql,
} from '../../mysql-bridge/formats/sql/table-sql.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';
import { SchemaReview } from '../../mysql-bridge/server/schema/schema-review.ts';
import { journalSchema, type SwapPlan, take } from './swap-journal.ts';
import { createTrigger } from './swap-steps.ts';
import {
  copyOf,
  definitionOf,
  describeTable,
  isSameTable,
  keySql,
  keysIn,
  type ShownKey,
  type SwapFacts,
  type SwapServers,
  type TableSwap,
  tableTypeOf,
} from './table-swap.ts';

// Finds the obstacles to a swap before it begins. Each function throws an error that names one.

/** Tries the triggers and the children's keys on the copies, which are still empty. */
export async function tryDefinitions(
  tables: readonly SwapFacts[],
  { cluster, restored }: SwapServers,
): Promise<void> {
  for (const table of tables) {
    const { live, copy } = table;
    const wanted = await describeTable(restored, live, (parent) => copyOf(parent, tables));
    if ((await describeTable(cluster, copy)) !== wanted)
      throw new Error(
        `SQL cannot reproduce the definition of ${nameOf(live)}, as with an emoji in an ENUM. Restore without --copy-back, and create the table by hand`,
      );
    for (const trigger of table.triggers)
      await take(cluster, createTrigger(copy.schema, trigger)).catch((cause: unknown) => {
        throw new Error(
          `the trigger ${live.schema}.${trigger.name} does not fit the restored table (${messageOf(cause)}). Change or drop it first`,
        );
      });
    for (const key of table.childKeys) await tryKey(key, copy, cluster);
  }
  for (const { copy, triggers } of tables)
    for (const { name } of triggers) await cluster(`DROP TRIGGER ${tableSql({ ...copy, name })}`);
}

async function tryKey(key: ShownKey, copy: TableName, cluster: SqlAsk): Promise<void> {
  const standIn = tableSql({ schema: journalSchema, name: 'child' });
  await cluster(`CREATE TABLE ${standIn} LIKE ${tableSql(key.child)}`);
  await cluster(`ALTER TABLE ${standIn} ADD ${keySql({ ...key, parent: copy })}`).catch(
    (cause: unknown) => {
      throw new Error(
        `the foreign key ${key.name} of ${nameOf(key.child)} does not fit the restored table (${messageOf(cause)}). Add --copy-back ${nameOf(key.child)}, or drop that key first`,
      );
    },
  );
  await cluster(`DROP TABLE ${standIn}`);
}

/** The cluster must not refuse a statement halfway. This changes the session's lock timeout. */
export async function checkForms(plan: SwapPlan, cluster: SqlAsk): Promise<void> {
  const review = await SchemaReview.open(cluster);
  let schema = '';
  for (const sql of [...plan.preparations, ...plan.changes].flatMap((one) => one.statements)) {
    schema =
      plan.swaps.find(({ live }) => sql === `USE ${quoteName(live.schema)}`)?.live.schema ?? schema;
    const form = await review.take({ text: utf8(sql), schema });
    if (form !== null) throw new Error(refusalText(form));
  }
}

/** The names of tables, constraints and triggers are each unique in a schema. */
export async function checkNames(tables: readonly SwapFacts[], cluster: SqlAsk): Promise<void> {
  for (const { live, copy, kept, triggers } of tables) {
    if (kept === null && (await tableTypeOf(cluster, live)) !== '')
      throw new Error(`a view or a new table has the name ${nameOf(live)}. Rename it first`);
    const own = (await namesIn(copy.schema, cluster)).filter(({ table }) => table === copy.name);
    const needed = [
      ...own.map(({ name }) => name),
      ...triggers.map(({ name }) => `trigger ${name}`),
    ];
    const taken = (await namesIn(live.schema, cluster)).find(
      ({ name, table }) =>
        needed.some((one) => one.localeCompare(name, 'en', { sensitivity: 'base' }) === 0) &&
        !tables.some((other) => isSameTable(other.live, { ...live, name: table })),
    );
    if (taken !== undefined)
      throw new Error(
        `the ${taken.name} of ${live.schema}.${taken.table} has a name that the restored table needs. Drop it, or create it under another name`,
      );
  }
}

async function namesIn(
  schema: string,
  ask: SqlAsk,
): Promise<readonly { readonly name: string; readonly table: string }[]> {
  const rows = [
    ...(await ask(`SELECT CONSTRAINT_TYPE AS kind, CONSTRAINT_NAME AS name, TABLE_NAME AS owner
      FROM information_schema.TABLE_CONSTRAINTS
      WHERE TABLE_SCHEMA = ${textSql(schema)} AND CONSTRAINT_TYPE IN ('FOREIGN KEY', 'CHECK')`)),
    ...(await ask(`SELECT 'trigger' AS kind, TRIGGER_NAME AS name, EVENT_OBJECT_TABLE AS owner
      FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = ${textSql(schema)}`)),
  ];
  return rows.map((row) => ({
    name: `${textOf(row, 'kind').toLowerCase()} ${textOf(row, 'name')}`,
    table: textOf(row, 'owner'),
  }));
}

/** Returns the number of rows. */
export async function compareRows(
  { live, copy }: TableSwap,
  { restored, cluster }: SwapServers,
): Promise<number> {
  const all = await readColumns(restored, live);
  const equalRows = async (columns: typeof all): Promise<number | null> => {
    const [source, result] = await Promise.all([
      checksumTable(restored, live, { columns }),
      checksumTable(cluster, copy, { columns }),
    ]);
    return source.text === result.text ? source.rows : null;
  };
  const rows = await equalRows(all);
  if (rows !== null) return rows;
  if ((await equalRows([])) === null)
    throw new Error(
      `the copy of ${nameOf(live)} has lost rows, as when their parents are deleted meanwhile. Run the command again`,
    );
  const differing: string[] = [];
  for (const column of all) if ((await equalRows([column])) === null) differing.push(column.name);
  throw new Error(
    `in the copy of ${nameOf(live)}, the values of ${differing.map(quoteName).join(', ')} differ from the restored ones. Restore without --copy-back, and copy the rows by hand`,
  );
}

/** The restored rows must have their parents, unless they had none at the restore point either. */
export async function checkParents(
  tables: readonly TableSwap[],
  { cluster, restored }: SwapServers,
): Promise<void> {
  for (const { live, copy } of tables)
    for (const key of keysIn(await definitionOf(restored, live), live)) {
      if (tables.some((other) => isSameTable(other.live, key.parent))) continue;
      const now = await orphansOf({ ...key, child: copy }, cluster);
      if (now.count === 0 || now.digest === (await orphansOf(key, restored)).digest) continue;
      throw new Error(
        `${counted(now.count, 'restored row')} of ${nameOf(live)} would have no parent in ${nameOf(key.parent)} (foreign key ${key.name}, such as ${now.sample}). Add --copy-back ${nameOf(key.parent)}, or insert the parents first`,
      );
    }
}

/** No row of another table may lose its parent. `hint` is an optimizer hint for each query. */
export async function checkChildren(
  tables: readonly SwapFacts[],
  cluster: SqlAsk,
  hint = '',
): Promise<void> {
  for (const { live, copy, childKeys } of tables.filter(({ kept }) => kept !== null))
    for (const key of childKeys) {
      const condition = `${hasParentSql(key, live)} AND NOT ${hasParentSql(key, copy)}`;
      const { count, sample } = await countRows(cluster, key, condition, hint);
      if (count === 0) continue;
      throw new Error(
        `${counted(count, 'row')} of ${nameOf(key.child)} would have no parent in the restored ${nameOf(live)} (foreign key ${key.name}, such as ${sample}). Add --copy-back ${nameOf(key.child)}, or delete those rows first`,
      );
    }
}

interface CountedRows {
  readonly count: number;
  readonly digest: string;
  readonly sample: string;
}

async function orphansOf(key: ShownKey, ask: SqlAsk): Promise<CountedRows> {
  const conditions = key.columns.map((column) => `${column} IS NOT NULL`);
  if ((await tableTypeOf(ask, key.parent)) !== '')
    conditions.push(`NOT ${hasParentSql(key, key.parent)}`);
  return await countRows(ask, key, conditions.join(' AND '));
}

/** It uses no aliases, which LOCK TABLES would have to name. */
function hasParentSql({ child, columns, parentColumns }: ShownKey, parent: TableName): string {
  const pairs = columns.map(
    (column, at) => `${tableSql(parent)}.${parentColumns[at]} = ${tableSql(child)}.${column}`,
  );
  return `EXISTS (SELECT 1 FROM ${tableSql(parent)} WHERE ${pairs.join(' AND ')})`;
}

async function countRows(
  ask: SqlAsk,
  { child, columns }: ShownKey,
  condition: string,
  hint = '',
): Promise<CountedRows> {
  const shown = columns.map(
    (column) =>
      `IF(CHARSET(CONCAT(${column})) = 'binary', CONCAT('0x', HEX(${column})), CONVERT(${column} USING utf8mb4))`,
  );
  const value = `CONCAT_WS(', ', ${shown})`;
  const [row] = await ask(`SELECT ${hint} COUNT(*) AS count, SUM(CRC32(${value})) AS sum,
    MIN(${value}) AS sample FROM ${tableSql(child)} WHERE ${condition}`);
  const count = Number(textOf(row, 'count'));
  const sample = `${columns.join(', ')} = ${textOf(row, 'sample')}`;
  return { count, digest: `${count} ${textOf(row, 'sum')}`, sample };
}
