import type { NodeStatus } from './node-status.ts';
import type { NodeNotice } from './notices.ts';

/** Says that a primary slows its commits, and for which replica. Pure. */
export function flowNotice({ node, flowControl }: NodeStatus): NodeNotice[] {
  const replica = flowControl?.slowedFor ?? null;
  if (replica === null) return [];
  const text = `flow control slows its commits, because even the best replica, ${replica}, cannot keep up`;
  return [{ node, text }];
}
