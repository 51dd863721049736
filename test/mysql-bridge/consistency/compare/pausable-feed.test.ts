import { expect, test } from 'vitest';
import { PausableFeed } from '../../../../mysql-bridge/consistency/compare/pausable-feed.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { type LogIndex, logIndex } from '../../../../raft/core/types.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

interface Site {
  readonly feed: PausableFeed;
  readonly clock: FakeClock;
  readonly status: { role: 'follower' | 'leader'; term: number };
  /** The indexes that the feed has reported to its listener. */
  readonly received: number[];
  commitUpTo(index: number): void;
}

function site(): Site {
  const clock = new FakeClock();
  const status: Site['status'] = { role: 'follower', term: 1 };
  const listeners = new Set<(index: LogIndex) => void>();
  const ledger = {
    ledgerIndex: logIndex(10),
    committed: new GtidSet(),
    errantOf: () => new GtidSet(),
    firstIndexToSend: () => Promise.resolve(logIndex(1)),
    hasGap: () => Promise.resolve(false),
    caughtUpTo: () => Promise.resolve(),
    onAdvance: (listener: (index: LogIndex) => void) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  const feed = new PausableFeed({ ledger, raft: { status }, clock });
  const received: number[] = [];
  feed.onAdvance(() => received.push(feed.ledgerIndex));
  const commitUpTo = (index: number): void => {
    ledger.ledgerIndex = logIndex(index);
    for (const listener of listeners) listener(ledger.ledgerIndex);
  };
  return { feed, clock, status, received, commitUpTo };
}

test('a paused feed stops at its log index, and resumes from there', () => {
  const { feed, received, commitUpTo } = site();
  feed.hold();
  commitUpTo(20);
  feed.advanceTo(15);
  feed.advanceTo(12);
  feed.release();
  expect(received).toEqual([10, 15, 15, 20]);
});

test('a pause that nobody ends times out', () => {
  const { feed, clock, commitUpTo } = site();
  feed.hold();
  commitUpTo(20);
  clock.advance(5000);
  expect(feed.ledgerIndex).toBe(20);
});

test('a leader ignores the pause, because its server must become the primary', () => {
  const { feed, status, received, commitUpTo } = site();
  feed.hold();
  status.role = 'leader';
  commitUpTo(20);
  expect(received).toEqual([20]);
});

test('a pinned pause has no timeout, and counts as broken once the node may have led', () => {
  const { feed, clock, status, commitUpTo } = site();
  feed.pin();
  expect(feed.isPinned).toBe(false);
  feed.hold();
  feed.pin();
  commitUpTo(20);

  clock.advance(3_600_000);

  expect([feed.isPinned, feed.ledgerIndex]).toEqual([true, 10]);
  status.term += 1;
  expect(feed.isPinned).toBe(false);
});
