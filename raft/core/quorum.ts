import type { NodeId } from './types.ts';

/**
 * The voters. `outgoing` is empty except in a joint configuration, where a quorum needs a majority
 * of each set (Raft thesis §4.3).
 */
export interface VoterSets {
  readonly incoming: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
}

/** The union of both sets. */
export function allVoters({ incoming, outgoing }: VoterSets): readonly NodeId[] {
  return [...incoming, ...outgoing.filter((id) => !incoming.includes(id))];
}

export type VoteOutcome = 'won' | 'lost' | 'pending';

/** The highest number that a majority of each set has reached; 0 is reached by all. */
export function quorumReached(sets: VoterSets, reachedBy: (voter: NodeId) => number): number {
  const incoming = majorityReached(sets.incoming, reachedBy);
  if (sets.outgoing.length === 0) return incoming;
  return Math.min(incoming, majorityReached(sets.outgoing, reachedBy));
}

/** Whether the predicate holds for a majority of each set. */
export function hasQuorum(sets: VoterSets, holdsFor: (voter: NodeId) => boolean): boolean {
  return quorumReached(sets, (voter) => (holdsFor(voter) ? 1 : 0)) === 1;
}

/** An election is won with a majority in each set, and lost once denials make that impossible. */
export function voteOutcome(sets: VoterSets, votes: ReadonlyMap<NodeId, boolean>): VoteOutcome {
  if (hasQuorum(sets, (voter) => votes.get(voter) === true)) return 'won';
  return hasQuorum(sets, (voter) => votes.get(voter) !== false) ? 'pending' : 'lost';
}

function majorityReached(voters: readonly NodeId[], reachedBy: (voter: NodeId) => number): number {
  // Optimised code and other code make two kinds of arrays in `map`, which slows the loops down.
  const values: number[] = [];
  for (const voter of voters) values.push(reachedBy(voter));
  let highest = 0;
  // For a few voters, counting costs less than sorting.
  for (const value of values) {
    let count = 0;
    for (const other of values) if (other >= value) count += 1;
    if (2 * count > values.length && value > highest) highest = value;
  }
  return highest;
}
