import { expect, test } from 'vitest';
import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import { healthOf, missingAccount } from '../../../node/status/node-status-view.ts';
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
});
