import type { NodeStatus } from './node-status.ts';
import type { Place } from './problems.ts';

/** What commands about a node need to know of it. */
export function placeOf({ pid, admin, files }: NodeStatus): Place {
  return { pid, admin: admin ?? null, files: files ?? null };
}
