import { expect, test } from 'vitest';
import { poll } from '../../base/poll.ts';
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
