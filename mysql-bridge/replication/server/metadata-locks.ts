/**
 * A row of `performance_schema.metadata_locks`: what somebody holds, or waits for, on an object.
 * MySQL manual, "The metadata_locks Table"; names of types are those of `sql/mdl.h`.
 */
export interface MetadataLock {
  /** As KILL takes it; null: a thread of the server itself. */
  readonly connectionId: number | null;
  readonly isApplier: boolean;
  /** Type, schema and name: equal for all that is asked for on the same object. */
  readonly object: string;
  readonly type: string;
  readonly isGranted: boolean;
}

/**
 * Types that a lock of this type does not go together with, on a table or a routine
 * (`m_granted_incompatible` in `sql/mdl.cc`).
 */
const conflicts: Readonly<Record<string, readonly string[]>> = {
  SHARED: ['EXCLUSIVE'],
  SHARED_HIGH_PRIO: ['EXCLUSIVE'],
  SHARED_READ: ['SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  SHARED_WRITE: ['SHARED_READ_ONLY', 'SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  SHARED_WRITE_LOW_PRIO: [
    'SHARED_READ_ONLY',
    'SHARED_NO_WRITE',
    'SHARED_NO_READ_WRITE',
    'EXCLUSIVE',
  ],
  SHARED_UPGRADABLE: ['SHARED_UPGRADABLE', 'SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  SHARED_READ_ONLY: ['SHARED_WRITE', 'SHARED_WRITE_LOW_PRIO', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  // Of whole schemas, of backups, of all commits.
  INTENTION_EXCLUSIVE: ['SHARED', 'EXCLUSIVE'],
};

/**
 * The connections that a server's appliers wait for. Who waits in front of them is in their way as
 * well: a lock on a whole table that somebody asked for is granted first, however long that takes.
 */
export function connectionsInTheWay(locks: readonly MetadataLock[]): ReadonlySet<number> {
  const waiting = locks.filter(({ isApplier, isGranted }) => isApplier && !isGranted);
  const inTheWay = locks.flatMap((lock) => {
    const isInTheWay = waiting.some(
      (wanted) => wanted.object === lock.object && isConflict(wanted.type, lock.type),
    );
    return isInTheWay && !lock.isApplier && lock.connectionId !== null ? [lock.connectionId] : [];
  });
  return new Set(inTheWay);
}

/**
 * What is not in the table, as SHARED_NO_WRITE and EXCLUSIVE, goes together with nothing that
 * lasts.
 */
function isConflict(wanted: string, other: string): boolean {
  return conflicts[wanted]?.includes(other) ?? true;
}
