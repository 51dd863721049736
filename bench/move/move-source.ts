import type { Turn } from '../environment.ts';
import { withSql } from '../sql.ts';
import { type LoadTarget, prepareTables } from '../sysbench.ts';
import { PlainServer } from '../systems/plain-server.ts';

// The server from which the comparisons `follow` and `cutover` move a database.

export const database = 'sbtest';
const rowsPerMegabyte = 1000;
const fillTimeoutMs = 300_000;

/** The source does not sync, so that a short load leaves a long backlog. */
export function startMoveSource(turn: Turn): Promise<PlainServer> {
  turn.doing('start');
  const settings = {
    sync_binlog: '0',
    innodb_flush_log_at_trx_commit: '2',
    binlog_row_event_max_size: '8192',
    binlog_row_metadata: 'MINIMAL',
    max_binlog_size: '1G',
  };
  return PlainServer.start(turn, { number: 1, settings });
}

/** Creates the tables of sysbench, and the empty tables `filler` and `marks`. */
export async function createTables(turn: Turn, { endpoint }: PlainServer): Promise<LoadTarget> {
  await withSql(endpoint, turn.clock, async (query) => {
    await query(`CREATE DATABASE ${database}`);
    await query(`CREATE TABLE ${database}.marks (id INT PRIMARY KEY)`);
    await query(
      `CREATE TABLE ${database}.filler (id INT AUTO_INCREMENT PRIMARY KEY, text VARCHAR(1000))`,
    );
  });
  const target = { endpoints: [endpoint], database } as const;
  await prepareTables(turn, target);
  return target;
}

/** Adds rows to `filler` with one statement, and returns their number. */
export async function fill(
  turn: Turn,
  { endpoint }: PlainServer,
  megabytes: number,
): Promise<number> {
  const rows = megabytes * rowsPerMegabyte;
  const sql = `INSERT INTO ${database}.filler (text) SELECT RPAD('', 1000, a.c)
    FROM ${database}.sbtest1 a, ${database}.sbtest2 b LIMIT ${rows}`;
  await withSql(endpoint, turn.clock, (query) => query(sql, fillTimeoutMs));
  return rows;
}
