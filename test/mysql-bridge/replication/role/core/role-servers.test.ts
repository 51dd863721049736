import { expect, test } from 'vitest';
import {
  hasServer,
  isServerReady,
  isServerUp,
} from '../../../../../mysql-bridge/replication/role/core/role-servers.ts';

test.each([
  ['starting', true, false, false],
  ['catching-up', true, true, false],
  ['replica', true, true, true],
  ['fencing', false, false, false],
  ['a role of another version', false, false, false],
])('%s: a server is there: %s, answers: %s, is ready: %s', (role, ...expected) => {
  expect([hasServer(role), isServerUp(role), isServerReady(role)]).toEqual(expected);
});
