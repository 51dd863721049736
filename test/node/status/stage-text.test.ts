import { expect, test } from 'vitest';
import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import { stageText } from '../../../node/status/stage-text.ts';

const term = 1;
const waiting: readonly RoleState[] = [
  { kind: 'undecided' },
  { kind: 'cutting' },
  { kind: 'starting' },
  { kind: 'joining' },
  { kind: 'catching-up', term },
  { kind: 'taking-over', term },
  { kind: 'backing-off', ticksLeft: 5 },
  { kind: 'condemning' },
  { kind: 'rebuilding' },
];
const settled: readonly RoleState[] = [
  { kind: 'replica' },
  { kind: 'primary', term },
  { kind: 'quiescing', term },
  { kind: 'handing-over', term },
  { kind: 'resuming', term },
  { kind: 'fencing' },
];

test.each(waiting)('the state $kind has a progress text', (state) => {
  expect(stageText(state)).toMatch(/^[a-z]/);
});

test.each(settled)('the state $kind has no progress text', (state) => {
  expect(stageText(state)).toBeNull();
});
