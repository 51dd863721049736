import { expect, onTestFinished, test } from 'vitest';
import { StatementFeed } from '../../../../mysql-bridge/replication/ledger/statement-feed.ts';
import { logIndex } from '../../../../raft/core/types.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { eventPayload } from '../source/dump-fixtures.ts';
import { gtidOf } from './log-arbitrary.ts';

// `integration/statement-feed.test.ts` has the statements of a real server.

/** A feed that has begun after two entries. */
function setUp(options = {}) {
  const [raft, clock] = [new ArrayRaft([], { isTailDecided: false }), new FakeClock()];
  const ranges: string[] = [];
  const feed = new StatementFeed({
    raft,
    clock,
    ...options,
    onBatch: ({ after, upTo }) => ranges.push(`${after}-${upTo}`),
  });
  onTestFinished(() => feed.close());
  const append = (): void => void raft.append(1, eventPayload(gtidOf(raft.status.lastIndex + 1)));
  const read = async (): Promise<readonly string[]> => {
    clock.advance(50);
    await new Promise(setImmediate);
    return ranges.splice(0);
  };
  append();
  raft.commit();
  append();
  raft.commit();
  raft.change({ isTailDecided: true });
  return { raft, feed, append, read };
}

test('the old log is not read, and one batch has all that was committed since the last', async () => {
  const { raft, append, read } = setUp();
  append();
  expect(await read()).toEqual(['2-2']);
  raft.commit();
  append();
  raft.commit();
  append();
  expect(await read()).toEqual(['2-4']);
  expect(await read()).toEqual([]);
});

test('compacted entries leave a gap between two batches', async () => {
  const { raft, append, read } = setUp();
  append();
  append();
  raft.commit();
  raft.change({ appliedIndex: logIndex(3) });
  raft.compact(logIndex(3));
  expect([...(await read()), ...(await read())]).toEqual(['2-2', '3-4']);
});

test('a closed feed reports nothing', async () => {
  const { raft, feed, append, read } = setUp();
  await read();
  append();
  raft.commit();
  feed.close();
  expect(await read()).toEqual([]);
});

test('after a crash, the log is read again from the position that was left', async () => {
  const { promise: ready, resolve } = Promise.withResolvers();
  const { feed, read } = setUp({ resumeAfter: 1, ready });
  expect([...(await read()), ...(await read())]).toEqual([]);
  expect(feed.isRecovering).toBe(true);
  resolve(undefined);
  expect(await read()).toEqual(['1-2']);
  expect(feed.isRecovering).toBe(false);
});

test('a position from a longer, earlier log hides no new entry', async () => {
  const { raft, append, read } = setUp({ resumeAfter: 900 });
  await read();
  append();
  raft.commit();
  expect(await read()).toEqual(['2-3']);
});
