import { expect, test } from 'vitest';
import {
  blockingLocks,
  type MetadataLock,
} from '../../../../mysql-bridge/server/sessions/metadata-locks.ts';

const reader = 7;

function lock(type: string, options: Partial<MetadataLock> = {}): MetadataLock {
  return {
    connectionId: reader,
    isApplier: false,
    object: 'TABLE.shop.orders',
    type,
    isGranted: true,
    ...options,
  };
}

function blockingConnections(locks: readonly MetadataLock[]): readonly (number | null)[] {
  return blockingLocks(locks).map(({ connectionId }) => connectionId);
}

function waiting(type: string, options: Partial<MetadataLock> = {}): MetadataLock {
  return lock(type, { connectionId: 5, isApplier: true, isGranted: false, ...options });
}

test.each([
  ['a schema change behind an idle transaction', 'EXCLUSIVE', 'SHARED_READ', true],
  ['a write behind LOCK TABLES … READ', 'SHARED_WRITE', 'SHARED_READ_ONLY', true],
  ['a write beside a reader', 'SHARED_WRITE', 'SHARED_READ', false],
  ['any change behind FLUSH TABLES WITH READ LOCK', 'INTENTION_EXCLUSIVE', 'SHARED', true],
  ['a schema change behind LOCK INSTANCE FOR BACKUP', 'INTENTION_EXCLUSIVE', 'SHARED', true],
  ['one change beside another', 'INTENTION_EXCLUSIVE', 'INTENTION_EXCLUSIVE', false],
  ['a type that a later server has', 'SHARED_ODD', 'SHARED_READ', true],
])('%s: whether it blocks the applier', (_name, wanted, held, isInTheWay) => {
  const found = blockingConnections([waiting(wanted), lock(held)]);
  expect([...found]).toEqual(isInTheWay ? [reader] : []);
});

test('a pending table lock ahead of the applier blocks it, but a reader of that table does not', () => {
  const locks = [
    lock('SHARED_READ', { connectionId: 8 }),
    lock('EXCLUSIVE', { isGranted: false }),
    waiting('SHARED_WRITE'),
  ];
  expect([...blockingConnections(locks)]).toEqual([reader]);
});

test('locks on other objects and locks of appliers do not block, nor any while no applier waits', () => {
  const other = waiting('EXCLUSIVE', { object: 'TABLE.shop.carts' });
  const applier = waiting('SHARED_WRITE', { connectionId: 6, isGranted: true });
  expect([...blockingConnections([other, lock('SHARED_READ')])]).toEqual([]);
  expect([...blockingConnections([lock('EXCLUSIVE', { isGranted: false })])]).toEqual([]);
  expect([...blockingConnections([waiting('EXCLUSIVE'), applier])]).toEqual([]);
});
