import type { NodeStatus } from './node-status.ts';

/**
 * The nodes whose value differs from the majority's. If there is no majority, all of them are
 * returned.
 */
export function outliers(
  statuses: readonly NodeStatus[],
  settingOf: (status: NodeStatus) => string | undefined,
): readonly NodeStatus[] {
  if (statuses.length < 2) return [];
  const countOf = (setting: string | undefined): number =>
    statuses.filter((status) => settingOf(status) === setting).length;
  const most = Math.max(...statuses.map((status) => countOf(settingOf(status))));
  return statuses.filter((status) => countOf(settingOf(status)) < Math.max(most, 2));
}
