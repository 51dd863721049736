import { type ObjectCatalog, objectCatalogs } from '../../mysql-bridge/formats/sql/object-kinds.ts';
import { objectLabel } from './core/statement-target.ts';
import type { RunSql } from './move/sql.ts';

export interface StoredObject {
  readonly kind: string;
  readonly schema: string;
  readonly name: string;
  /** Such as `view shop.totals`. */
  readonly label: string;
  /** `user@host`; null for a table or a library. */
  readonly definer: string | null;
}

/** Tables and libraries have no definer, and those of views are in a list of their own. */
const definerSql: Partial<Record<ObjectCatalog['prefix'], string>> = {
  TABLE: 'NULL',
  LIBRARY: 'NULL',
};
const listings = [
  ...objectCatalogs.map(
    ({ prefix, fromSql, kindSql }) => `${kindSql} AS kind, ${prefix}_SCHEMA AS owner,
      ${prefix}_NAME AS name, ${definerSql[prefix] ?? 'DEFINER'} AS account
      FROM ${fromSql} WHERE ${kindSql} <> 'view'`,
  ),
  "'view' AS kind, table_schema AS owner, table_name AS name, definer AS account FROM information_schema.views",
];

/** The objects of all schemas of a server. */
export async function listObjects(run: RunSql): Promise<readonly StoredObject[]> {
  const results = await Array.fromAsync(listings, (listing) => run(`SELECT ${listing}`));
  return results.flat().map(({ kind, owner, name, account }) => ({
    kind: String(kind),
    schema: String(owner),
    name: String(name),
    label: objectLabel(String(kind), String(owner), String(name)),
    definer: account === null ? null : String(account),
  }));
}

/** The views and programs whose definers do not exist. Empty if the accounts cannot be read. */
export async function orphanedObjects(run: RunSql): Promise<readonly StoredObject[]> {
  const rows = await run("SELECT CONCAT(User, '@', Host) AS name FROM mysql.user").catch(
    () => null,
  );
  const existing = rows?.map(({ name }) => String(name));
  return (await listObjects(run)).filter(
    ({ definer }) => definer !== null && existing?.includes(definer) === false,
  );
}
