import { BackupError } from '../errors.ts';
import type { ObjectStore, OwnerCheck } from './object-store.ts';

// Fences a writer in a store that can make a write depend on the object's version, as S3 can. The
// writer learns the version, then checks that it owns the backup, and then writes on condition of
// that version. If a successor has written the object since the check, the store refuses the write.

/** An object's ETag; null if there is no such object. */
export type ObjectVersion = string | null;

export type ConditionalOutcome =
  | { readonly kind: 'written'; readonly version: ObjectVersion }
  /** `unsupported` means that the store has no conditional writes. */
  | { readonly kind: 'refused' | 'unsupported' }
  /** It was refused after an attempt that may have succeeded. */
  | { readonly kind: 'unknown' };

export interface VersionedObjects extends Pick<ObjectStore, 'location' | 'get' | 'put'> {
  versionOf(name: string): Promise<ObjectVersion>;
  putIf(name: string, bytes: Uint8Array, expected: ObjectVersion): Promise<ConditionalOutcome>;
}

/**
 * The size of the ETag cache. A segment's first part is rewritten after at most 600 other parts.
 */
const versionsMax = 1024;
const attemptsMax = 4;

/** Returns the fenced `put` function of one writer. */
export function conditionalPut(
  objects: VersionedObjects,
  checkOwner: OwnerCheck,
): ObjectStore['put'] {
  const versions = new Map<string, ObjectVersion>();
  let hasConditions = true;
  const remember = (name: string, version: ObjectVersion): void => {
    versions.delete(name);
    const [oldest] = versions.set(name, version).keys();
    if (versions.size > versionsMax && oldest !== undefined) versions.delete(oldest);
  };
  /** False if the store has no conditional writes. Some refuse them, even when they hold. */
  const putIfOwner = async (name: string, bytes: Uint8Array): Promise<boolean> => {
    let expected = versions.get(name) ?? null;
    let baselessRefusals = 0;
    for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
      const outcome = await objects.putIf(name, bytes, expected);
      if (outcome.kind === 'written') {
        remember(name, outcome.version);
        return true;
      }
      const found = await objects.versionOf(name);
      const isWritten = outcome.kind === 'unknown' && (await holds(objects, name, bytes));
      await checkOwner(name);
      if (isWritten) {
        remember(name, found);
        return true;
      }
      baselessRefusals += Number(found === expected);
      if (outcome.kind === 'unsupported' || baselessRefusals === attemptsMax - 1) return false;
      expected = found;
    }
    const message = `another program keeps changing ${name} in ${objects.location}`;
    throw new BackupError('BACKUP_INTERRUPTED', message);
  };
  return async (name, bytes) => {
    if (hasConditions && (await putIfOwner(name, bytes))) return;
    // Backups to such a store rely on the owner check alone.
    hasConditions = false;
    await objects.put(name, bytes);
  };
}

async function holds(objects: VersionedObjects, name: string, bytes: Uint8Array): Promise<boolean> {
  const stored = await objects.get(name);
  return stored !== null && Buffer.compare(stored, bytes) === 0;
}
