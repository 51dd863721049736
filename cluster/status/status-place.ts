import type { NodeStatus } from './node-status.ts';
import type { Place } from './problems.ts';

/** What a suggested command needs to know about this node. */
export function placeOf({ pid, admin, files }: NodeStatus): Place {
  return { pid, admin: admin ?? null, files: files ?? null };
}
