import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SeededRandom } from '../../../../base/random.ts';
import type { HistoryValue, Operation, Outcome } from '../../../../cli/check-history/history.ts';
import {
  type Consistency,
  consistencyLevels,
} from '../../../../cli/check-history/list-append/consistency.ts';
import { mustReach } from '../../../support/must-reach.ts';
import { hasSerialOrder, hasSnapshotOrder } from './oracle.ts';
import { runStore } from './store.ts';
import { check, namesOf } from './support.ts';

/** For each level, the weaker levels, which accept everything that it accepts. */
const weaker: Readonly<Record<Consistency, readonly Consistency[]>> = {
  'strict-serializable': ['serializable'],
  serializable: ['repeatable-read', 'snapshot-isolation'],
  'repeatable-read': ['serializable', 'read-committed'],
  'snapshot-isolation': ['read-committed'],
  'read-committed': [],
};

const storeArbitrary = fc.record({
  seed: fc.integer(),
  transactionCount: fc.integer({ min: 20, max: 120 }),
  clientCount: fc.integer({ min: 1, max: 12 }),
  keyCount: fc.integer({ min: 1, max: 5 }),
  appendsPerKey: fc.integer({ min: 1, max: 30 }),
  stepsMax: fc.integer({ min: 1, max: 6 }),
  failPercent: fc.constantFrom(0, 5, 20),
  infoPercent: fc.constantFrom(0, 5, 30),
});

test('the history of a strict serializable store is accepted at every level', async () => {
  await fc.assert(
    fc.property(storeArbitrary, ({ seed, ...options }) => {
      const random = new SeededRandom(seed);
      const operations = runStore({ ...options, random, isolation: 'strict-serializable' });
      for (const level of consistencyLevels) expect(namesOf(operations, level)).toEqual([]);
    }),
    { numRuns: 150 },
  );
});

test('the history of a snapshot store passes snapshot isolation, and serializable finds its write skew', async () => {
  let skewCount = 0;
  await fc.assert(
    fc.property(storeArbitrary, ({ seed, ...options }) => {
      const random = new SeededRandom(seed);
      const operations = runStore({ ...options, random, isolation: 'snapshot-isolation' });
      expect(namesOf(operations, 'snapshot-isolation')).toEqual([]);
      expect(namesOf(operations, 'read-committed')).toEqual([]);
      const names = namesOf(operations, 'serializable');
      expect(names.filter((name) => name !== 'G2-item')).toEqual([]);
      skewCount += names.length;
    }),
    { numRuns: 150, seed: 1 },
  );
  expect(skewCount).toBeGreaterThan(10);
});

test('a level accepts what a stronger one accepts', async () => {
  const reach = mustReach({ compared: 100 });
  await fc.assert(
    fc.property(tinyHistory(false), (operations) => {
      for (const level of consistencyLevels) {
        if (check(operations, level).kind === 'invalid') continue;
        for (const other of weaker[level]) {
          expect(namesOf(operations, other)).toEqual([]);
          reach('compared');
        }
      }
    }),
    { numRuns: 400 },
  );
});

test('a history is accepted as serializable exactly if some serial order explains it', async () => {
  const reach = mustReach({ valid: 100, invalid: 100 });
  await fc.assert(
    fc.property(tinyHistory(false), (operations) => {
      const isValid = namesOf(operations, 'serializable').length === 0;
      expect(isValid).toBe(hasSerialOrder(operations, false));
      reach(isValid ? 'valid' : 'invalid');
    }),
    { numRuns: 1500 },
  );
});

test('a history is accepted as strict serializable exactly if a serial order in real time explains it', async () => {
  const reach = mustReach({ valid: 100, invalid: 100 });
  await fc.assert(
    fc.property(tinyHistory(false), (operations) => {
      const isValid = namesOf(operations, 'strict-serializable').length === 0;
      expect(isValid).toBe(hasSerialOrder(operations, true));
      reach(isValid ? 'valid' : 'invalid');
    }),
    { numRuns: 1500 },
  );
});

