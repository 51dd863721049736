import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { eventually } from './eventually.ts';

export interface PolledCluster {
  readonly nodes: readonly { readonly id: string }[];
  /** Null if the node does not answer in time. */
  status(id: string): Promise<NodeStatus | null>;
}

/** The node that reports that it accepts writes, while no node reports a higher term. */
export interface ServingLeader {
  readonly id: string;
  readonly term: number;
  readonly mysqldPid: number;
}

/** A fault may come while the cluster recovers from another, on a busy machine. */
const leaderWaitMs = 180_000;

/** Waits for a leader, and rejects after `leaderWaitMs` without one. */
export async function servingLeader(cluster: PolledCluster): Promise<ServingLeader> {
  return await eventually(
    async () => leaderAmong(await statuses(cluster)),
    'a node leads',
    leaderWaitMs,
  );
}

/** The statuses of all nodes that answer. */
export async function statuses(cluster: PolledCluster): Promise<readonly NodeStatus[]> {
  const answers = await Promise.all(cluster.nodes.map(({ id }) => cluster.status(id)));
  return answers.filter((status) => status !== null);
}

export function hasRole({ mysql }: NodeStatus): boolean {
  return mysql.role === 'primary' || mysql.role === 'replica';
}

export function leaderAmong(answers: readonly NodeStatus[]): ServingLeader | null {
  const term = Math.max(...answers.map(({ raft }) => raft.term));
  const leader = answers.find(({ raft, proxy }) => raft.term === term && proxy.isGateOpen);
  if (leader === undefined || leader.mysql.pid === null) return null;
  return { id: leader.node, term, mysqldPid: leader.mysql.pid };
}
