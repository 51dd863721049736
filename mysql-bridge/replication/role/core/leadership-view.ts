import type { MemberView } from '../../../../raft/core/status.ts';
import type { LeadershipView } from './role-types.ts';

/** Extracts the part of Raft's status on which the server's role depends. */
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
    // A leader's log may hold an uncommitted transaction that its previous mysqld process proposed
    // in this term. If that were cut from the binlog, the server could reuse its GTID. The commit
    // of the first transaction would then make the second look committed.
    isTailDecided: isTailDecided && (!isLeader || commitIndex === lastIndex),
  };
}
