import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { GainWatch } from '../../../../mysql-bridge/server-state/warming/core/gain.ts';
import {
  paces,
  readsForRound,
  restAfter,
} from '../../../../mysql-bridge/server-state/warming/core/pace.ts';
import { WarmthMeter } from '../../../../mysql-bridge/server-state/warming/core/warmth.ts';

const busy = {
  repeatableShare: 1,
  unseen: 50,
  available: 10,
  readsPerSecond: 5000,
  missesPerSecond: 0,
};
const roomy = { isFull: false };

function meterOf({ hits = 0, misses = 0, failures = 0 }) {
  const meter = new WarmthMeter();
  const counts = [...Array(failures).fill(null), ...Array(misses).fill(1), ...Array(hits).fill(0)];
  meter.record(
    counts.map((count) => ({ misses: count, tookMs: 1 })),
    0,
  );
  return meter;
}

test('warmth is the share of the latest reads that needed no disk, and expires', () => {
  expect(meterOf({ misses: 1, hits: 3 }).percents(0).percent).toBe(75);
  expect(meterOf({ misses: 1000, hits: 400 }).percents(0).percent).toBe(100);
  expect(meterOf({ hits: 400 }).percents(5 * 60_000).percent).toBeNull();
});

test('reads that were not measured never count as warm', () => {
  const claimOf = (repeatableShare: number, counts: Parameters<typeof meterOf>[0]) => {
    const meter = Object.assign(meterOf(counts), { repeatableShare });
    return [meter.percents(0).percent, meter.isRepresentative(0)];
  };
  expect(claimOf(0.95, { hits: 400 })).toEqual([95, true]);
  expect(claimOf(0.8, { hits: 300, failures: 100 })).toEqual([60, false]);
  expect(claimOf(0.4, { hits: 400 })).toEqual([null, false]);
  expect(claimOf(0, {})).toEqual([null, false]);
});

test('many trivial reads do not hide a large one that is cold', () => {
  const meter = meterOf({ hits: 100 });
  meter.record([{ misses: 500, tookMs: 100 }], 0);
  expect(meter.percents(0).percent).toBe(50);
});

test('a few hits prove nothing about a heavy load', () => {
  expect(meterOf({ hits: 5 }).isEnough({ ...busy, available: 0 }, 0)).toBe(false);
});

/** Returns when warming is found to gain nothing, if a read takes so many pages at each second. */
function stalledAfter(pagesAt: (seconds: number) => number | null): number {
  const gain = new GainWatch(0);
  let ms = 0;
  for (; ms < 120_000 && !gain.isStalled; ms += 500)
    gain.record([{ misses: pagesAt(ms / 1000), tookMs: 1 }], ms);
  return ms / 1000;
}

test('warming that loads the same number of pages for each read gains nothing', () => {
  expect(stalledAfter(() => 10)).toBeLessThanOrEqual(13);
  expect(stalledAfter((seconds) => 10 + Math.sin(seconds))).toBeLessThan(30);
  expect(stalledAfter(() => null)).toBeLessThanOrEqual(10);
});

test('a large pool that fills slowly goes on gaining, although no read finds all its pages', () => {
  expect(stalledAfter((seconds) => 100 - seconds / 5)).toBe(120);
});

test('a cache is filled only when enough reads have shown it', () => {
  expect(meterOf({ hits: 99 }).isFilled(busy, roomy, 0)).toBe(false);
  expect(meterOf({ hits: 96, misses: 4 }).isFilled(busy, roomy, 0)).toBe(false);
  expect(meterOf({ hits: 97, misses: 3 }).isFilled(busy, roomy, 0)).toBe(true);
});

test("a full pool that misses as often as the primary's cannot get warmer", () => {
  const meter = meterOf({ hits: 80, misses: 20 });
  const alike = { ...busy, missesPerSecond: 1000 };
  expect(meter.isFilled(alike, { isFull: true }, 0)).toBe(true);
  expect(meter.isFilled(alike, roomy, 0)).toBe(false);
  expect(meter.isFilled({ ...busy, missesPerSecond: 500 }, { isFull: true }, 0)).toBe(false);
});

test('nobody waits for reads that a replica cannot run, such as those of temporary tables', () => {
  expect(meterOf({ failures: 100 }).isFilled(busy, roomy, 0)).toBe(true);
  expect(meterOf({ failures: 3 }).isEnough({ ...busy, available: 0 }, 0)).toBe(true);
});

test('a cold cache is enough for a load that would hardly read the disk', () => {
  const cold = meterOf({ misses: 30 });
  expect(cold.isEnough({ ...busy, available: 0, readsPerSecond: 50 }, 0)).toBe(true);
  expect(cold.isEnough({ ...busy, readsPerSecond: 50 }, 0)).toBe(false);
  expect(cold.isEnough({ ...busy, available: 0 }, 0)).toBe(false);
});

test('a replica without a measurement waits for samples in quarantine, and for nothing else', () => {
  expect(meterOf({}).isEnough({ ...busy, available: 0 }, 0)).toBe(false);
  expect(meterOf({}).isEnough({ ...busy, available: 0, unseen: 0 }, 0)).toBe(true);
});

test('however expensive a round was, the rest after it keeps the budget', async () => {
  const cost = fc.record({
    reads: fc.integer({ min: 1, max: 5000 }),
    processorMs: fc.nat(2000),
    elapsedMs: fc.nat(2000),
  });
  await fc.assert(
    fc.property(fc.constantFrom(paces.keeping, paces.filling), cost, (pace, round) => {
      const periodMs = round.elapsedMs + restAfter(pace, round);
      expect(round.processorMs / periodMs).toBeLessThanOrEqual(pace.processorShare);
      const reads = readsForRound(pace, round);
      expect(reads).toBeGreaterThanOrEqual(1);
      expect((1000 * reads) / pace.periodMs).toBeLessThanOrEqual(pace.readsPerSecondMax);
    }),
  );
});
