import { ClusterView } from './cluster-view.ts';
import type { ClusterStatus, NodeStatus } from './node-status.ts';

// What `/ready` and a service manager ask of a node. Pure.

export function isServing({ raft, mysql }: NodeStatus): boolean {
  return raft.leaderId !== null && (mysql.canServe ?? mysql.health === 'ok');
}

/** A witness has no MySQL that would have to catch up. */
export function hasCaughtUp({ raft, mysql }: NodeStatus): boolean {
  return raft.memberKind === 'witness' || mysql.hasCaughtUp === true;
}

/** A voter with a new data directory does not vote until the leader has admitted it again. */
export function isVoting({ raft }: NodeStatus): boolean {
  return (raft.memberKind === 'voter' || raft.memberKind === 'witness') && raft.waitsFor === null;
}

export interface StartObstacle {
  readonly text: string;
  /** The operator must first start other nodes, or add this one, so the wait must end. */
  readonly needsOthers: boolean;
}

/** Why a rolling restart should not go on to the next node yet; null if it may. */
export function startObstacle(own: NodeStatus, cluster: ClusterStatus): StartObstacle | null {
  const { leader, membership } = new ClusterView(cluster);
  const { mysql, raft, problems } = own;
  const member = membership.incoming.find(({ id }) => id === own.node);
  if (leader === null && raft.leaderId === null)
    return { text: 'no leader is elected', needsOthers: true };
  if (member === undefined) return { text: 'it is not a member', needsOthers: true };
  const waiting = (text: string): StartObstacle => ({
    text: problems[0]?.text ?? text,
    needsOthers: false,
  });
  if (raft.leaderId === null) return waiting('it does not hear from the leader');
  if (!isServing(own)) return waiting(`its MySQL is ${mysql.role}, ${mysql.reason}`);
  if (!hasCaughtUp(own)) return waiting(`its MySQL is ${mysql.entriesBehind} log entries behind`);
  const isReadReplica =
    member.kind === 'learner' && member.promotion === null && own.declared === undefined;
  return isVoting(own) || isReadReplica ? null : waiting('it does not vote yet');
}
