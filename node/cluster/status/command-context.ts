import type { NodeStatus } from './node-status.ts';
import type { CommandContext } from './problems.ts';

/** What a suggested command needs to know about this node. */
export function commandContextOf({ pid, admin, files }: NodeStatus): CommandContext {
  return { pid, admin: admin ?? null, files: files ?? null };
}
