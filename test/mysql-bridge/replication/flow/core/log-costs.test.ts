import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type ApplyCost,
  durationMs,
  noCost,
  transactionCost,
} from '../../../../../mysql-bridge/replication/flow/core/apply-cost.ts';
import { LogCosts } from '../../../../../mysql-bridge/replication/flow/core/log-costs.ts';

const small = transactionCost(500, 0);
const alter = transactionCost(200, 137);
const anyCost = fc.oneof(
  { weight: 20, arbitrary: fc.nat(5000).map((bytes) => transactionCost(bytes, 0)) },
  fc.nat(100e6).map((bytes) => transactionCost(bytes, 0)),
  fc.nat(200).map((seconds) => transactionCost(200, seconds)),
  fc.constant(noCost),
);
const anyCosts = fc.array(anyCost, { minLength: 1, maxLength: 300, size: 'max' });

function costsOf(all: readonly ApplyCost[], after = 0, totalsMax?: number): LogCosts {
  const costs = new LogCosts(after, totalsMax);
  for (const [position, cost] of all.entries()) costs.add(after + position + 1, cost);
  return costs;
}

const sumMs = (all: readonly ApplyCost[]): number =>
  all.reduce((sum, cost) => sum + durationMs(cost, 1), 0);

test('the cost after any index is right to a few milliseconds, however the log was read', async () => {
  await fc.assert(
    fc.property(anyCosts, fc.nat(), (all, pick) => {
      const split = pick % (all.length + 1);
      const costs = costsOf(all.slice(split), split);
      if (split > 0) costs.prepend(costsOf(all.slice(0, split)));

      for (const [index, cost] of all.entries()) {
        const errorMs = durationMs(costs.between(index), 1) - sumMs(all.slice(index));
        expect(Math.abs(errorMs)).toBeLessThan(10);
        const ownMs = durationMs(cost, 1);
        expect(durationMs(costs.next(index), 1)).toBeCloseTo(ownMs < 5 ? 0 : ownMs);
      }
      expect(costs.between(all.length)).toEqual(noCost);
      expect(costs.next(all.length)).toEqual(noCost);
    }),
    { numRuns: 40 },
  );
});

test('memory is bounded for any log, and the total stays exact', async () => {
  await fc.assert(
    fc.property(anyCosts, (all) => {
      const costs = costsOf(all, 0, 16);

      expect(costs.size).toBeLessThanOrEqual(16);
      expect(durationMs(costs.between(0), 1)).toBeCloseTo(sumMs(all));
    }),
  );
});

test('a long statement keeps its log index and duration under hours of later commits', () => {
  const rows = (count: number): ApplyCost[] => Array.from({ length: count }, () => small);

  const costs = costsOf([...rows(1000), alter, ...rows(200_000)], 0, 256);

  expect(costs.next(1000).statementMs).toBe(137_000);
  expect(costs.between(1001).statementMs).toBe(0);
});

test('entries that are unknown, or were compacted away, are taken to be average ones', () => {
  const costs = costsOf([alter, ...Array.from({ length: 1000 }, () => small)], 5000);

  costs.dropUpTo(5500);

  expect(costs.knownAfter).toBeGreaterThan(5400);
  expect(costs.between(1).nominalMs).toBeCloseTo(6000 * small.nominalMs);
  expect(costs.next(5000)).toEqual(noCost);
});

test('a duration of years comes from SET timestamp, and is ignored', () => {
  expect(transactionCost(200, 5 * 365 * 86_400).statementMs).toBe(0);
  expect(transactionCost(200, 2 ** 32 - 60).statementMs).toBe(0);
});
