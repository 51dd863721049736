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
  /** Its thread waits until others have closed a table that FLUSH TABLES has marked. */
  readonly awaitsFlush?: boolean;
  /** It belongs to a transaction that is idle, or whose statement has only just begun. */
  readonly isTableClosed?: boolean;
}

/**
 * For each lock type on a table or routine, the types that conflict with it
 * (`m_granted_incompatible` in `sql/mdl.cc`).
 */
const conflicts: Readonly<Record<string, readonly string[]>> = {
  SHARED: ['INTENTION_EXCLUSIVE', 'EXCLUSIVE'],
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
  SHARED_NO_WRITE: [
    'SHARED_WRITE',
    'SHARED_WRITE_LOW_PRIO',
    'SHARED_UPGRADABLE',
    'SHARED_NO_WRITE',
    'SHARED_NO_READ_WRITE',
    'EXCLUSIVE',
  ],
  // Scoped locks: on schemas, backups and commits.
  INTENTION_EXCLUSIVE: ['SHARED', 'EXCLUSIVE'],
};

/**
 * For each lock type, the pending requests that are granted before it, whichever came first
 * (`m_waiting_incompatible`). The other types yield only to EXCLUSIVE.
 */
const yieldsTo: Readonly<Record<string, readonly string[]>> = {
  SHARED_HIGH_PRIO: [],
  SHARED_READ: ['SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  SHARED_WRITE: ['SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  SHARED_WRITE_LOW_PRIO: [
    'SHARED_READ_ONLY',
    'SHARED_NO_WRITE',
    'SHARED_NO_READ_WRITE',
    'EXCLUSIVE',
  ],
  SHARED_READ_ONLY: ['SHARED_WRITE', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  EXCLUSIVE: [],
  INTENTION_EXCLUSIVE: ['SHARED', 'EXCLUSIVE'],
};

/** The locks of sessions that an applier waits for. */
export function blockingLocks<Lock extends MetadataLock>(locks: readonly Lock[]): readonly Lock[] {
  const ofAppliers = locks.filter((lock) => lock.isApplier && isWaiting(lock));
  return locks.filter((lock) => isOfSession(lock) && ofAppliers.some((own) => waitsFor(own, lock)));
}

/** The requests of sessions that wait for an object which an applier holds, or waits for too. */
export function queuedLocks<Lock extends MetadataLock>(locks: readonly Lock[]): readonly Lock[] {
  const objects = new Set(locks.filter(({ isApplier }) => isApplier).map(({ object }) => object));
  return locks.filter((lock) => isOfSession(lock) && isWaiting(lock) && objects.has(lock.object));
}

function isOfSession({ isApplier, connectionId }: MetadataLock): boolean {
  return !isApplier && connectionId !== null;
}

function isWaiting({ isGranted, awaitsFlush = false }: MetadataLock): boolean {
  return !isGranted || awaitsFlush;
}

/** Whether a request cannot be granted because of another lock or request. */
export function waitsFor(waiting: MetadataLock, other: MetadataLock): boolean {
  if (waiting.object !== other.object) return false;
  if (waiting.awaitsFlush) return !isWaiting(other) && !other.isTableClosed;
  if (!other.isGranted) return (yieldsTo[waiting.type] ?? ['EXCLUSIVE']).includes(other.type);
  // A type that is not listed, such as EXCLUSIVE, conflicts with any lasting lock.
  return conflicts[waiting.type]?.includes(other.type) ?? true;
}
