import { expect, test } from 'vitest';
import { gatherDisputes } from '../../../../mysql-bridge/consistency/verify/disputes.ts';
import type {
  Dispute,
  VerifiedPeer,
} from '../../../../mysql-bridge/consistency/verify/verification-status.ts';

const explained: Dispute = { name: 'shop.a', detail: '', odd: ['n2', 'n3'], ruling: 'explained' };
const contested: Dispute = { ...explained, name: 'shop.b', ruling: 'contested' };

/** The disputes that n2 inherits from n1 when it becomes the primary. */
function inherited(disputes: readonly Dispute[]): readonly string[] {
  const former = { id: 'n1', reported: { verification: { disputes, reseed: null } } };
  return gatherDisputes([], 'n2', [former as unknown as VerifiedPeer]).map(
    ({ name, odd }) => `${name} on ${odd}`,
  );
}

test('a difference from a statement is inherited if another dispute has kept it from a repair', () => {
  expect(inherited([explained])).toEqual([]);
  expect(inherited([contested, explained])).toEqual(['shop.b on n1', 'shop.a on n1']);
});
