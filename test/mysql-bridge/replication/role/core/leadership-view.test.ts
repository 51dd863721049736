import { expect, test } from 'vitest';
import { leadershipView } from '../../../../../mysql-bridge/replication/role/core/leadership-view.ts';
import { logIndex, term } from '../../../../../raft/core/types.ts';

const follower = {
  role: 'follower',
  term: term(3),
  leaderReadyIndex: null,
  isTailDecided: true,
  commitIndex: logIndex(7),
  lastIndex: logIndex(9),
} as const;
const leader = { ...follower, role: 'leader', leaderReadyIndex: logIndex(7) } as const;

test.each([
  ['a follower, once Raft says so', follower, true],
  ['a follower, not before', { ...follower, isTailDecided: false }, false],
  ['a leader, not while entries of its own term may still commit', leader, false],
  ['a leader whose whole log is committed', { ...leader, commitIndex: logIndex(9) }, true],
])('the binlog of a server may be cut: %s (H4, H26, G5)', (_, status, isTailDecided) => {
  expect(leadershipView(status).isTailDecided).toBe(isTailDecided);
});

test('a promotion may begin once the no-op of the leader is committed', () => {
  expect(leadershipView(leader)).toMatchObject({ isLeader: true, term: 3, isLeaderReady: true });
  expect(leadershipView({ ...leader, leaderReadyIndex: null }).isLeaderReady).toBe(false);
  expect(leadershipView(follower)).toMatchObject({ isLeader: false, isLeaderReady: false });
});
