import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ProgressDeadline, whileProgressing } from '../../base/progress-deadline.ts';
import { FakeClock } from '../support/fake-clock.ts';

async function pass(clock: FakeClock, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second += 1) {
    clock.advance(1000);
    await turn();
  }
}

test('a new value pushes the deadline back, and a repeated or unknown value does not', () => {
  const clock = new FakeClock();
  const deadline = new ProgressDeadline(10_000, clock);
  for (const value of [1, 2, 'three']) {
    clock.advance(9000);
    expect(deadline.hasPassed).toBe(false);
    deadline.observe(value);
  }
  for (const value of [null, 'three']) {
    clock.advance(5000);
    deadline.observe(value);
  }
  expect([deadline.hasPassed, deadline.stalledMs]).toEqual([true, 10_000]);
});

test('work may take any time while it makes progress', async () => {
  const clock = new FakeClock();
  const work = Promise.withResolvers<void>();
  const progress = (): number => Math.floor(clock.monotonicMs() / 8000);
  const isDone = whileProgressing(work.promise, { stallMs: 10_000, progress, clock });
  await pass(clock, 600);
  work.resolve();
  expect(await isDone).toBe(true);
});

test.each([
  ['stays the same', () => 7],
  ['cannot be read', () => Promise.reject(new Error('no answer'))],
])('work has stalled when its progress %s', async (_how, progress) => {
  const clock = new FakeClock();
  const work = Promise.withResolvers<void>();
  const isDone = whileProgressing(work.promise, { stallMs: 10_000, progress, clock });
  await pass(clock, 11);
  expect(await isDone).toBe(false);
  work.reject(new Error('a late failure is not an unhandled rejection'));
});

test('work that fails rejects with its own error', async () => {
  const options = { stallMs: 10_000, progress: () => 0, clock: new FakeClock() };
  await expect(whileProgressing(Promise.reject(new Error('why')), options)).rejects.toThrow('why');
});
