import { expect, test } from 'vitest';
import type { VerificationStatus } from '../../../../mysql-bridge/consistency/verify/verification-status.ts';
import type { MemberStatus, MySqlStatus } from '../../../../node/cluster/status/node-status.ts';
import { awaitedSuccessor, chooseSuccessor } from '../../../../node/cluster/status/successor.ts';
import { clusterWith, syncing } from '../../../support/cluster-status.ts';
import { verificationWith } from '../../../support/data-states.ts';
import { nodeStatus } from '../../../support/node-status.ts';

function member(id: string, mysql: Partial<MySqlStatus> = {}): MemberStatus {
  return { kind: 'reached', id, status: nodeStatus({ node: id, mysql }) };
}

function choose(nodes: readonly MemberStatus[], target: string | null = null) {
  return chooseSuccessor(nodes, { self: 'n1', target, takeOverMsMax: 1000 });
}

const held = { heldBy: 'a session of app (connection 7) holds rows of shop.orders' };

test('with every follower ready, the choice is left to Raft', () => {
  expect(choose([member('n1'), member('n2'), member('n3')])).toEqual({
    kind: 'ready',
    target: null,
  });
});

test('a follower that a reader blocks, or that has a large backlog, is not chosen', () => {
  expect(choose([member('n2', held), member('n3')])).toEqual({ kind: 'ready', target: 'n3' });
  const late = member('n3', { takeOverSeconds: 12 });
  expect(choose([member('n2'), late])).toEqual({ kind: 'ready', target: 'n2' });
});

test('a named target that is not ready is refused with the reason', () => {
  expect(choose([member('n2', held), member('n3')], 'n2')).toEqual({
    kind: 'none',
    reason: `n2 cannot take over now: ${held.heldBy}`,
  });
});

test('a node whose server does not run cannot take over', () => {
  const starting = member('n2', { role: 'starting', reason: 'just started' });
  expect(choose([starting], 'n2')).toMatchObject({ reason: expect.stringContaining('starting') });
});

test('a node that does not answer, or reports no lag, is left to Raft', () => {
  const gone: MemberStatus = { kind: 'unreachable', id: 'n2', address: 'n2:7105', reason: '' };
  expect(choose([gone], 'n2')).toEqual({ kind: 'ready', target: 'n2' });
  expect(choose([member('n3')], 'n3')).toEqual({ kind: 'ready', target: 'n3' });
});

function verifying(id: string, change: Partial<VerificationStatus>): MemberStatus {
  const verification = verificationWith({ verifiedIndex: 7, ...change });
  return { kind: 'reached', id, status: { ...nodeStatus({ node: id }), verification } };
}

test('a verified replica is preferred, and one that differs from the primary is refused', () => {
  const unverified = verifying('n2', { unverifiedStatements: 1 });
  const reseed = { reason: 'it differs', fromIndex: 8, isStuck: false, primary: 'n1' };
  expect(choose([unverified, verifying('n3', {})])).toEqual({ kind: 'ready', target: 'n3' });
  expect(choose([unverified, verifying('n3', { reseed })])).toEqual({
    kind: 'ready',
    target: 'n2',
  });
  expect(choose([verifying('n3', { reseed })], 'n3')).toEqual({
    kind: 'none',
    reason: 'n3 cannot take over now: it is being reseeded, because it differs',
  });
});

test.each([
  ['the higher priority', [{}, {}, { priority: 2 }]],
  ['a healthy disk, whatever its priority', [{}, { ...syncing(300), priority: 9 }, syncing(1)]],
  ['the node that is not drained', [{}, { drain: 'drained', priority: 9 }, {}]],
  ['the node that is not stopping', [{}, { drain: 'stopping' }, {}]],
] as const)('the successor is %s', (_what, nodes) => {
  expect(choose(clusterWith(...nodes).nodes)).toEqual({ kind: 'ready', target: 'n3' });
});

test('a drained node and a read replica are refused by name', () => {
  const peers = clusterWith({}, {}, {}).nodes.flatMap((one) =>
    one.kind === 'reached' && one.id === 'n1' ? one.status.raft.peers : [],
  );
  const learners = peers.map((peer) =>
    peer.id === 'n3' ? { ...peer, kind: 'learner' as const } : peer,
  );
  const { nodes } = clusterWith({ raft: { peers: learners } }, { drain: 'drained' }, {});

  expect(choose(nodes)).toEqual({
    kind: 'none',
    reason: 'n2 cannot take over now: it is drained; n3 cannot take over now: it does not vote',
  });
});

function awaited(...others: readonly MemberStatus[]) {
  return awaitedSuccessor([member('n1', { role: 'primary' }), ...others], {
    self: 'n1',
    takeOverMsMax: 1000,
  });
}

const behind = member('n2', { takeOverSeconds: 95 });
const dead: MemberStatus = { kind: 'unreachable', id: 'n3', address: 'n3:7105', reason: '' };

test('a stop waits for the replica that is least behind, also beside a dead node', () => {
  const expected = {
    reason: 'n2 cannot take over now: it has to apply the log for about 95 s first',
    takeOverMs: 95_000,
  };
  expect(awaited(member('n3', { takeOverSeconds: 120 }), behind)).toEqual(expected);
  expect(awaited(member('n3', { role: 'starting' }), behind)).toEqual(expected);
  expect(awaited(dead, behind)).toEqual(expected);
});

test('a stop waits for a replica that is still in a statement when its estimate has run out', () => {
  const overdue = member('n2', { takeOverSeconds: 0.8, lagSeconds: 21 });

  expect(awaited(overdue)).toEqual({
    reason: 'n2 cannot take over now: it is 21 s behind',
    takeOverMs: 21_000,
  });
  expect(awaited(overdue, member('n3', { lagSeconds: 0.4 }))).toBeNull();
});

test.each([
  ['is starting', { role: 'starting' }],
  ['is blocked by a reader', held],
])('a stop waits for a replica that %s, although it reports no backlog', (_what, mysql) => {
  expect(awaited(member('n2', mysql))?.takeOverMs).toBeGreaterThan(86_400_000);
});

const standstill = { gtid: '', statement: '', number: 1032, error: '', isReplayed: false };
const stopping = { ...nodeStatus({ mysql: { takeOverSeconds: 95 } }), drain: 'stopping' } as const;

test.each<[string, MemberStatus[]]>([
  ['one replica is ready', [behind, member('n3')]],
  ['there is no other node', []],
  ['the other node is dead', [dead]],
  ['the other node is a witness', [member('n2', { role: 'witness' })]],
  ['the other MySQL keeps failing', [member('n2', { role: 'backing-off' })]],
  ['the other node is stopping too', [{ kind: 'reached', id: 'n2', status: stopping }]],
  [
    'replication has stopped',
    [member('n2', { takeOverSeconds: 95, standstill: { ...standstill, kind: 'data' } })],
  ],
])('a stop does not wait if %s', (_what, others) => {
  expect(awaited(...others)).toBeNull();
});

test('a stop waits for a replica in service, also beside a drained one with a high priority', () => {
  const { nodes } = clusterWith(
    {},
    { drain: 'drained', priority: 9 },
    { mysql: { takeOverSeconds: 5 } },
  );

  expect(awaitedSuccessor(nodes, { self: 'n1', takeOverMsMax: 1000 })?.takeOverMs).toBe(5000);
});
