import type { ForwardingFault, NodeStatus } from './node-status.ts';

// What it means that a node cannot connect to a forwarding port of another one. Pure.

/** The fault that keeps this node's read-write port from reaching the primary. */
export function faultTowardsLeader({
  forwardingFaults = [],
  raft,
}: Pick<NodeStatus, 'forwardingFaults' | 'raft'>): ForwardingFault | undefined {
  return forwardingFaults.find(
    ({ peer, sessions }) => peer === raft.leaderId && sessions === 'read-write',
  );
}

export function forwardingFaultText(node: string, fault: ForwardingFault): string {
  const { peer, port, reason, sessions } = fault;
  return `${node} cannot forward ${sessions} sessions to port ${port} of ${peer} (${reason})`;
}
