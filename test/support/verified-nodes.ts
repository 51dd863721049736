import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import type { BinraftCluster } from './binraft-cluster.ts';
import { eventually } from './eventually.ts';
import { connectRoot } from './root-connection.ts';

/** Waits until every node has applied and verified everything, and no repair is pending. */
export async function untilVerified(cluster: BinraftCluster): Promise<readonly NodeStatus[]> {
  return await eventually(async () => {
    const statuses = await cluster.settled();
    const open = statuses.find((status) => !isVerified(status));
    if (open === undefined) return statuses;
    throw new Error(`${open.node}: ${JSON.stringify([open.verification, open.mysql.repair])}`);
  }, 'all statements are verified');
}

export function isVerified({ mysql, raft, verification }: NodeStatus): boolean {
  if (verification === undefined || mysql.repair?.state !== 'idle') return false;
  const { disputes = [], doubt, retried, unverifiedStatements, verifiedIndex } = verification;
  return (
    verifiedIndex >= raft.commitIndex &&
    unverifiedStatements + disputes.length === 0 &&
    !verification.differsIn?.length &&
    !retried &&
    !verification.guessed?.length &&
    !doubt
  );
}

/** The rows that each node's own server returns, in the order of the nodes. */
export async function queryEach(cluster: BinraftCluster, sql: string): Promise<readonly unknown[]> {
  const answers = cluster.nodes.map(async (node) => {
    await using root = await connectRoot(node);
    return (await root.query(sql))[0];
  });
  return await Promise.all(answers);
}
