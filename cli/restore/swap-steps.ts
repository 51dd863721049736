import { quoteName } from '../../base/quote-name.ts';
import { copySettingsSql } from '../../mysql-bridge/formats/rows/exact-values.ts';
import {
  isTableSql,
  type TableName,
  tableSql,
  textSql,
} from '../../mysql-bridge/formats/sql/table-sql.ts';
import { type ChildKey, keySql, type ShownTrigger, type SwapFacts } from './table-swap.ts';

// The statements that put copies in the place of tables. Pure. RENAME TABLE alone is not enough:
// the foreign keys of other tables follow the table that is renamed, and a table with triggers
// cannot change its schema. The command may die after any statement, and its locks with it. So
// after each one, a write either meets all triggers and keys, or fails.

/** Marks the statements of a swap, which do not count as later writes. */
export const swapComment = '/* binraft copy-back */';

/** One atomic change, with the settings that it needs. */
export interface SwapStep {
  readonly statements: readonly string[];
  /** An SQL condition: whether it has taken effect, if all earlier steps have and no later one. */
  readonly isDoneSql: string;
}

export interface SwapSteps {
  /** These only add guards and keys, and can be taken back in any order. */
  readonly preparations: readonly (SwapStep & { readonly undo: string })[];
  /** Once the first has taken effect, the swap can only be finished. */
  readonly changes: readonly SwapStep[];
}

/** By quoted table: clauses that state FLOAT defaults again, which ALTER TABLE would round. */
export type ExactDefaults = ReadonlyMap<string, readonly string[]>;

type Move = readonly [from: TableName, to: TableName];

const guardMessage = 'binraft restore --copy-back was interrupted: run it again to allow writes';
const writes = ['insert', 'update', 'delete'];

/** `stamp` makes the names of guards, keys and tables unique that exist only during the swap. */
export function swapSteps(
  tables: readonly SwapFacts[],
  stamp: string,
  defaults: ExactDefaults,
): SwapSteps {
  const keys = tables
    .filter(({ kept }) => kept !== null)
    .flatMap(({ copy, childKeys }) => childKeys.map((key) => ({ key, copy })))
    .map(({ key, copy }, at) =>
      keySteps(key, { copy, name: quoteName(`binraft_${stamp}_${at}`) }, defaults),
    );
  const moves = tables.some(({ triggers }) => triggers.length > 0)
    ? guardedMoves(tables, stamp)
    : directMoves(tables);
  return {
    preparations: [...moves.preparations, ...keys.flatMap(({ preparations }) => preparations)],
    changes: [...moves.changes, ...keys.flatMap(({ changes }) => changes)],
  };
}

function directMoves(tables: readonly SwapFacts[]): SwapSteps {
  const away = tables.flatMap(({ live, kept }): Move[] => (kept === null ? [] : [[live, kept]]));
  const changes = [
    rename([...away, ...tables.map(({ copy, live }): Move => [copy, live])]),
    ...tables.flatMap((table) => (table.kept === null ? [] : dropConstraints(table.kept, table))),
  ];
  return { preparations: [], changes };
}

/**
 * The copies change places with the live tables inside their schema. Both have guards, which are
 * triggers that refuse every write. Names of constraints are unique in a schema, so the live
 * tables lose theirs first.
 */
function guardedMoves(tables: readonly SwapFacts[], stamp: string): SwapSteps {
  const all = tables.map((table, at) => {
    const beside = (role: string): TableName => ({
      schema: table.live.schema,
      name: `binraft_${stamp}_${role}${at}`,
    });
    const [old, fresh] = [beside('old'), beside('new')];
    return {
      ...table,
      old,
      fresh,
      oldGuards: guards(table.live, old),
      guards: guards(fresh, fresh),
    };
  });
  const replaced = all.flatMap(({ kept, ...rest }) => (kept === null ? [] : [{ ...rest, kept }]));
  const preparations = replaced.flatMap(({ oldGuards }) =>
    oldGuards.map(({ create, drop }) => ({ ...create, undo: drop.statements.join() })),
  );
  const changes = [
    ...replaced.flatMap((table) => dropConstraints(table.live, table)),
    rename(all.map(({ copy, fresh }) => [copy, fresh])),
    ...all.flatMap((table) => table.guards.map(({ create }) => create)),
    rename([
      ...replaced.map(({ live, old }): Move => [live, old]),
      ...all.map(({ fresh, live }): Move => [fresh, live]),
    ]),
    ...replaced.flatMap(({ live, triggers, oldGuards, old, kept }) => [
      ...triggers.map(({ name }) => dropTrigger({ schema: live.schema, name })),
      ...oldGuards.map(({ drop }) => drop),
      rename([[old, kept]]),
    ]),
    ...all.flatMap(({ live, triggers }) => triggers.map((one) => createTrigger(live.schema, one))),
    ...all.flatMap((table) => table.guards.map(({ drop }) => drop)),
  ];
  return { preparations, changes };
}

