import type { CheckDifference } from '../../../mysql-bridge/consistency/compare/check-report.ts';
import type { NodeStatus } from './node-status.ts';
import { type Problem, problemOf } from './problems.ts';

/**
 * The findings of the latest consistency check that need an operator. A follower that is
 * repaired, or being rebuilt, needs none.
 */
export function checkProblems(statuses: readonly NodeStatus[]): Problem[] {
  const reports = statuses.flatMap(({ check }) =>
    check === undefined || check.last === null ? [] : [check.last],
  );
  const newest = reports.toSorted((left, right) => right.endedAt.localeCompare(left.endedAt))[0];
  if (newest === undefined) return [];
  const { differences, notCompared, rebuilds, repairs = [], nodes } = newest;
  const handled = [...repairs, ...rebuilds.filter(({ refusal }) => refusal === null)];
  const isHandled = ({ odd, verdict }: CheckDifference): boolean =>
    verdict === 'followers-odd' && odd.every((id) => handled.some(({ node }) => node === id));
  const open = differences.filter((difference) => !isHandled(difference));
  return [
    ...open.map(({ odd, what, name, verdict }) => {
      const whom =
        verdict === 'undecided' ? 'no majority of nodes agrees' : 'most nodes differ from it';
      const text = `${whom} in the ${what} of ${name}`;
      return problemOf({ code: 'nodes-differ', nodes: odd, text });
    }),
    ...notCompared.flatMap(({ name, reason }) => {
      const text = `${name} could not be compared: ${reason}`;
      return name === null ? [] : [problemOf({ code: 'not-compared', nodes, text })];
    }),
  ];
}
