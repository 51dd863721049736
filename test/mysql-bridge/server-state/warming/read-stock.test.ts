import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  ReadStock,
  stockLimits,
} from '../../../../mysql-bridge/server-state/warming/core/read-stock.ts';

const { quarantineMs } = stockLimits;

function samples(shapes: readonly number[], sql = 'SELECT') {
  const read = { schema: '', settings: '', sql, parameters: null, hasRows: true, tookMs: 1 };
  const reads = shapes.map((shape) => ({ ...read, shape }));
  return { reads, count: reads.length, tookMs: reads.length, unrepeatableMs: 0 };
}

function request(node: string, fields = {}) {
  return { node, run: '', count: 2, perSecond: 0, isUrgent: false, deadlyShapes: [], ...fields };
}

function stockOf(shapes: readonly number[], sql?: string) {
  const stock = new ReadStock();
  stock.add(samples(shapes, sql), 0);
  const take = (node: string, fields = {}, nowMs: number = quarantineMs) =>
    stock.take(request(node, fields), nowMs).reads.map(({ shape }) => shape);
  return { stock, take };
}

test('a read is handed out only after the primary has outlived it for a while', () => {
  const { stock, take } = stockOf([1]);
  expect(stock.take(request('n2'), quarantineMs - 1)).toMatchObject({ reads: [], unseen: 1 });
  expect(take('n2')).toEqual([1]);
});

test('a replica gets the newest reads first, and all again after it has lost its cache', () => {
  const { stock, take } = stockOf([1, 2, 3]);
  expect(take('n2')).toEqual([3, 2]);
  stock.add(samples([4]), quarantineMs);
  expect(take('n2', {}, 2 * quarantineMs)).toEqual([4, 1]);
  expect(take('n2', {}, 2 * quarantineMs)).toEqual([]);
  expect(take('n2', { run: 'next' }, 2 * quarantineMs)).toEqual([4, 3]);
});

test('the share of repeatable reads follows the load, and is forgotten with it', () => {
  const stock = new ReadStock();
  const shareAt = (minutes: number) => stock.take(request('n2'), minutes * 60_000).repeatableShare;
  stock.add({ reads: [], count: 100, tookMs: 400, unrepeatableMs: 300 }, 0);
  expect(shareAt(0)).toBe(0.25);
  stock.add({ reads: [], count: 100, tookMs: 400, unrepeatableMs: 0 }, 60_000);
  expect([shareAt(1), shareAt(5), shareAt(6)]).toEqual([0.75, 0.75, 1]);
});

test('the turn of a silent replica ends, and the target of a switchover goes first', () => {
  const { take } = stockOf([1, 2]);
  const laterMs = quarantineMs + stockLimits.turnMsMax;
  take('n2');
  expect(take('n3', {}, laterMs - 1)).toEqual([]);
  take('n4', { count: 0, isUrgent: true }, laterMs);
  expect(take('n3', {}, laterMs)).toEqual([]);
  expect(take('n3', {}, laterMs + 5000)).toEqual([2, 1]);
});

test('the primary samples as fast as the most demanding replica asks, within its limits', () => {
  const { stock, take } = stockOf([]);
  take('n2', { perSecond: 300 }, 0);
  expect(stock.samplesPerSecond(0)).toBe(300);
  take('n3', { perSecond: 1e9 }, 0);
  expect(stock.samplesPerSecond(0)).toBe(stockLimits.perSecondMax);
  expect(stock.samplesPerSecond(5000)).toBe(stockLimits.perSecondMin);
});

test('the stock is bounded in number, size and age', () => {
  const unseen = (count: number, sql: string, nowMs: number = quarantineMs) =>
    stockOf(Array(count).fill(1), sql).stock.take(request('n2', { count: 0 }), nowMs).unseen;
  expect(unseen(30_000, 'x')).toBe(stockLimits.readsMax);
  expect(unseen(1000, 'x'.repeat(16_384))).toBe(stockLimits.bytesMax / 16_384);
  expect(unseen(1, 'x', stockLimits.ageMsMax)).toBe(0);
});

test('no two replicas have reads at once, none gets one twice, and a deadly one reaches only one', async () => {
  const step = fc.record({
    node: fc.constantFrom('n2', 'n3', 'n4'),
    count: fc.nat(4),
    added: fc.nat(3),
    isUrgent: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), fc.nat(30), (steps, deadly) => {
      const stock = new ReadStock();
      const given = new Map<string, number[]>();
      let holder: string | null = null;
      let serial = 0;
      for (const [index, { node, added, ...fields }] of steps.entries()) {
        const nowMs = 200 * index;
        stock.add(samples(Array.from({ length: added }, () => serial++)), nowMs);
        const own = given.get(node) ?? [];
        const deadlyShapes = own.filter((shape) => shape === deadly);
        const { reads } = stock.take(request(node, { ...fields, deadlyShapes }), nowMs);
        if (holder === node) holder = null;
        if (reads.length > 0) {
          expect(holder).toBeNull();
          holder = node;
        }
        given.set(node, [...own, ...reads.map(({ shape }) => shape)]);
      }
      for (const shapes of given.values()) expect(new Set(shapes).size).toBe(shapes.length);
      const victims = [...given.values()].filter((shapes) => shapes.includes(deadly));
      expect(victims.length).toBeLessThanOrEqual(1);
    }),
  );
});
