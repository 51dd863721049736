/**
 * A row of `performance_schema.metadata_locks`: what somebody holds, or waits for, on an object.
 * MySQL manual, "The metadata_locks Table"; names of types are those of `sql/mdl.h`.
 */
export interface MetadataLock {
  /** The id that KILL takes; null for a background thread. */
  readonly connectionId: number | null;
  readonly isApplier: boolean;
  /** The type, schema and name of the locked object. */
  readonly object: string;
  readonly type: string;
  readonly isGranted: boolean;
}

/**
 * For each lock type on a table or routine, the types that conflict with it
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
  // Scoped locks: on schemas, backups and commits.
  INTENTION_EXCLUSIVE: ['SHARED', 'EXCLUSIVE'],
};

/**
 * Returns the connections that block a server's appliers. That includes those with a pending
 * request ahead of the applier's, because a pending table lock is granted first.
 */
export function blockingConnections(locks: readonly MetadataLock[]): ReadonlySet<number> {
  const waiting = locks.filter(({ isApplier, isGranted }) => isApplier && !isGranted);
  const blocking = locks.flatMap((lock) => {
    const isBlocking = waiting.some(
      (wanted) => wanted.object === lock.object && isConflict(wanted.type, lock.type),
    );
    return isBlocking && !lock.isApplier && lock.connectionId !== null ? [lock.connectionId] : [];
  });
  return new Set(blocking);
}

/**
 * A type that is not listed, such as SHARED_NO_WRITE or EXCLUSIVE, conflicts with any lasting lock.
 */
function isConflict(wanted: string, other: string): boolean {
  return conflicts[wanted]?.includes(other) ?? true;
}