/**
 * MySQL cannot replace a key by one of the same name in one statement. A second key, to the copy,
 * keeps orphans out meanwhile. It has no actions, so it never changes a row.
 */
function keySteps(
  key: ChildKey,
  { copy, name }: { readonly copy: TableName; readonly name: string },
  defaults: ExactDefaults,
): SwapSteps {
  const { child } = key;
  const alter = (...clauses: readonly string[]): string =>
    alterSql(child, [...clauses, ...(defaults.get(tableSql(child)) ?? [])]);
  // MySQL would replace an index that it has created for a key, unless that was renamed once.
  const keepIndexes = key.indexes.map((index) => `RENAME INDEX ${index} TO ${index}`);
  const second = keySql({ ...key, name, parent: copy, actions: '' });
  const add = {
    statements: [alter(...keepIndexes, `ADD ${second}`)],
    isDoneSql: hasKeySql(child, name),
    undo: alter(`DROP FOREIGN KEY ${name}`),
  };
  const changes = [
    {
      statements: [alter(`DROP FOREIGN KEY ${key.name}`)],
      isDoneSql: `NOT ${hasKeySql(child, key.name)}`,
    },
    {
      statements: [alter(`DROP FOREIGN KEY ${name}`, `ADD ${keySql(key)}`)],
      isDoneSql: hasKeySql(child, key.name),
    },
  ];
  return { preparations: [add], changes };
}

/** The kept rows must not stop anybody from deleting their parents. */
function dropConstraints(table: TableName, { constraintDrops }: SwapFacts): readonly SwapStep[] {
  if (constraintDrops.length === 0) return [];
  const isDoneSql = `NOT ${hasConstraintSql(table, "CONSTRAINT_TYPE IN ('FOREIGN KEY', 'CHECK')")}`;
  return [{ statements: [alterSql(table, constraintDrops)], isDoneSql }];
}

/** The last table that moves shows whether all have. */
function rename(moves: readonly Move[]): SwapStep {
  const pairs = moves.map((move) => move.map(tableSql).join(' TO '));
  const [isAtOrigin, isAtGoal] = (moves.at(-1) ?? []).map(
    (table) => `EXISTS (SELECT 1 FROM information_schema.TABLES WHERE ${isTableSql(table)})`,
  );
  return {
    statements: [`${swapComment} RENAME TABLE ${pairs.join(', ')}`],
    isDoneSql: `${isAtGoal} AND NOT ${isAtOrigin}`,
  };
}

/** The guards are named after `label`. */
function guards(
  table: TableName,
  label: TableName,
): readonly { readonly create: SwapStep; readonly drop: SwapStep }[] {
  return writes.map((write) => {
    const guard = { schema: table.schema, name: `${label.name}_${write}` };
    const sql = `CREATE TRIGGER ${tableSql(guard)} BEFORE ${write.toUpperCase()} ON ${tableSql(table)} FOR EACH ROW SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '${guardMessage}'`;
    return {
      create: { statements: [sql], isDoneSql: hasTriggerSql(guard) },
      drop: dropTrigger(guard),
    };
  });
}

export function createTrigger(schema: string, trigger: ShownTrigger): SwapStep {
  const statements = [
    `USE ${quoteName(schema)}`,
    `SET SESSION sql_mode = '${trigger.sqlMode}', collation_connection = '${trigger.collation}'`,
    trigger.creation,
    `${copySettingsSql}, collation_connection = 'utf8mb4_unicode_ci'`,
  ];
  return { statements, isDoneSql: hasTriggerSql({ schema, name: trigger.name }) };
}

function dropTrigger(trigger: TableName): SwapStep {
  const statements = [`DROP TRIGGER ${tableSql(trigger)}`];
  return { statements, isDoneSql: `NOT ${hasTriggerSql(trigger)}` };
}

export function alterSql(table: TableName, clauses: readonly string[]): string {
  return `${swapComment} ALTER TABLE ${tableSql(table)} ${clauses.join(', ')}`;
}

function hasTriggerSql({ schema, name }: TableName): string {
  return `EXISTS (SELECT 1 FROM information_schema.TRIGGERS
    WHERE TRIGGER_SCHEMA = ${textSql(schema)} AND TRIGGER_NAME = ${textSql(name)})`;
}

function hasKeySql(table: TableName, quotedName: string): string {
  const name = textSql(quotedName.slice(1, -1).replaceAll('``', '`'));
  return hasConstraintSql(table, `CONSTRAINT_TYPE = 'FOREIGN KEY' AND CONSTRAINT_NAME = ${name}`);
}

function hasConstraintSql(table: TableName, condition: string): string {
  return `EXISTS (SELECT 1 FROM information_schema.TABLE_CONSTRAINTS
    WHERE ${isTableSql(table)} AND ${condition})`;
}
