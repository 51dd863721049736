import { expect, test } from 'vitest';
import { DiskForecast } from '../../../node/status/disk-forecast.ts';

const hourMs = 3_600_000;
const none = { atMs: 0, freeBytes: 0, snapshotBytes: 0 };

function after(...free: readonly number[]): number | null {
  const forecast = new DiskForecast();
  const samples = free.map((freeBytes, hour) => ({ ...none, atMs: hour * hourMs, freeBytes }));
  for (const sample of samples) forecast.record(sample);
  return forecast.fullInMs(samples.at(-1) ?? none);
}

test('the forecast is the free space divided by the growth rate of the last day', () => {
  expect(after(100, 90, 80)).toBe(8 * hourMs);
  expect(after(100, 100, 80, 60)).toBe(4.5 * hourMs);
});

test('only the last day counts', () => {
  const quiet = Array.from({ length: 24 }, () => 500);
  expect(after(1000, ...quiet, 476)).toBe((476 / 24) * 24 * hourMs);
});

test.each([
  ['nothing is taken', [100, 100, 100]],
  ['space was freed', [100, 50, 120]],
  ['it was measured once', [100]],
])('there is no forecast while %s', (_, samples) => {
  expect(after(...samples)).toBeNull();
});

test('a few minutes of load give no forecast', () => {
  const forecast = new DiskForecast();
  forecast.record({ ...none, freeBytes: 100 });
  expect(forecast.fullInMs({ ...none, atMs: hourMs / 6, freeBytes: 50 })).toBeNull();
});

test('the space of a snapshot does not count as growth', () => {
  const forecast = new DiskForecast();
  forecast.record({ ...none, freeBytes: 100 });
  const taken = { atMs: hourMs, freeBytes: 60, snapshotBytes: 40 };
  expect(forecast.fullInMs(taken)).toBeNull();
  expect(forecast.fullInMs({ ...taken, freeBytes: 50 })).toBe(5 * hourMs);
});
