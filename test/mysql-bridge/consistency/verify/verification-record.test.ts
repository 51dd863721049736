import { expect, test } from 'vitest';
import {
  emptyRecord,
  nextRecord,
  type Transition,
  type VerificationRecord,
} from '../../../../mysql-bridge/consistency/verify/verification-record.ts';
import { VerificationState } from '../../../../mysql-bridge/consistency/verify/verification-state.ts';

const dispute = { name: 'd.t', detail: '', odd: ['n2', 'n3'], ruling: 'explained' } as const;
const guess = {
  table: { schema: 'd', name: 'g' },
  first: 1,
  last: 2,
  isSuspect: false,
  isIndexOnly: false,
};
const troubled: VerificationRecord = {
  verifiedIndex: 50,
  postponedAfter: 30,
  open: [],
  replicasAfter: null,
  ledUpTo: null,
  inherited: null,
  retried: { first: 40, last: 45, tables: ['d.r'] },
  guessed: [guess],
  doubt: { id: 1000, reason: 'first' },
  differsIn: ['d.a', 'd.b'],
  disputes: [dispute],
  reseed: { reason: 'why', fromIndex: 7, isStuck: false, primary: 'n1' },
  damage: 'page 4',
};

test.each<[string, Transition, Partial<VerificationRecord>]>([
  ['a verification advances the index', { kind: 'verified', upTo: 60 }, { verifiedIndex: 60 }],
  ['a late verification is ignored', { kind: 'verified', upTo: 40 }, {}],
  ['a postponed object is remembered', { kind: 'postponed', after: 20 }, { postponedAfter: 20 }],
  [
    'a full check verifies postponed objects up to its start',
    { kind: 'all-verified', upTo: 40 },
    { verifiedIndex: 40, postponedAfter: null },
  ],
  [
    'a retry adds to earlier ones',
    { kind: 'retried', rows: { first: 48, last: 48, tables: ['d.s'] } },
    { retried: { first: 40, last: 48, tables: ['d.r', 'd.s'] } },
  ],
  ['compared guesses are dropped', { kind: 'guesses-changed', tables: [] }, { guessed: [] }],
  [
    'a doubt gets a higher id although the clock went back',
    { kind: 'doubted', reason: 'second', wallMs: 5 },
    { doubt: { id: 1001, reason: 'second' } },
  ],
  [
    'a comparison settles what it knew of',
    { kind: 'found-equal', retriedUpTo: 45, doubtId: 1000 },
    { retried: null, doubt: null },
  ],
  [
    'a later retry and a later doubt stay',
    { kind: 'found-equal', retriedUpTo: 44, doubtId: 999 },
    {},
  ],
  [
    'a comparison of some tables leaves a doubt',
    { kind: 'found-equal', retriedUpTo: 45 },
    { retried: null },
  ],
  [
    'a difference is listed once',
    { kind: 'differences-found', names: ['d.b', 'd.c'] },
    { differsIn: ['d.a', 'd.b', 'd.c'] },
  ],
  [
    'a repaired difference is dropped',
    { kind: 'differences-gone', names: ['d.a'] },
    { differsIn: ['d.b'] },
  ],
  ['a ruling replaces the disputes', { kind: 'disputes-ruled', disputes: [] }, { disputes: [] }],
  ['a dispute stays while one replica has no reseed', { kind: 'reseeds-accepted', by: ['n2'] }, {}],
  [
    'a dispute ends with the last reseed',
    { kind: 'reseeds-accepted', by: ['n2', 'n3'] },
    { disputes: [] },
  ],
  ['a former primary gives up its disputes', { kind: 'disputes-passed-on' }, { disputes: [] }],
  [
    'a finished repair is dropped',
    { kind: 'repair-changed', reseed: null, damage: null },
    { reseed: null, damage: null },
  ],
  [
    'statements that a crash lost are verified again',
    { kind: 'server-started', appliedIndex: 35, originIndex: 10 },
    { verifiedIndex: 35 },
  ],
  [
    'a copy is verified from its own index on',
    { kind: 'server-started', appliedIndex: 90, originIndex: 80 },
    { verifiedIndex: 80 },
  ],
  ['new data has no known difference', { kind: 'data-replaced' }, { disputes: [], differsIn: [] }],
  ['a primary does not differ from itself', { kind: 'promoted' }, { differsIn: [] }],
  [
    'a former primary goes back to its postponed objects',
    { kind: 'demoted', lastIndex: 60 },
    { verifiedIndex: 30, postponedAfter: null },
  ],
  [
    'a new primary remembers what it took over unverified',
    { kind: 'taking-over', unverified: { after: 30, upTo: 60 } },
    { ledUpTo: Number.MAX_SAFE_INTEGER, inherited: { after: 30, upTo: 60 } },
  ],
])('%s, and nothing else changes', (_what, transition, change) => {
  expect(nextRecord(troubled, transition)).toEqual({ ...troubled, ...change });
});

test('the list of differences has a maximum', () => {
  const names = Array.from({ length: 500 }, (_, at) => `d.t${at}`);

  expect(nextRecord(troubled, { kind: 'differences-found', names }).differsIn).toHaveLength(100);
});

async function loaded(disk: { text: string | null }) {
  const state = new VerificationState({
    path: 'verification.json',
    read: () => Promise.resolve(disk.text),
    replace: (text) => {
      disk.text = text;
      return Promise.resolve();
    },
  });
  await state.load(99);
  return state;
}

test('a restart keeps the record, and begins before the postponed objects', async () => {
  const disk = { text: JSON.stringify({ version: 1, ...troubled }) };
  const state = await loaded(disk);
  state.apply({ kind: 'postponed', after: 30 });

  await state.save();

  const expected = { ...troubled, verifiedIndex: 30, postponedAfter: null };
  expect((await loaded(disk)).record).toMatchObject(expected);
});

test.each([
  ['no file', null, 99],
  ['a damaged file', '{"version":1,', 0],
  ['a file of version 0.2.0', '{"version":1,"verifiedIndex":7,"reseed":null}', 7],
])('%s gives a record without findings', async (_what, text, verifiedIndex) => {
  expect((await loaded({ text })).record).toMatchObject({ ...emptyRecord, verifiedIndex });
});

test('a primary that fails resumes before its slowest replica, and knows that it has led', async () => {
  const disk = { text: null };
  const state = await loaded(disk);
  state.apply({ kind: 'taking-over', unverified: null });
  state.apply({ kind: 'replicas-polled', after: 70 });
  await state.save();

  const restarted = await loaded(disk);
  restarted.apply({ kind: 'demoted', lastIndex: 120 });

  expect(restarted.record).toMatchObject({ verifiedIndex: 70, ledUpTo: 120 });
});
