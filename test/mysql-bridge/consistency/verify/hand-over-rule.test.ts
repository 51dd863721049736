import { expect, test } from 'vitest';
import { disputedObjects } from '../../../../mysql-bridge/consistency/verify/disputes.ts';
import { handOverObstacle } from '../../../../mysql-bridge/consistency/verify/hand-over-rule.ts';
import type {
  Dispute,
  VerificationStatus,
} from '../../../../mysql-bridge/consistency/verify/verification-status.ts';
import { isSuccessorVerified } from '../../../../mysql-bridge/consistency/verify/verified-state.ts';
import { verificationWith } from '../../../support/data-states.ts';

type Changes = Partial<VerificationStatus>;

const verified = verificationWith({ verifiedIndex: 50 });
const waiting: Changes = { unverifiedStatements: 1 };
const retried: Changes = { retried: { first: 60, last: 60, tables: null } };
const guessed: Changes = {
  guessed: [
    { table: { schema: 'd', name: 'g' }, first: 60, last: 60, isSuspect: false, isIndexOnly: true },
  ],
};

function open(isLasting: boolean): Changes {
  return { unverifiedStatements: 1, open: [{ name: 'd.t', reason: 'why', isLasting }] };
}

function disputing(changes: Partial<Dispute>): Changes {
  const disputes: readonly Dispute[] = [
    { name: 'd.t', detail: '', odd: ['n2'], ruling: 'contested', ...changes },
  ];
  return { disputes, open: disputedObjects(disputes) };
}

test.for<[string, Changes, Changes, readonly string[]]>([
  ['everything is verified', {}, {}, ['goes', 'goes']],
  ['a statement waits', waiting, waiting, ['waits', 'waits']],
  ['only later statements wait', waiting, { ...waiting, verifiedIndex: 70 }, ['goes', 'goes']],
  ['rows were retried', {}, retried, ['waits', 'waits']],
  ['rows were guessed', {}, guessed, ['waits', 'waits']],
  ['an object keeps changing', open(false), open(false), ['goes', 'waits']],
  ['only the primary knows of that object', open(false), {}, ['goes', 'waits']],
  ['an object cannot be compared', open(true), {}, ['refuses', 'refuses']],
  ['an operator must choose', disputing({}), {}, ['refuses', 'refuses']],
  ['that is about another replica', disputing({ odd: ['n3'] }), {}, ['refuses', 'refuses']],
  [
    'the successor is being repaired',
    disputing({ ruling: 'explained' }),
    {},
    ['refuses', 'refuses'],
  ],
  ['another replica is', disputing({ ruling: 'outvoted', odd: ['n3'] }), {}, ['goes', 'goes']],
  ['the successor knows that it differs', {}, { differsIn: ['d.t'] }, ['refuses', 'refuses']],
  ['a primary in doubt is in the minority', disputing({ isInDoubt: true }), {}, ['goes', 'goes']],
])('a switchover before and after clients are held, if %s', ([, own, other, expected]) => {
  const primary = { ...verified, ...own };
  const reported = { isApplied: true, verification: { ...verified, ...other } };

  const steps = [false, true].map((isFinal) => {
    const obstacle = handOverObstacle({ primary, successor: 'n2', reported, index: 70, isFinal });
    return obstacle === null ? 'goes' : obstacle.isLasting ? 'refuses' : 'waits';
  });

  expect(steps).toEqual(expected);
});

test('a successor that has not applied the last transactions, or does not answer, is waited for', () => {
  const facts = { primary: verified, successor: 'n2', index: 70, isFinal: true };

  for (const reported of [null, { isApplied: false, verification: verified }])
    expect(handOverObstacle({ ...facts, reported })).toMatchObject({ isLasting: false });
});

test.for<[string, Changes, Changes, boolean]>([
  ['both are verified', {}, {}, true],
  ['only later statements wait', { ...waiting, verifiedIndex: 80 }, {}, true],
  ['its own statements wait', waiting, {}, false],
  ['they wait on the successor', {}, waiting, false],
  ['an object is open', open(false), {}, false],
  ['the successor has retried its rows', {}, retried, false],
  ['the successor has guessed its rows', {}, guessed, false],
  [
    'the successor may need its word against a third node',
    {},
    { inherited: { after: 1, upTo: 9 } },
    false,
  ],
  ['the two are in dispute', {}, disputing({ odd: ['n1'] }), false],
])('whether a majority may overrule a former primary if %s', ([, own, primary, expected]) => {
  const former = { id: 'n1', status: { ...verified, ...own } };

  expect(isSuccessorVerified(former, { ...verified, ...primary }, 70)).toBe(expected);
});
