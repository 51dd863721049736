import { expect, test } from 'vitest';
import { ActivityMeter } from '../../../../mysql-bridge/server/process/activity-meter.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

const mebibyte = 1024 * 1024;
const idle = { processorMs: 12, rchar: 0, wchar: 0, readBytes: 0, writeBytes: 0 };

/** The activity of a process that uses `perSecond` in each of `seconds`. */
function activityAfter(seconds: number, perSecond: Partial<typeof idle>, hasIo = true) {
  const clock = new FakeClock();
  const use = { ...idle, ...perSecond };
  let passed = 0;
  const meter = new ActivityMeter(() => {
    const { processorMs, ...io } = Object.fromEntries(
      Object.entries(use).map(([name, value]) => [name, value * passed]),
    ) as typeof idle;
    return { processorMs, io: hasIo ? io : null };
  }, clock);
  let { activity } = meter;
  while (passed < seconds) {
    passed += 1;
    clock.advance(1000);
    ({ activity } = meter);
  }
  return activity;
}

test('a hung server makes no progress, although its timers run and it writes to its error log', () => {
  expect(activityAfter(90, { wchar: 4000, writeBytes: 8192 }).stalledSeconds).toBe(90);
});

test.each(['rchar', 'wchar', 'readBytes', 'writeBytes'])('I/O in %s is progress', (counter) => {
  expect(activityAfter(7200, { [counter]: mebibyte }).stalledSeconds).toBe(0);
});

test('bytes that two counters report are counted once', () => {
  expect(activityAfter(10, { wchar: mebibyte, writeBytes: mebibyte })).toMatchObject({
    seconds: 10,
    readBytes: 0,
    writtenBytes: 10 * mebibyte,
  });
});

test('computing without any I/O is progress for half an hour', () => {
  expect(activityAfter(1700, { processorMs: 1000 }).stalledSeconds).toBe(0);
  expect(activityAfter(1900, { processorMs: 1000 }).stalledSeconds).toBeGreaterThan(90);
});

test('where the kernel shows no I/O, processor time alone decides', () => {
  expect(activityAfter(7200, { processorMs: 300 }, false).stalledSeconds).toBe(0);
  expect(activityAfter(90, {}, false).stalledSeconds).toBe(90);
});
