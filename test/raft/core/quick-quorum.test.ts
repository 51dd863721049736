import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { QuickQuorum } from '../../../raft/core/quick-quorum.ts';
import { hasQuorum, type VoterSets } from '../../../raft/core/quorum.ts';
import { type NodeId, nodeId } from '../../../raft/core/types.ts';
import { mustReach } from '../../support/must-reach.ts';
import { voterIds, voterSets } from './membership-arbitraries.ts';

const [n1, n2, n3] = ['n1', 'n2', 'n3'].map(nodeId) as [NodeId, NodeId, NodeId];
const three: VoterSets = { incoming: [n1, n2, n3], outgoing: [] };

/** n1 leads, and `followers` were the first to answer it. */
function learned(followers: readonly NodeId[]): QuickQuorum {
  const quick = new QuickQuorum();
  quick.askedAll(1);
  quick.confirmed(1, () => followers);
  return quick;
}

test('a round goes to all followers until some have responded', () => {
  expect(new QuickQuorum().followersOf(three, n1)).toBeNull();
});

test('the chosen followers are voters and form a quorum with the leader, in any configuration', async () => {
  const reach = mustReach({ named: 15 });
  await fc.assert(
    fc.property(voterSets, fc.subarray(voterIds), (sets, answered) => {
      const named = learned(answered.filter((id) => id !== n1)).followersOf(sets, n1);

      const isQuorum = (who: readonly NodeId[]) =>
        hasQuorum(sets, (voter) => voter === n1 || who.includes(voter));
      expect(named !== null).toBe(isQuorum(answered));
      if (named === null) return;
      reach('named');
      expect(isQuorum(named)).toBe(true);
      expect([...sets.incoming, ...sets.outgoing]).toEqual(expect.arrayContaining([...named]));
    }),
  );
});

test('only a round that went to all followers changes the choice', () => {
  const quick = learned([n3]);

  quick.askedAlone(7);
  quick.confirmed(2, () => [n2]);

  expect(quick.followersOf(three, n1)).toEqual([n3]);
});

test('the first follower to answer a later round replaces the chosen one', () => {
  const quick = learned([n3]);

  quick.askedAll(5);
  quick.confirmed(4, () => [n3]);
  expect(quick.followersOf(three, n1)).toEqual([n3]);
  quick.confirmed(6, (asked) => (asked === 5 ? [n2] : []));

  expect(quick.followersOf(three, n1)).toEqual([n2]);
});

test('a round to the chosen followers is late after two ticks, and a round to all never is', () => {
  const quick = learned([n3]);

  quick.askedAlone(7);
  expect([7, 8, 9].map((tick) => quick.isLate(tick))).toEqual([false, false, true]);

  quick.askedAll(3);
  expect(quick.isLate(100)).toBe(false);
});

test('only the loss of a chosen follower resets the choice', () => {
  const quick = learned([n3]);

  expect(quick.lost(n2)).toBe(false);
  expect(quick.followersOf(three, n1)).toEqual([n3]);
  expect(quick.lost(n3)).toBe(true);
  expect(quick.followersOf(three, n1)).toBeNull();
});
