import type { ClusterView } from './cluster-view.ts';
import { commandContextOf } from './command-context.ts';
import { hasOldAddress } from './link-problems.ts';
import type { NodeStatus, UnreachableMember } from './node-status.ts';
import { prevailingSide } from './other-history.ts';
import { outliers } from './outliers.ts';
import { type Problem, problemOf } from './problems.ts';

/**
 * OpenSSL's errors for the certificate of a node with another cluster secret, sent with or without
 * the certificate of its authority.
 */
const otherAuthority = /unable to verify the first certificate|self-signed certificate/;

/** The members that cannot be asked, because they have another cluster secret. */
export function withOtherSecret({ reached, unreachable }: ClusterView): UnreachableMember[] {
  // An address that a member has left may belong to a node of another cluster by now.
  const mayHaveMoved = (id: string): boolean =>
    reached.some(
      (status) => hasOldAddress(status, id) || status.dnsFaults?.some(({ peer }) => peer === id),
    );
  return unreachable.filter(({ id, reason }) => otherAuthority.test(reason) && !mayHaveMoved(id));
}

/** Reports nodes whose cluster secrets differ, or are in the middle of a change. Pure. */
export function secretProblems(view: ClusterView): readonly Problem[] {
  return [...reachedProblems(view.reached, view.unreachable), ...minorityProblems(view)];
}

/** Nodes with different secrets refuse each other. The minority has missed the change. */
function minorityProblems(view: ClusterView): readonly Problem[] {
  const apart = withOtherSecret(view);
  const others = apart.map(({ id }) => id).join(' and ');
  const side = prevailingSide(view, apart);
  if (side === 'others') return otherSecretProblems(view.reached, others);
  if (side === 'reached')
    return apart.map(({ id, address, lastSeen }) => {
      const text = 'it has another cluster secret than the other nodes';
      const context = { pid: null, admin: address, files: lastSeen?.files ?? null };
      return problemOf({ code: 'other-secret', nodes: [id], text }, context);
    });
  const nodes = view.reached.map(({ node }) => node);
  const text = `it has another cluster secret than ${others}. Neither side has a majority of the nodes`;
  const advice =
    'Change no secret yet. Start the missing nodes, to see which side has the majority:';
  return [
    { ...problemOf({ code: 'other-secret', nodes, text }), advice, command: 'binraft status' },
  ];
}

function otherSecretProblems(statuses: readonly NodeStatus[], others: string): readonly Problem[] {
  return statuses
    .filter(({ problems }) => problems.every(({ code }) => code !== 'wrong-secret'))
    .map((status) => {
      const file = status.files?.clusterSecret ?? 'its cluster secret';
      const text = `it has another cluster secret than ${others}: ${file}`;
      const found = { code: 'other-secret', nodes: [status.node], text } as const;
      return problemOf(found, commandContextOf(status));
    });
}

function reachedProblems(
  statuses: readonly NodeStatus[],
  unreachable: readonly UnreachableMember[],
): readonly Problem[] {
  const known = statuses.filter(({ secretCheck }) => secretCheck !== undefined);
  const holder = known.find(({ oldSecretCheck }) => oldSecretCheck !== undefined);
  const inChange = [holder?.secretCheck, holder?.oldSecretCheck];
  const others = known.filter(({ secretCheck }) => !inChange.includes(secretCheck));
  return [
    ...(holder === undefined ? [] : [changeProblem(known, holder, unreachable)]),
    ...otherSecretProblems(
      holder === undefined ? outliers(known, ({ secretCheck }) => secretCheck) : others,
      'the other nodes',
    ),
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
