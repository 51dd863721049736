import type { TableName } from '../../../formats/sql/table-sql.ts';

/** The name of objects of any kind on some node. An empty `schema` stands for all accounts. */
export interface ComparedName extends TableName {
  /** The server's estimate for a table. */
  readonly rows: number;
  /** When a table was last written, on a wall clock; 0 if no server knows. */
  readonly writtenMs: number;
}

/** The number of objects whose definitions are read in one request. */
export const namesPerRequest = 100;
/** The fixed cost of comparing an object, expressed in rows. */
const objectRows = 2000;

/** The work of comparing these objects, in rows. */
export function weightOf(objects: readonly { readonly rows: number }[]): number {
  return objects.reduce((sum, { rows }) => sum + objectRows + rows, 0);
}

/** Orders by code units, which is the same on every node. */
export function compareNames(left: TableName, right: TableName): number {
  const [one, other] =
    left.schema === right.schema ? [left.name, right.name] : [left.schema, right.schema];
  return one === other ? 0 : one < other ? -1 : 1;
}

/** Identifies a name in a map. */
export function nameKey({ schema, name }: TableName): string {
  return JSON.stringify([schema, name]);
}
