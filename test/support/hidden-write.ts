import type { NodeStatus } from '../../cluster/status/node-status.ts';
import type { TestNode } from './binraft-cluster.ts';
import { whilePaused } from './processes.ts';
import { connectRoot } from './root-connection.ts';

/** The Performance Schema tables that record statements; see `StatementTraces`. */
const historyTables = ['events_statements_summary_by_digest', 'events_statements_history_long'];

/**
 * Changes data on one server without leaving a trace: its node is paused, the binlog is off, and
 * the statement history is cleared afterwards. Only a row comparison can detect the change.
 */
export async function writeHidden(
  node: Pick<TestNode, 'directory'>,
  status: Pick<NodeStatus, 'pid' | 'mysql'>,
  statements: readonly string[],
): Promise<void> {
  await using root = await connectRoot(node);
  const isReplica = status.mysql.role === 'replica';
  await whilePaused(status.pid, async () => {
    if (isReplica) await root.query('SET GLOBAL read_only = OFF');
    await root.query('SET SESSION sql_log_bin = 0');
    for (const sql of statements) await root.query(sql);
    await root.query('SET SESSION sql_log_bin = 1');
    if (isReplica) await root.query('SET GLOBAL super_read_only = ON');
    for (const name of historyTables) await root.query(`TRUNCATE TABLE performance_schema.${name}`);
  });
}
