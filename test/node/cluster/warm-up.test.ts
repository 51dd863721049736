import { expect, test } from 'vitest';
import { type Clock, SystemClock } from '../../../base/clock.ts';
import { heldBackByLag } from '../../../mysql-bridge/server-state/warming/core/warmth.ts';
import { warmUp } from '../../../node/cluster/warm-up.ts';

const cold = { percent: 10, isWarm: false, heldBackBy: null };

/** Returns after how many seconds the wait ends, if the target answers so at each time. */
async function secondsWaited(
  answerAt: (ms: number) => Awaited<ReturnType<typeof warmUp>>,
  goesOnAt = (_ms: number) => true,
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
  await warmUp({ hurry, waitMs: 60_000, onWait: () => goesOnAt(nowMs), clock });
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

test('a stop ends the wait', async () => {
  expect(
    await secondsWaited(
      () => cold,
      (ms) => ms < 2000,
    ),
  ).toBe(2);
});
