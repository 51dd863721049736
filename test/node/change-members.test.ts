import { expect, test } from 'vitest';
import { changeMembers } from '../../node/change-members.ts';
import type { MemberConfig } from '../../node/config/config-schema.ts';
import { voterMember } from '../../raft/core/membership.ts';
import { logIndex, nodeId } from '../../raft/core/types.ts';
import {
  MembershipRefusedError,
  MembershipUnsettledError,
  NotLeaderError,
  ShuttingDownError,
} from '../../raft/errors.ts';
import type { MemberChange } from '../../raft/index.ts';
import { nodeStatus } from '../support/node-status.ts';

const member: MemberConfig = {
  id: 'n3',
  host: 'db3.example',
  raftPort: 7101,
  adminPort: 7102,
  forwardReadWritePort: 7103,
  forwardReadOnlyPort: 7104,
};

const { raft: status } = nodeStatus({
  raft: {
    membership: {
      incoming: [voterMember(nodeId('n1')), { ...voterMember(nodeId('n2')), kind: 'witness' }],
      outgoing: [],
    },
  },
});

test('a node that is added again is a learner at its configured address, to be promoted to a voter', async () => {
  const asked: (readonly MemberChange[])[] = [];
  const raft = {
    status,
    changeMembership: (changes: readonly MemberChange[]) => {
      asked.push(changes);
      return Promise.resolve(logIndex(9));
    },
  };

  const report = await changeMembers(
    raft,
    { members: [member], witnesses: [] },
    { kind: 'add', node: 'n3' },
  );

  expect(report).toEqual({ outcome: 'changed', reason: 'committed at index 9' });
  const address = { host: 'db3.example', port: 7101 };
  expect(asked).toEqual([
    [{ kind: 'add', member: { id: 'n3', kind: 'learner', address, promotion: 'voter' } }],
  ]);
});

test.for([
  [new MembershipRefusedError('not-ready', 'too early'), 'refused'],
  [new NotLeaderError(nodeId('n2')), 'refused'],
  [new MembershipUnsettledError(null), 'unknown'],
  [new ShuttingDownError(), 'unknown'],
] as const)('%s ends a change as %s', async ([error, outcome]) => {
  const raft = { status, changeMembership: () => Promise.reject(error) };

  const report = await changeMembers(
    raft,
    { members: [member], witnesses: [] },
    { kind: 'remove', node: 'n3' },
  );

  expect(report).toEqual({ outcome, reason: error.message });
});

test.for([
  ['promote', 'n1', 'n1 votes already'],
  ['demote', 'n2', 'n2 is a witness, and a witness always votes'],
  ['promote', 'n3', 'n3 is not a member'],
] as const)('a request to %s %s is refused: %s', async ([kind, node, reason]) => {
  const raft = { status, changeMembership: () => Promise.resolve(logIndex(9)) };

  const report = await changeMembers(raft, { members: [member], witnesses: [] }, { kind, node });

  expect(report).toEqual({ outcome: 'refused', reason });
});
