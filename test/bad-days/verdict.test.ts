import { expect, test } from 'vitest';
import {
  type Allowance,
  byKind,
  type ClientKind,
  type Harm,
  type Outcome,
  verdictOf,
} from './verdict.ts';

function outcome(harm: Partial<Record<ClientKind, Partial<Harm>>> = {}): Outcome {
  return {
    harm: byKind((kind) => ({ errors: 0, pauseMs: 0, ...harm[kind] })),
    missingWrites: 0,
    unhealed: null,
    failedCheck: null,
  };
}

const quiet = outcome();

test.each([
  [{}, {}, 'no worse'],
  [{}, { errors: 1 }, 'failed'],
  [{ errors: 100 }, { errors: 160 }, 'no worse'],
  [{ errors: 100 }, { errors: 161 }, 'failed'],
  [{}, { pauseMs: 1000 }, 'no worse'],
  [{}, { pauseMs: 1001 }, 'failed'],
  [{ pauseMs: 4000 }, { pauseMs: 7000 }, 'no worse'],
  [{ pauseMs: 4000 }, { pauseMs: 7001 }, 'failed'],
  [{ pauseMs: 60_000 }, { errors: 1 }, 'failed'],
])('writers with %j on the plain server and %j on binraft: %s', (plain, binraft, kind) => {
  const outcomes = { plain: outcome({ writers: plain }), binraft: outcome({ writers: binraft }) };
  expect(verdictOf(outcomes).kind).toBe(kind);
});

test("harm to the plain server's writers does not excuse harm to binraft's readers", () => {
  const harm = { errors: 3, pauseMs: 5000 };
  const outcomes = { plain: outcome({ writers: harm }), binraft: outcome({ readers: harm }) };
  expect(verdictOf(outcomes).reasons).toEqual([
    'readers got 3 errors instead of 0',
    'readers paused for 5.0 s instead of 0.0 s',
  ]);
});

test("a pause above the day's limit fails it, although the plain server has the same", () => {
  const stalled = outcome({ writers: { pauseMs: 60_000 } });
  const verdict = verdictOf({ plain: stalled, binraft: stalled }, { pauseMsMax: 15_000 });
  expect(verdict).toEqual({ kind: 'failed', reasons: ['a pause exceeded 15.0 s'] });
});

const waiting: Allowance = { clients: ['writers', 'logins'], pauseMs: 3000, reason: 'no majority' };

test('the verdict names each allowance that was needed, once', () => {
  const binraft = outcome({ writers: { pauseMs: 3000 }, logins: { pauseMs: 2000 } });
  const allowances = [{ errors: 2, reason: 'a failover' }, waiting];
  expect(verdictOf({ plain: quiet, binraft }, { allowances })).toEqual({
    kind: 'worse, not fixed',
    reasons: ['no majority'],
  });
  expect(verdictOf({ plain: quiet, binraft: quiet }, { allowances }).kind).toBe('no worse');
});

test.each([
  [{ writers: { pauseMs: 3000 } }, 'worse by design', 'no majority'],
  [{ writers: { pauseMs: 3001 } }, 'worse, not fixed', 'a slow return'],
  [{ writers: { pauseMs: 3000 }, readers: { pauseMs: 3000 } }, 'worse, not fixed', 'a slow return'],
])('a day is by design only if all its harm is: %j is %s', (harm, kind, reason) => {
  const allowances = [
    { ...waiting, isByDesign: true },
    { pauseMs: 5000, reason: 'a slow return' },
  ];
  expect(verdictOf({ plain: quiet, binraft: outcome(harm) }, { allowances })).toEqual({
    kind,
    reasons: [reason],
  });
});

test.each([
  { writers: { pauseMs: 3001 } },
  { writers: { errors: 1 } },
  { readers: { pauseMs: 2000 } },
])('an allowance for a pause of 3 s for writers does not cover %j', (harm) => {
  expect(verdictOf({ plain: quiet, binraft: outcome(harm) }, { allowances: [waiting] }).kind).toBe(
    'failed',
  );
});

test.each([{ missingWrites: 1 }, { unhealed: 'n2 is down' }, { failedCheck: 'the disk is full' }])(
  '%j on either system fails the day, whatever is allowed',
  (fault) => {
    const faulty = { ...quiet, ...fault };
    const anything = { allowances: [{ errors: Infinity, pauseMs: Infinity, reason: 'anything' }] };
    expect(verdictOf({ plain: quiet, binraft: faulty }, anything).kind).toBe('failed');
    expect(verdictOf({ plain: faulty, binraft: quiet }, anything).kind).toBe('failed');
  },
);
