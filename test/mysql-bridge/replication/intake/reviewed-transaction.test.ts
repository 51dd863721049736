import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type {
  Rejection,
  ReviewVerdict,
} from '../../../../mysql-bridge/replication/intake/intake-review.ts';
import { leading } from './intake-node.ts';

const rejection = { connectionId: 5, reason: 'it differs', isCertain: true, event: null };

/** Three transactions arrive, and the second waits for its verdict. */
async function waitingForSecond() {
  const verdict = Promise.withResolvers<ReviewVerdict>();
  const announcement = Promise.withResolvers<void>();
  const announced: Rejection[] = [];
  const node = await leading(2, {
    review: {
      take: ({ gtid }) => (gtid.number === 2n ? verdict.promise : null),
      begin: () => undefined,
      close: () => undefined,
      isOrdered: () => false,
    },
    onRejected: (one) => {
      announced.push(one);
      return announcement.promise;
    },
  });
  const ends = [1n, 2n, 3n].map((number) => node.commitTransaction(number));
  node.raft.commit();
  const decide = async (decision: ReviewVerdict): Promise<void> => {
    verdict.resolve(decision);
    await setImmediate();
    node.raft.commit();
  };
  return { node, ends, decide, announced, announcement };
}

test('a transaction and all later ones wait for its verdict', async () => {
  const { node, ends, decide } = await waitingForSecond();
  expect([node.raft.status.lastIndex, node.acks]).toEqual([1, [ends[0]]]);

  await decide({ kind: 'pass' });

  expect([node.raft.status.lastIndex, node.acks.at(-1)]).toEqual([3, ends[2]]);
});

test('a rejection is announced before the server is given up, and nothing follows it', async () => {
  const { node, ends, decide, announced, announcement } = await waitingForSecond();

  await decide({ kind: 'reject', ...rejection });
  node.commitTransaction(4n);
  expect([announced, node.lost]).toMatchObject([[rejection], []]);
  announcement.resolve();
  await setImmediate();

  expect(node.lost).toEqual([expect.stringContaining('it differs')]);
  expect([node.raft.status.lastIndex, node.acks]).toEqual([1, [ends[0]]]);
});

test.for<ReviewVerdict>([{ kind: 'pass' }, { kind: 'reject', ...rejection }])(
  'the verdict $kind counts for nothing once acks have stopped',
  async (verdict) => {
    const { node, ends, decide, announced } = await waitingForSecond();

    node.intake.stopAcks();
    await decide(verdict);

    expect([node.raft.status.lastIndex, node.acks, announced]).toEqual([1, [ends[0]], []]);
  },
);
