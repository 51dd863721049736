import type { NodeStatus } from './node-status.ts';

/**
 * The name of the binraft release that a node runs. Two releases report "0.1.0"; only the later one
 * has `problems` in its status. docs/operating/upgrade.md defines their names.
 */
export function releaseOf({ version, problems }: NodeStatus): string {
  if (version !== '0.1.0') return version;
  return problems === undefined ? '0.1.0a' : '0.1.0b';
}