test('a history that shows the order of all appends is accepted by snapshot isolation exactly if snapshots explain it', async () => {
  const reach = mustReach({ valid: 100, invalid: 100 });
  await fc.assert(
    fc.property(tinyHistory(true), (operations) => {
      const isValid = namesOf(operations, 'snapshot-isolation').length === 0;
      expect(isValid).toBe(hasSnapshotOrder(operations));
      reach(isValid ? 'valid' : 'invalid');
    }),
    { numRuns: 1500 },
  );
});

interface TinyStep {
  readonly key: number;
  readonly isAppend: boolean;
  /** How much of the key's order a read shows. */
  readonly draw: number;
}

interface TinyTransaction {
  readonly outcome: Outcome;
  readonly steps: readonly TinyStep[];
  readonly callAt: number;
  readonly length: number;
}

/**
 * A few transactions with nearly correct reads. Each read is a prefix of one order of the key's
 * appends, and includes its transaction's earlier appends. With `isComplete`, a last transaction
 * reads every key in full.
 */
function tinyHistory(isComplete: boolean): fc.Arbitrary<Operation[]> {
  const step: fc.Arbitrary<TinyStep> = fc.record({
    key: fc.integer({ min: 0, max: 1 }),
    isAppend: fc.boolean(),
    draw: fc.nat(6),
  });
  const transaction: fc.Arbitrary<TinyTransaction> = fc.record({
    outcome: fc.constantFrom<Outcome>('ok', 'ok', 'ok', 'ok', 'info', 'fail'),
    steps: fc.array(step, { minLength: 1, maxLength: 3 }),
    callAt: fc.nat(12),
    length: fc.nat(8),
  });
  return fc
    .record({
      transactions: fc.array(transaction, { minLength: 1, maxLength: isComplete ? 4 : 5 }),
      order: fc.array(fc.nat(1000), { minLength: 15, maxLength: 15 }),
    })
    .map(({ transactions, order }) => tinyOperations(transactions, order, isComplete));
}

function tinyOperations(
  transactions: readonly TinyTransaction[],
  order: readonly number[],
  isComplete: boolean,
): Operation[] {
  const appends = transactions.flatMap(({ steps, outcome }, number) =>
    steps.flatMap(({ key, isAppend, draw }, position) =>
      isAppend ? [{ key, element: number * 3 + position, outcome, draw }] : [],
    ),
  );
  const orders = [0, 1].map((wanted) =>
    appends
      .filter(({ key }) => key === wanted)
      // Failed appends are there now and then; of unknown ones half are.
      .filter(
        ({ outcome, draw }) => outcome === 'ok' || (outcome === 'info' ? draw < 4 : draw === 0),
      )
      .map(({ element }) => element)
      .sort((one, other) => (order[one] ?? 0) - (order[other] ?? 0) || one - other),
  );
  const reported = transactions.map((transaction, number) => {
    const own = new Map<number, HistoryValue[]>();
    const values = transaction.steps.map(({ key, isAppend, draw }, position): HistoryValue => {
      const element = number * 3 + position;
      const keyOrder = orders[key] ?? [];
      const seen = own.get(key) ?? keyOrder.slice(0, draw);
      if (!isAppend) {
        own.set(key, seen);
        return ['r', key, seen.length === 0 ? null : [...seen]];
      }
      const at = keyOrder.indexOf(element);
      own.set(key, [...(own.get(key) ?? keyOrder.slice(0, Math.max(at, 0))), element]);
      return ['append', key, element];
    });
    return { ...transaction, values };
  });
  const last = { outcome: 'ok' as const, callAt: 0, length: 20 };
  const everything = orders.map((list, key): HistoryValue => ['r', key, list]);
  const all = isComplete ? [...reported, { ...last, values: everything }] : reported;
  return all
    .toSorted((one, other) => one.callAt - other.callAt)
    .map(
      ({ outcome, callAt, length, values }, index): Operation => ({
        index,
        process: index,
        f: 'txn',
        input: values,
        output: outcome === 'ok' ? values : null,
        outcome,
        // No two events share a position.
        callAt: callAt * 100 + index,
        // Some transactions with an unknown outcome have an end, at which the client gave up.
        endAt:
          outcome === 'info' && length < 4
            ? Number.POSITIVE_INFINITY
            : (callAt + length) * 100 + 50 + index,
        callNanos: null,
        endNanos: null,
        callLine: index + 1,
        endLine: null,
      }),
    );
}
