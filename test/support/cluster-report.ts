import { messageOf } from '../../base/errors.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';

// What a failed test prints about its clusters: the status and the end of the log of each node.

export interface ReportedNode {
  readonly id: string;
  status(): Promise<NodeStatus | null>;
  log(): string;
}

type NodesOfCluster = () => readonly ReportedNode[];

const logLinesMax = 15;
const lineLengthMax = 300;
const running = new Set<NodesOfCluster>();
/** A test that owns its cluster has stopped it by the time its failure is known. */
let lastStopped = '';

/** Includes a cluster in reports. Call the returned function just before the cluster is stopped. */
export function reportOn(nodes: NodesOfCluster): () => Promise<void> {
  running.add(nodes);
  return async () => {
    if (running.delete(nodes)) lastStopped = await clusterText(nodes());
  };
}

/** Describes all running clusters, and the last one that was stopped. */
export async function clusterReport(): Promise<string> {
  const texts = await Promise.all([...running].map((nodes) => clusterText(nodes())));
  return [lastStopped, ...texts].join('');
}

export function forgetStoppedCluster(): void {
  lastStopped = '';
}

async function clusterText(nodes: readonly ReportedNode[]): Promise<string> {
  const statuses = await Promise.all(
    nodes.map(
      async (node) => `  ${node.id}  ${await node.status().then(statusText).catch(noAnswer)}\n`,
    ),
  );
  const logs = nodes.map((node) => `End of the log of ${node.id}\n${logTail(node)}`);
  return ['Status\n', ...statuses, ...logs].join('');
}

function noAnswer(thrown: unknown): string {
  return `no answer (${messageOf(thrown)})`;
}

function statusText(status: NodeStatus | null): string {
  if (status === null) return 'no answer';
  const { raft, mysql, proxy, problems = [] } = status;
  return [
    `${raft.role} in term ${raft.term}`,
    `leader ${raft.leaderId ?? 'unknown'}`,
    `committed ${raft.commitIndex}`,
    `applied ${mysql.appliedIndex}`,
    `MySQL ${mysql.role} (${mysql.health})`,
    ...(proxy.isGateOpen ? ['accepts writes'] : []),
    ...problems.map((problem) => JSON.stringify(problem)),
  ].join(', ');
}

function logTail(node: ReportedNode): string {
  try {
    const lines = node.log().trimEnd().split('\n').slice(-logLinesMax);
    return lines.map((line) => `  ${line.slice(0, lineLengthMax)}\n`).join('');
  } catch (thrown) {
    return `  ${messageOf(thrown)}\n`;
  }
}
