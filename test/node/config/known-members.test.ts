import { expect, test } from 'vitest';
import { checkMembers } from '../../../node/config/known-members.ts';
import { usualMember } from '../../../node/member-book.ts';
import { voterMember } from '../../../raft/core/membership.ts';
import { logIndex, nodeId, term } from '../../../raft/core/types.ts';

const address = { host: '10.0.0.4', port: 7104 };
const incoming = [
  voterMember(nodeId('n1')),
  voterMember(nodeId('n2')),
  voterMember(nodeId('n4'), address),
];
const membership = { index: logIndex(9), membership: { incoming, outgoing: [] } };
const log = {
  membershipEntries: [],
  snapshot: { last: { index: logIndex(9), term: term(1) }, membership },
};

function check(named: string, before: string, witnesses: string[] = []): void {
  const members = named.split(' ').map((id) => usualMember(id, address));
  checkMembers(log, { node: 'n1', members, witnesses }, before.split(' '));
}

test('a node.yaml stays valid through membership changes, and may be updated', () => {
  expect(() => check('n1 n2 n3', 'n1 n2 n3')).not.toThrow();
  expect(() => check('n1 n2 n4', 'n1 n2 n3')).not.toThrow();
});

test('an edit that adds a member, drops one, or makes a witness is refused', () => {
  expect(() => check('n1 n2 n5', 'n1 n2 n3')).toThrow('names other members');
  expect(() => check('n1 n2', 'n1 n2 n4')).toThrow('names other members');
  expect(() => check('n1 n2 n4', 'n1 n2 n4', ['n1'])).toThrow(
    'n1 is not a witness according to the Raft log',
  );
});
