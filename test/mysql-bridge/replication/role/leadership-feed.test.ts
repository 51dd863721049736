import { expect, test } from 'vitest';
import { LeadershipFeed } from '../../../../mysql-bridge/replication/role/leadership-feed.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';

function open({ isPrimary }: { readonly isPrimary: boolean }) {
  const raft = new ArrayRaft([], { role: 'leader' });
  const views: string[] = [];
  const feed = new LeadershipFeed({
    raft,
    isPrimary: () => isPrimary,
    feed: (input) => {
      if (input.kind !== 'leadership') return;
      const { isLeader, isTailDecided } = input.view;
      views.push(`${isLeader ? 'leader' : 'follower'}, ${isTailDecided ? 'decided' : 'open'}`);
    },
  });
  feed.open();
  views.length = 0;
  return { raft, feed, views };
}

test('a leader that is not the primary learns at once that its tail is decided', () => {
  const { raft, views } = open({ isPrimary: false });

  raft.commit(raft.append(1, null));

  expect(views).toEqual(['leader, open', 'leader, decided']);
});

test('a primary learns of its tail only before another input, and of its end at once', () => {
  const { raft, feed, views } = open({ isPrimary: true });

  raft.commit(raft.append(1, null));
  raft.append(1, null);
  expect(views).toEqual([]);
  feed.renew();
  feed.renew();
  raft.change({ role: 'follower' });

  expect(views).toEqual(['leader, open', 'follower, decided']);
});
