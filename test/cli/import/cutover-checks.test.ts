import { expect, test } from 'vitest';
import {
  fenceObstacle,
  type SourceState,
  wayBackObstacle,
} from '../../../cli/import/core/cutover-checks.ts';
import { checkChoices } from '../../../cli/import/move/cutover-outlook.ts';

const source: SourceState = {
  uuid: '',
  version: 80_400,
  privileges: new Set([
    'SYSTEM_VARIABLES_ADMIN',
    'REPLICATION_SLAVE_ADMIN',
    'SELECT',
    'RELOAD',
    'CREATE USER',
  ]),
  role: 'primary',
  canPersist: true,
  hasGtids: true,
  hasFilters: false,
  isReadOnly: false,
  isSuperReadOnly: false,
  runsEvents: true,
};
const nodes = { areOutOfReach: false };

test('the fence and the way back do not need SUPER', () => {
  expect([fenceObstacle(source), wayBackObstacle(source, nodes)]).toEqual([null, null]);
});

test.each<[string, Partial<SourceState>]>([
  ['is a replica', { role: 'replica' }],
  ['is a member of a group', { role: 'group' }],
  ['is already read-only', { isSuperReadOnly: true }],
  ['needs SYSTEM_VARIABLES_ADMIN', { privileges: new Set() }],
])('a source that %s has neither a fence nor a way back', (reason, change) => {
  expect(fenceObstacle({ ...source, ...change })).toContain(reason);
  expect(wayBackObstacle({ ...source, ...change }, nodes)).toContain(reason);
});

test.each<[string, Partial<SourceState>]>([
  ['MySQL 8.0.26', { version: 50_744, privileges: new Set(['ALL PRIVILEGES']) }],
  ['gtid_mode=ON', { hasGtids: false }],
  ['filters', { hasFilters: true }],
  ['SELECT and RELOAD and CREATE USER', { privileges: new Set(['SUPER']) }],
])('without %s there is a fence, but no way back', (reason, change) => {
  expect(fenceObstacle({ ...source, ...change })).toBeNull();
  expect(wayBackObstacle({ ...source, ...change }, nodes)).toContain(reason);
});

test('a table without transactions rules out the way back', () => {
  expect(wayBackObstacle(source, nodes, ['shop.log'])).toContain('shop.log must be converted');
});

test('a way back to other hosts does not send its password unverified by default', () => {
  const outlook = { noFence: null, noWayBack: null, isWayBackLocal: false };
  const usual = { isSourceStopped: false, wantsWayBack: true };
  expect(() => checkChoices(outlook, usual)).toThrow('--way-back-ssl-ca');
  checkChoices({ ...outlook, isWayBackLocal: true }, usual);
  checkChoices(outlook, { ...usual, wantsWayBack: false });
  checkChoices(outlook, { ...usual, wayBackSsl: { mode: 'REQUIRED' } });
});
