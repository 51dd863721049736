import { expect, test } from 'vitest';
import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import { canServe, healthOf, missingAccount } from '../../../node/status/node-status-view.ts';
import { nodeId, term } from '../../../raft/core/types.ts';

const following = { leaderId: nodeId('n1'), isRemoved: false };
const alone = { leaderId: null, isRemoved: false };
const removed = { leaderId: null, isRemoved: true };
const replica: RoleState = { kind: 'replica' };
const undecided: RoleState = { kind: 'undecided' };

test('a replica is healthy while it has a leader and no complaints', () => {
  expect(healthOf({ state: replica, isAppAccountReady: false }, [], following)).toBe('ok');
  expect(healthOf({ state: replica, isAppAccountReady: false }, [], alone)).toBe('degraded');
  expect(
    healthOf({ state: replica, isAppAccountReady: false }, ['its disk is full'], following),
  ).toBe('degraded');
});

test('a replica is starting until it has measured its lag', () => {
  const healths = [null, 40_000].map((lagMs) =>
    healthOf({ state: replica, isAppAccountReady: false, lagMs }, [], following),
  );

  expect(healths).toEqual(['starting', 'ok']);
});

test('a server that waits for the commit index is starting, or down if its node was removed', () => {
  expect(healthOf({ state: undecided, isAppAccountReady: false }, [], alone)).toBe('starting');
  expect(healthOf({ state: undecided, isAppAccountReady: false }, ['removed'], removed)).toBe(
    'down',
  );
  expect(healthOf({ state: replica, isAppAccountReady: false }, ['removed'], removed)).toBe(
    'degraded',
  );
});

test('a primary that checks its accounts after a failover does not report them as missing', () => {
  const state: RoleState = { kind: 'primary', term: term(2) };
  const checking = {
    state,
    isAppAccountReady: false,
    appAccountFault: null,
    isFirstPrimary: false,
  };

  expect([missingAccount(checking), healthOf(checking, [], following)]).toEqual([null, 'starting']);
  expect(missingAccount({ ...checking, isFirstPrimary: true })).toContain('not there yet');
  expect(missingAccount({ ...checking, appAccountFault: 'timed out' })).toContain('timed out');
  const warned = { ...checking, isAppAccountReady: true, appAccountFault: 'timed out' };
  expect(missingAccount(warned)).toContain('timed out');
});

test.each([
  ['a primary with a full disk', 'primary', 'disk-fault', true],
  ['a replica with a full disk', 'replica', 'disk-fault', true],
  ['a primary whose commits are stuck', 'primary', 'commits-stuck', true],
  ['a primary in a switchover', 'quiescing', null, true],
  ['a server that does not answer', 'primary', 'no-answer', false],
  ['a server that is starting', 'starting', null, false],
] as const)('readiness says whether clients can be served: %s', (_, role, kind, isReady) => {
  const fault = kind && { kind, reason: 'a fault', areCommitsStuck: false };
  const status = {
    state: { kind: role, term: 2 },
    isAppAccountReady: true,
    condition: { fault, isUnwell: fault !== null, isDiskUnwell: false },
  };
  const complaints = fault === null ? [] : [fault.reason];

  expect(canServe(status, complaints, following)).toBe(isReady);
  expect(canServe(status, complaints, alone)).toBe(false);
});
