import type { RunSql } from './move/sql.ts';

export interface ProcessListRow {
  readonly id: number;
  readonly user: string;
  /** Without the port. */
  readonly host: string;
  readonly db: string | null;
  readonly command: string;
}

/**
 * The sessions that this account may see. Any query of the table `PROCESSLIST` can fail
 * with error 3854 while some session runs a statement with an emoji or a binary value.
 */
export async function listSessions(run: RunSql): Promise<readonly ProcessListRow[]> {
  return (await run('SHOW PROCESSLIST')).map((row) => ({
    id: Number(row['Id']),
    user: String(row['User']),
    host: String(row['Host']).replace(/:\d+$/, ''),
    db: row['db'] === null ? null : String(row['db']),
    command: String(row['Command']),
  }));
}
