import type { TableName } from '../../../formats/sql/table-sql.ts';

/** Transactions that a server applied in a careful form, and whose tables are not compared yet. */
export interface RetriedRows {
  /** The log indexes of the first and the last of these transactions. */
  readonly first: number;
  readonly last: number;
  /** Their tables, such as `shop.orders`. Null stands for all tables. */
  readonly tables: readonly string[] | null;
}

/** The names must fit into a node's status. */
const tablesMax = 200;

export function retriedRowsOf(index: number, tables: readonly TableName[] | null): RetriedRows {
  const names = tables?.map(({ schema, name }) => `${schema}.${name}`) ?? null;
  return { first: index, last: index, tables: names };
}

/** Merges records into one that covers them all. Null if there are none. */
export function joinRetriedRows(
  records: readonly (RetriedRows | null | undefined)[],
): RetriedRows | null {
  const all = records.flatMap((record) => record ?? []);
  if (all.length === 0) return null;
  const names = new Set(all.flatMap(({ tables }) => tables ?? []));
  const isEveryTable = names.size > tablesMax || all.some(({ tables }) => tables === null);
  return {
    first: Math.min(...all.map(({ first }) => first)),
    last: Math.max(...all.map(({ last }) => last)),
    tables: isEveryTable ? null : [...names],
  };
}
