import { cutoverComment } from '../../../mysql-bridge/consumers/way-back.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { SqlRow } from '../../../mysql-bridge/server/connection/sql-session.ts';

/** Runs one statement at the source or in the cluster. */
export type RunSql = (sql: string) => Promise<readonly SqlRow[]>;

/** The first column of the first row, as text; null for NULL, or if there is no row. */
export async function readValue(run: RunSql, sql: string): Promise<string | null> {
  const [row = {}] = await run(sql);
  const [value = null] = Object.values(row);
  return value === null ? null : String(value);
}

export async function executedGtids(run: RunSql): Promise<GtidSet> {
  return GtidSet.parse((await readValue(run, 'SELECT @@GLOBAL.gtid_executed')) ?? '');
}

/** A string literal that means the same in every `sql_mode`. */
export function literal(text: string): string {
  return `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;
}

/** Marks DDL that is neither another session's write, nor meant for the old server. */
export function forClusterOnly(sql: string): string {
  return `${cutoverComment} ${sql}`;
}

/** Lets several tasks share a session that reconnects. */
export function oneAtATime(run: RunSql): RunSql {
  let last: Promise<unknown> = Promise.resolve();
  return (sql) => {
    const rows = last.then(() => run(sql));
    last = rows.catch(() => undefined);
    return rows;
  };
}
