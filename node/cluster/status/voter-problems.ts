import type { ClusterView } from './cluster-view.ts';
import { commandContextOf } from './command-context.ts';
import { type Problem, problemOf } from './problems.ts';

// What the number and the placement of the voters mean for the cluster. Pure.

/** Reports an even number of voters, unless a membership change is still in progress. */
export function evenVotersProblem({ leader, membership }: ClusterView): Problem[] {
  const { incoming, outgoing } = membership;
  const isChanging = outgoing.length > 0 || incoming.some(({ promotion }) => promotion !== null);
  const voters = incoming.filter(({ kind }) => kind !== 'learner').length;
  if (leader === null || isChanging || voters % 2 === 1) return [];
  const text = `it leads ${voters} voting nodes, of which ${voters / 2 + 1} must be up. An even number of voters survives no more failures than ${voters - 1} would`;
  return [problemOf({ code: 'even-voters', nodes: [leader.node], text }, commandContextOf(leader))];
}

/**
 * Reports that too few voters with data answer to elect a leader. The problem names the survivors,
 * because disaster recovery starts from their data.
 */
export function majorityProblem(view: ClusterView): Problem[] {
  const survivors = view.reached
    .filter(({ raft }) => (raft.waitsFor ?? null) === null && !raft.isRemoved)
    .filter(({ problems }) => problems.every(({ code }) => code !== 'log-damaged'))
    .toSorted((left, right) => right.raft.lastIndex - left.raft.lastIndex);
  const [newest] = survivors;
  const ids = survivors.map(({ node }) => node);
  const { there, voters, spare } = view.quorum((id) => ids.includes(id));
  // A leader has a majority, even if that majority does not answer queries.
  const isLed = view.leader !== null || view.followerOfSilentLeader !== null;
  if (newest === undefined || isLed || spare >= 0) return [];
  const text = `no leader can be elected here, because only ${there} of ${voters} voting nodes ${there === 1 ? 'answers and has its' : 'answer and have their'} data`;
  return [problemOf({ code: 'no-majority', nodes: ids, text }, commandContextOf(newest))];
}

/** The zones whose loss would stop writes; null if nodes lack the zones to decide that. */
export function criticalZones(view: ClusterView): readonly string[] | null {
  const voters = view.reached.filter(({ raft }) =>
    ['voter', 'witness'].includes(raft.memberKind ?? ''),
  );
  const zones = new Set(voters.flatMap(({ zone }) => zone ?? []));
  const nodesIn = (name: string): readonly string[] =>
    voters.filter(({ zone }) => zone === name).map(({ node }) => node);
  const critical = [...zones].filter((zone) => !view.survivesLossOf(nodesIn(zone))).sort();
  const isComplete = zones.size > 0 && voters.every(({ zone }) => typeof zone === 'string');
  return critical.length > 0 || isComplete ? critical : null;
}
