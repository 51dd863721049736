import { expect, test } from 'vitest';
import { type Answers, lostSeconds, recoveredAtMs } from '../../../bench/core/recovery.ts';

/** Evenly spaced answers at these rates, one second after the other. The earlier rate was 100. */
function answersAt(...rates: readonly number[]): Answers {
  const timesMs = rates.flatMap((rate, second) =>
    Array.from({ length: rate }, (_, at) => second * 1000 + (at * 1000) / rate),
  );
  return { timesMs, earlierPerSecond: 100, untilMs: rates.length * 1000 };
}

const full = [100, 100, 100, 100, 100];

test('a warm successor has the throughput back with its first answer', () => {
  expect(recoveredAtMs(answersAt(100, 0, ...full), 1000)).toBe(2000);
});

test('a cold successor has it back when a whole second reaches 90%', () => {
  expect(recoveredAtMs(answersAt(0, 20, 50, ...full), 0)).toBe(2800);
});

test('one good second before a slump does not count', () => {
  expect(recoveredAtMs(answersAt(100, 0, 0, ...full), 0)).toBe(3000);
});

test('the time is unknown until the throughput has held for five seconds', () => {
  expect(recoveredAtMs(answersAt(0, ...full.slice(1)), 0)).toBeNull();
});

test('lost work is counted in seconds of the earlier throughput', () => {
  expect(lostSeconds(answersAt(10, 0, 25, 75, 100), 1000)).toBeCloseTo(2);
  expect(lostSeconds(answersAt(101, 101), 0)).toBe(0);
});
