import type { MemberView } from '../../../../raft/core/status.ts';
import type { LeadershipView } from './role-types.ts';

/** What the role of a server depends on, of all that Raft says. */
export function leadershipView({
  role,
  term,
  leaderReadyIndex,
  isTailDecided,
  commitIndex,
  lastIndex,
}: Pick<
  MemberView,
  'role' | 'term' | 'leaderReadyIndex' | 'isTailDecided' | 'commitIndex' | 'lastIndex'
>): LeadershipView {
  const isLeader = role === 'leader';
  return {
    isLeader,
    term,
    isLeaderReady: leaderReadyIndex !== null,
    // A leader's own log may still hold, uncommitted, what an earlier life of its server proposed
    // in the same term. Cutting that from the binlog lets the server give its GTID to another
    // transaction, which the commit of the first would then vouch for.
    isTailDecided: isTailDecided && (!isLeader || commitIndex === lastIndex),
  };
}
