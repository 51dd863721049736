import { type Membership, voterSetsOf } from '../../raft/core/membership.ts';
import type { NodeId } from '../../raft/core/types.ts';

/** Counted one by one, as the words of the thesis say (§4.3), and not as the machine does it. */
export function isQuorumOf(membership: Membership, ids: readonly NodeId[]): boolean {
  const { incoming, outgoing } = voterSetsOf(membership);
  return [incoming, outgoing].every((voters) => {
    const agreeing = voters.filter((voter) => ids.includes(voter));
    return voters.length === 0 || agreeing.length * 2 > voters.length;
  });
}

/** By brute force: the complement of each quorum of one must not be a quorum of the other. */
export function doQuorumsMeet(left: Membership, right: Membership): boolean {
  const all = [left, right].flatMap((membership) => Object.values(voterSetsOf(membership)).flat());
  const ids = [...new Set<NodeId>(all)];
  for (let chosen = 0; chosen < 2 ** ids.length; chosen += 1) {
    const some = ids.filter((_, position) => (chosen & (1 << position)) !== 0);
    const rest = ids.filter((id) => !some.includes(id));
    if (isQuorumOf(left, some) && isQuorumOf(right, rest)) return false;
  }
  return true;
}
