import { expect, test } from 'vitest';
import type { MemberStatus, MySqlStatus } from '../../../cluster/status/node-status.ts';
import { chooseSuccessor } from '../../../cluster/status/successor.ts';
import type { VerificationStatus } from '../../../mysql-bridge/verify/verification-status.ts';
import { clusterWith, syncing } from '../../support/cluster-status.ts';
import { nodeStatus } from '../../support/node-status.ts';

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

test('who is held up by a reader, or has much to apply, is passed over', () => {
  expect(choose([member('n2', held), member('n3')])).toEqual({ kind: 'ready', target: 'n3' });
  const late = member('n3', { takeOverSeconds: 12 });
  expect(choose([member('n2'), late])).toEqual({ kind: 'ready', target: 'n2' });
});

test('a node that was asked for by name is refused with what is in its way', () => {
  expect(choose([member('n2', held), member('n3')], 'n2')).toEqual({
    kind: 'none',
    reason: `n2 cannot take over now: ${held.heldBy}`,
  });
});

test('a node whose server does not run cannot take over', () => {
  const starting = member('n2', { role: 'starting', reason: 'just started' });
  expect(choose([starting], 'n2')).toMatchObject({ reason: expect.stringContaining('starting') });
});

test('a node that does not answer, or is of an earlier version, is left to Raft', () => {
  const gone: MemberStatus = { kind: 'unreachable', id: 'n2', address: 'n2:7105', reason: '' };
  expect(choose([gone], 'n2')).toEqual({ kind: 'ready', target: 'n2' });
  expect(choose([member('n3')], 'n3')).toEqual({ kind: 'ready', target: 'n3' });
});

function verifying(id: string, change: Partial<VerificationStatus>): MemberStatus {
  const verification = {
    verifiedIndex: 7,
    unverifiedStatements: 0,
    unverifiedSeconds: 0,
    reseed: null,
    pausedBecause: null,
    findings: [],
    ...change,
  };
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
