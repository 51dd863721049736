import { expect, test } from 'vitest';
import { poll, pollUntilAborted } from '../../base/poll.ts';
import { FakeClock } from '../support/fake-clock.ts';

test('a poll never overlaps itself, and ends when it is stopped', async () => {
  const clock = new FakeClock();
  const finishers: (() => void)[] = [];
  const task = (): Promise<void> => new Promise((resolve) => finishers.push(resolve));
  const finish = async (): Promise<void> => {
    finishers.at(-1)?.();
    await new Promise(setImmediate);
  };
  const stop = poll(clock, { everyMs: 100, startsNow: true }, task);
  clock.advance(300);
  expect(finishers).toHaveLength(1);

  await finish();
  clock.advance(100);
  expect(finishers).toHaveLength(2);

  await finish();
  stop();
  clock.advance(300);
  expect(finishers).toHaveLength(2);
});

test('a loop pauses after each run, and ends at once when it is aborted', async () => {
  const clock = new FakeClock();
  const stop = new AbortController();
  const startedMs: number[] = [];
  const firstMs = clock.monotonicMs();
  const ended = pollUntilAborted(clock, { pauseMs: 100, signal: stop.signal }, async () => {
    startedMs.push(clock.monotonicMs() - firstMs);
    await clock.delay(300);
  });
  for (const ms of [300, 100, 300]) {
    clock.advance(ms);
    await new Promise(setImmediate);
  }
  stop.abort();
  await ended;
  expect(startedMs).toEqual([0, 400]);
});
