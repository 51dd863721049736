import type { NodeStatus } from './node-status.ts';

/**
 * Nodes that differ from most. Of two that differ, nobody can tell which is right: then it is both.
 */
export function oddOnes(
  statuses: readonly NodeStatus[],
  settingOf: (status: NodeStatus) => string | undefined,
): readonly NodeStatus[] {
  if (statuses.length < 2) return [];
  const countOf = (setting: string | undefined): number =>
    statuses.filter((status) => settingOf(status) === setting).length;
  const most = Math.max(...statuses.map((status) => countOf(settingOf(status))));
  return statuses.filter((status) => countOf(settingOf(status)) < Math.max(most, 2));
}
