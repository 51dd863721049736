import { objectLabel } from './core/statement-target.ts';
import type { RunSql } from './move/sql.ts';

export interface StoredObject {
  readonly kind: string;
  readonly schema: string;
  readonly name: string;
  /** Such as `view shop.totals`. */
  readonly label: string;
  /** `user@host`; null for a table. */
  readonly definer: string | null;
}

const listings = [
  "'table' AS kind, table_schema AS owner, table_name AS name, NULL AS account FROM information_schema.tables WHERE table_type <> 'VIEW'",
  "'view' AS kind, table_schema AS owner, table_name AS name, definer AS account FROM information_schema.views",
  "'trigger' AS kind, trigger_schema AS owner, trigger_name AS name, definer AS account FROM information_schema.triggers",
  'LOWER(routine_type) AS kind, routine_schema AS owner, routine_name AS name, definer AS account FROM information_schema.routines',
  "'event' AS kind, event_schema AS owner, event_name AS name, definer AS account FROM information_schema.events",
];

/** The tables, views and stored programs of all schemas of a server. */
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
