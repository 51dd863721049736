import { readdir } from 'node:fs/promises';
import { join, normalize } from 'node:path';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { readSpaceId } from './tablespace-files.ts';

// Compares a server's data dictionary with the files of a data directory. MySQL starts without the
// file of a table, and `CLONE` leaves such a table out without a warning.

/** Enough for a million tables. */
const timeoutMs = scaledDeadline(120_000);

export interface Tablespace {
  readonly space: number;
  /** The path below the data directory. */
  readonly file: string;
}

/** The tablespaces of tables in the data directory, including discarded ones. It opens no file. */
export async function listTablespaces(connection: SqlConnection): Promise<readonly Tablespace[]> {
  const sql = `SELECT CAST(SPACE AS UNSIGNED) AS space, PATH AS path
    FROM information_schema.INNODB_DATAFILES`;
  return (await connection.query(sql, { timeoutMs }))
    .map((row) => ({ space: Number(row['space']), file: normalize(String(row['path'])) }))
    .filter(({ file }) => file.endsWith('.ibd') && !/^(\.\.)?\//.test(file));
}

/** The ids of the tablespaces that rightly have no file, after `DISCARD TABLESPACE`. */
export async function listDiscarded(connection: SqlConnection): Promise<ReadonlySet<number>> {
  const sql = `SELECT SPACE AS space FROM information_schema.INNODB_TABLESPACES
    WHERE STATE = 'discarded'`;
  return new Set((await connection.query(sql, { timeoutMs })).map((row) => Number(row['space'])));
}

/** Those of `wanted` that are in no file below `directory`, under whatever name. */
export async function absentFrom(
  directory: string,
  wanted: readonly Tablespace[],
): Promise<readonly Tablespace[]> {
  const found = new Set<number | null>();
  for (const path of await readdir(directory, { recursive: true }))
    if (path.endsWith('.ibd')) found.add(await readSpaceId(join(directory, path)));
  return wanted.filter(({ space }) => !found.has(space));
}
