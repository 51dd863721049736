import { quoteName } from '../../../base/quote-name.ts';
import { type TableName, tableSql } from '../sql/table-sql.ts';
import type { CatalogObject, TableFacts } from './catalog.ts';

/** A part of a schema with which a replica cannot store what the primary has stored. */
export interface RefusedForm {
  readonly kind:
    | 'rollback-to-savepoint'
    | 'temporary-table'
    | 'hidden-cascade-error'
    | 'changed-parent-key'
    | 'stale-statement'
    | 'name-of-day'
    | 'spatial-search'
    | 'ambiguous-update';
  /** The table or stored program in which the form is found. */
  readonly object: CatalogObject;
  readonly reason: string;
  /** How to get the same effect in another way. */
  readonly instead: string;
  /** An SQL statement after which the form is gone. */
  readonly removal: string;
}

export function labelOf({ kind, schema, name }: CatalogObject): string {
  return `${kind} ${schema}.${name}`;
}

/** For the client of a statement that would complete the form. */
export function refusalText({ object, reason, instead }: RefusedForm): string {
  return `${labelOf(object)} is refused: ${reason}; ${instead}`;
}

/** For the operator of a schema that has the form. It follows the object's label. */
export function removalText({ reason, instead, removal }: RefusedForm): string {
  return `${reason}; ${instead}. This statement ends the problem: ${removal}`;
}

export function alterSql(table: TableName, change: string): string {
  return `ALTER TABLE ${tableSql(table)} ${change}`;
}

/** Without a visible unique index of NOT NULL columns, a replica must search for a logged row. */
export function isKeyless({ columns, indexes }: TableFacts): boolean {
  const nullable = new Set(columns.filter((one) => one.isNullable).map(({ name }) => name));
  return !indexes.some(
    (index) =>
      index.type === 'unique' &&
      index.isVisible &&
      index.expressions.length === 0 &&
      index.columns.every((name) => !nullable.has(name)),
  );
}

/** An invisible column leaves `SELECT *` and `INSERT … VALUES` as they are. */
export function addKeySql(table: TableFacts): string {
  const counter = table.columns.find(({ isAutoIncrement }) => isAutoIncrement);
  if (counter !== undefined) return alterSql(table, `ADD PRIMARY KEY (${quoteName(counter.name)})`);
  const column = 'row_id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY';
  return alterSql(table, `ADD COLUMN ${column}`);
}
