import { expect, test } from 'vitest';
import { chooseMembers } from '../../../../mysql-bridge/consistency/verify/round.ts';
import type { VerifiedPeer } from '../../../../mysql-bridge/consistency/verify/verification-status.ts';

const owed = new Map(['n2', 'n3'].map((id) => [id, 100]));
const primary = { verifiedIndex: 100, firstUnverified: undefined, owed };

function replica(id: string, appliedIndex: number, unverifiedStatements = 0) {
  const verification = { verifiedIndex: appliedIndex, unverifiedStatements, reseed: null };
  return { id, reported: { appliedIndex, isCurrent: true, verification } } as VerifiedPeer;
}

test('a replica that is a few rows behind takes part, so that a majority can decide', () => {
  const members = chooseMembers([replica('n2', 100), replica('n3', 97)], primary);

  expect(members).toMatchObject({ replicas: ['n2', 'n3'], after: 97 });
});

test('a replica that is still running a statement does not hold up the others', () => {
  const members = chooseMembers([replica('n2', 100), replica('n3', 97, 1)], primary);

  expect(members).toMatchObject({ replicas: ['n2'], after: 100 });
});
