import { expect, onTestFinished, test, vi } from 'vitest';
import { after, SystemClock } from '../../base/clock.ts';
import { CoalescingClock } from '../../base/coalescing-clock.ts';
import { FakeClock } from '../support/fake-clock.ts';

test('timers that begin at any moment share the beats, keep their period and are never early', () => {
  const time = new FakeClock();
  const clock = new CoalescingClock(time);
  const beganMs = time.monotonicMs();
  const fired = [25, 100, 200].map((periodMs) => {
    const times: number[] = [];
    clock.every(periodMs, () => times.push(time.monotonicMs() - beganMs));
    time.advance(7);
    return times;
  });
  time.advance(500);
  expect(fired.map((times) => times.slice(0, 2))).toEqual([
    [25, 50],
    [125, 225],
    [225, 425],
  ]);
});

test('other periods are exact, and a stall is not made up for', () => {
  const time = new FakeClock();
  const clock = new CoalescingClock(time);
  const [shared, exact] = [vi.fn(), vi.fn()];
  clock.every(100, shared);
  after(clock, 10, exact);
  time.advance(10);
  expect(exact).toHaveBeenCalledOnce();
  time.jump(5000);
  time.advance(25);
  expect(shared).toHaveBeenCalledOnce();
});

test('an aborted delay rejects, and leaves no timer that would keep the process alive', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const stop = new AbortController();
  const delay = new CoalescingClock(new SystemClock()).delay(1000, { signal: stop.signal });
  expect(vi.getTimerCount()).toBe(1);
  stop.abort();
  await expect(delay).rejects.toMatchObject({ name: 'AbortError' });
  expect(vi.getTimerCount()).toBe(0);
});
