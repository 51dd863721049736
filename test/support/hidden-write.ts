import type { NodeStatus } from '../../cluster/status/node-status.ts';
import type { TestNode } from './binraft-cluster.ts';
import { whilePaused } from './processes.ts';
import { connectRoot } from './root-connection.ts';

/** What a server remembers of statements; see `StatementTraces`. */
const memories = ['events_statements_summary_by_digest', 'events_statements_history_long'];

/**
 * Changes data on one server so that nobody notices: its node stands still meanwhile, the binlog is
 * off, and the server is made to forget. Only a comparison of rows can find that.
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
    for (const name of memories) await root.query(`TRUNCATE TABLE performance_schema.${name}`);
  });
}
