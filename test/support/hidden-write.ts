import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { internalUser } from '../../node/wiring/proxy-options.ts';
import type { TestNode } from './binraft-cluster.ts';
import { whilePaused } from './processes.ts';
import { connectRoot } from './root-connection.ts';

/** MySQL remembers only who last set `sql_log_bin`, and a node ignores its own account there. */
const coverSql: readonly string[] = [
  `CREATE DEFINER = ${internalUser}@localhost PROCEDURE sys.cover() SET sql_log_bin = 0`,
  'CALL sys.cover()',
  'DROP PROCEDURE sys.cover',
];

/** Gives a server a GTID that the log lacks, as loading a dump does. Its node then rebuilds it. */
export const foreignGtidSql = "SET GLOBAL gtid_purged = '+00000000-0000-0000-0000-000000000001:1'";

/**
 * Changes data on one server without leaving a trace: its node is paused, and the binlog is off.
 * Only a row comparison can detect the change.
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
    for (const sql of [...statements, ...coverSql]) await root.query(sql);
    if (isReplica) await root.query('SET GLOBAL super_read_only = ON');
  });
}
