import { expect, test } from 'vitest';
import { type Clock, SystemClock } from '../../../base/clock.ts';
import { heldBackByLag } from '../../../mysql-bridge/server-state/warming/core/warmth.ts';
import { warmUp } from '../../../node/cluster/warm-up.ts';
import { term } from '../../../raft/core/types.ts';
import { clusterWith, type NodeChange, syncing } from '../../support/cluster-status.ts';
import { withData } from '../../support/data-states.ts';

const cold = { percent: 10, measuredPercent: 100, isWarm: false, heldBackBy: null };

/** Returns after how many seconds the wait ends, if the target answers so at each time. */
async function secondsWaited(
  answerAt: (ms: number) => Awaited<ReturnType<typeof warmUp>>,
  primaryAt: (ms: number) => NodeChange | string = () => ({}),
): Promise<number> {
  let nowMs = 0;
  const clock: Clock = Object.assign(new SystemClock(), {
    monotonicMs: () => nowMs,
    delay: (ms: number) => {
      nowMs += ms;
      return Promise.resolve();
    },
  });
  const hurry = () => Promise.resolve(answerAt(nowMs));
  const poll = () => Promise.resolve(clusterWith(primaryAt(nowMs), syncing(1), syncing(1)));
  await warmUp({ hurry, poll, term: 3, waitMs: 60_000, onWait: () => true, clock });
  return nowMs / 1000;
}

test('a switchover waits until its target is warm, or until the deadline', async () => {
  expect(await secondsWaited((ms) => ({ ...cold, isWarm: ms >= 7000 }))).toBe(7);
  expect(await secondsWaited(() => cold)).toBe(60);
});

test('it does not wait for a target that does not warm, and only briefly for one that lags', async () => {
  expect(await secondsWaited(() => null)).toBe(0);
  expect(await secondsWaited(() => ({ ...cold, heldBackBy: 'its disk is nearly full' }))).toBe(0);
  expect(await secondsWaited(() => ({ ...cold, heldBackBy: heldBackByLag }))).toBe(5);
});

test.each<[string, NodeChange | string]>([
  ['stops', { drain: 'stopping' }],
  ['waits to stop', { pendingStop: { reason: 'n2 lags', secondsLeft: 9 } }],
  ['has a full disk', { space: { level: 'full', refusesWrites: true } }],
  ['has a slow disk', syncing(300)],
  ['hangs', { problems: [{ code: 'server-hangs', text: 'MySQL does not answer' }] }],
  ['has damaged data', withData.damaged],
  ['has crashed', { mysql: { role: 'fencing' } }],
  ['leads in a later term', { raft: { term: term(5) } }],
  ['does not answer', 'no answer in time'],
])('the wait ends at once if the primary %s', async (_what, fault) => {
  const waitedWithFaultAt = (faultMs: number) =>
    secondsWaited(
      () => cold,
      (ms) => (ms < faultMs ? {} : fault),
    );
  expect([await waitedWithFaultAt(0), await waitedWithFaultAt(2000)]).toEqual([0, 2]);
});
