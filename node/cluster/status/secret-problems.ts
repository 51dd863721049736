import { commandContextOf } from './command-context.ts';
import type { NodeStatus, UnreachableMember } from './node-status.ts';
import { outliers } from './outliers.ts';
import { type Problem, problemOf } from './problems.ts';

/** Reports nodes whose cluster secrets differ, or are in the middle of a change. Pure. */
export function secretProblems(
  statuses: readonly NodeStatus[],
  unreachable: readonly UnreachableMember[],
): readonly Problem[] {
  const known = statuses.filter(({ secretCheck }) => secretCheck !== undefined);
  const holder = known.find(({ oldSecretCheck }) => oldSecretCheck !== undefined);
  const inChange = [holder?.secretCheck, holder?.oldSecretCheck];
  const others = known.filter(({ secretCheck }) => !inChange.includes(secretCheck));
  return [
    ...(holder === undefined ? [] : [changeProblem(known, holder, unreachable)]),
    ...(holder === undefined ? outliers(known, ({ secretCheck }) => secretCheck) : others)
      .filter(({ problems = [] }) => problems.every(({ code }) => code !== 'wrong-secret'))
      .map((status) => {
        const file = status.files?.clusterSecret ?? 'its cluster secret';
        const text = `it has another cluster secret than the other nodes: ${file}`;
        return problemOf(
          { code: 'other-secret', nodes: [status.node], text },
          commandContextOf(status),
        );
      }),
  ];
}

/**
 * The next step in changing the secret, and its node. `holder` is a node that accepts both secrets.
 */
function changeProblem(
  known: readonly NodeStatus[],
  holder: NodeStatus,
  unreachable: readonly UnreachableMember[],
): Problem {
  const lacking = known.filter(({ secretCheck }) => secretCheck === holder.oldSecretCheck);
  const holders = known.filter(({ oldSecretCheck }) => oldSecretCheck !== undefined);
  const silent = unreachable.map(({ id }) => id).join(', ');
  const [nodes, text] =
    lacking.length > 0
      ? [lacking, 'the cluster secret is being changed, and it has only the old one']
      : silent === ''
        ? [holders, 'all nodes have the new cluster secret: the old one can be removed']
        : [
            holders,
            `the cluster secret is being changed: keep the old one until ${silent} answers`,
          ];
  const found = { code: 'secret-change', nodes: nodes.map(({ node }) => node), text } as const;
  return problemOf(found, commandContextOf(nodes[0] ?? holder));
}
