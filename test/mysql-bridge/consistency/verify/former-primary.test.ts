import { expect, test } from 'vitest';
import { scopeOf } from '../../../../mysql-bridge/consistency/compare/core/statement-scope.ts';
import { formerPrimaryOn } from '../../../../mysql-bridge/consistency/verify/former-primary.ts';
import type { VerifiedPeer } from '../../../../mysql-bridge/consistency/verify/verification-status.ts';
import { verificationWith } from '../../../support/data-states.ts';

// The statement at log index 50 has touched shop.a. The former primary is n2.

const scope = scopeOf({ schema: 'shop', text: 'DROP TABLE a', hasUndecoded: false, isCut: false });
const runs = [{ first: 50, last: 50, count: 1, scope, effects: [], hasDecision: false, seenMs: 0 }];
const retried = { first: 30, last: 30, tables: ['shop.b'] };
const inherited = { after: 40, upTo: 60 };

test.for([
  ['it has run the statement', 'shop.a', 60, {}, 'differs'],
  ['it led only before the statement', 'shop.a', 40, {}, undefined],
  ['none of its statements has touched the table', 'shop.b', 60, {}, undefined],
  ['the primary has retried its rows', 'shop.b', 60, { retried }, 'differs'],
  ['it does not say that it has led', 'shop.a', undefined, { inherited }, 'unheard'],
] as const)('a former primary differs, and %s', ([, name, ledUpTo, primary, expected]) => {
  const peers = [{ id: 'n2', reported: { verification: { ledUpTo } } } as VerifiedPeer];
  const facts = { runs, peers, primary: verificationWith(primary), compared: ['n1', 'n2'] };

  expect(formerPrimaryOn({ name, odd: ['n2'] }, undefined, facts)).toBe(expected);
});

test.for([
  ['the former primary is away', 'shop.a', undefined, [], 'unheard'],
  ['the former primary agrees with its successor', 'shop.a', 'tied', ['n2'], undefined],
  ['no inherited statement has touched the table', 'shop.b', undefined, [], undefined],
  ['the table is compared again', 'shop.b', 'tied', [], 'unheard'],
] as const)(
  'another replica differs after a failover, and %s',
  ([, name, earlier, back, expected]) => {
    const peers = [{ id: 'n2', reported: { verification: { ledUpTo: 60 } } } as VerifiedPeer];
    const facts = {
      runs,
      peers,
      primary: verificationWith({ inherited }),
      compared: ['n1', 'n3', ...back],
    };

    expect(formerPrimaryOn({ name, odd: ['n3'] }, earlier, facts)).toBe(expected);
  },
);
