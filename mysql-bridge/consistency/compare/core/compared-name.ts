import type { TableName } from '../../../formats/sql/table-sql.ts';

/** A server's estimates for a table. */
export interface TableEstimate {
  readonly rows: number;
  /** The size of the rows on disk. */
  readonly bytes?: number;
  /** The number of secondary indexes, unless they are small. */
  readonly indexes?: number;
}

/** How much of a table has been compared. */
export interface TableProgress {
  readonly pages: number;
  readonly rows: number;
  /** From 0 to 1. Absent until all rows are compared. */
  readonly indexShare?: number;
}

/** One object, or one account as `user@host` with an empty `schema`. */
export interface DefinedName extends TableName {
  /** An account's user. */
  readonly user?: string | undefined;
}

/** The name of objects of any kind on some node. An empty `schema` stands for all accounts. */
export interface ComparedName extends TableName, TableEstimate {
  /** When a table was last written, on a wall clock; 0 if no server knows. */
  readonly writtenMs: number;
  /** The accounts that this name stands for. */
  readonly accounts?: readonly DefinedName[];
}

/** The number of objects whose definitions are read in one request. */
export const namesPerRequest = 100;
const usersPerRequest = 250;
/** The fixed cost of comparing an object, expressed in rows. */
const objectRows = 2000;

/** Hashing this many bytes takes as long as a narrow row or an index entry. */
const bytesPerRow = 200;
const pageBytes = 16 * 1024;
/** The check of a table's pages takes this part of the work that its bytes cause. */
const pageShare = 0.1;

/** The work of comparing these objects, in rows. */
export function weightOf(objects: readonly TableEstimate[]): number {
  return objects.reduce((sum, one) => sum + objectRows + contentWeightOf(one), 0);
}

/** The work for a table's content: all of it, or what is `done`. */
export function contentWeightOf(table: TableEstimate, done?: TableProgress): number {
  const { rows, bytes = 0, indexes = 0 } = table;
  const ofRows = rows + bytes / bytesPerRow;
  if (done === undefined || done.indexShare !== undefined)
    return ofRows + indexes * rows * (done?.indexShare ?? 1);
  const checkedBytes = done.rows > 0 ? bytes : Math.min(bytes, done.pages * pageBytes);
  const ofPages = (pageShare * checkedBytes) / bytesPerRow;
  return ofPages + (ofRows - ofPages) * Math.min(1, done.rows / Math.max(1, rows));
}

/** Divides accounts among requests. */
export function accountBatches(
  accounts: readonly DefinedName[],
): readonly (readonly DefinedName[])[] {
  const users = Map.groupBy(accounts, ({ user }) => user).values();
  const batches = Map.groupBy(users, (_, at) => Math.floor(at / usersPerRequest));
  return [...batches.values()].map((batch) => batch.flat());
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
