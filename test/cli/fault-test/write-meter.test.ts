import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { WriteMeter } from '../../../cli/fault-test/write-meter.ts';
import { FakeClock } from '../../support/fake-clock.ts';

async function afterOneWait(writesBy: (second: number) => number): Promise<WriteMeter> {
  const clock = new FakeClock();
  let second = 0;
  const meter = new WriteMeter(() => ({ writes: writesBy(second) }), clock);
  let isOver = false;
  const over = meter.served(new AbortController().signal).then(() => {
    isOver = true;
  });
  while (!isOver) {
    second += 1;
    clock.advance(1000);
    await setImmediate();
  }
  await over;
  return meter;
}

test('one write every twenty seconds is enough', async () => {
  const meter = await afterOneWait((second) => Math.floor(second / 20));
  expect(meter.check().outcome).toBe('held');
});

test('a late report of earlier writes does not hide that writes have stopped', async () => {
  const meter = await afterOneWait((second) => (second < 1 ? 0 : 1000));
  expect(meter.check().outcome).toBe('violated');
  expect(meter.stalled.aborted).toBe(true);
});
