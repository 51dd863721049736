import type { ClusterView } from './cluster-view.ts';
import type { UnreachableMember } from './node-status.ts';
import { type Problem, problemOf } from './problems.ts';

// Members whose data directories hold different clusters under one cluster id. Pure.

/** The `reason` of a member that was not asked for its status. */
export const otherHistoryReason = 'it holds another cluster with the same cluster id';

export function hasOtherHistory({ reason }: UnreachableMember): boolean {
  return reason === otherHistoryReason;
}

/** Which side is the cluster: that of the nodes that were reached, or that of those `apart`. */
export function prevailingSide(
  { leader, reached, unreachable }: ClusterView,
  apart: readonly UnreachableMember[] = unreachable.filter(hasOtherHistory),
): 'reached' | 'others' | 'undecided' {
  const half = (reached.length + unreachable.length) / 2;
  if (apart.length === 0 || leader !== null || reached.length > half) return 'reached';
  return apart.length > half ? 'others' : 'undecided';
}

export function otherHistoryProblem(view: ClusterView): Problem[] {
  const others = view.unreachable.filter(hasOtherHistory).map(({ id }) => id);
  if (others.length === 0) return [];
  const reached = view.reached.map(({ node }) => node);
  const side = prevailingSide(view);
  const [nodes, rest] = side === 'others' ? [reached, others] : [others, reached];
  const finding = `its data directory holds another cluster than that of ${rest.join(' and ')}, which was created with the same cluster id`;
  if (side !== 'undecided') {
    const text = `it does not belong to this cluster, and counts for nothing: ${finding}`;
    return [problemOf({ code: 'other-history', nodes, text })];
  }
  const text = `${finding}. Neither side has a majority of the nodes`;
  const advice =
    'Change no data directory yet. Start the missing nodes, to see which side has the majority:';
  return [{ ...problemOf({ code: 'other-history', nodes, text }), advice }];
}
