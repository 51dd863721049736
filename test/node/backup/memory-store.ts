import { hash } from 'node:crypto';
import {
  conditionalPut,
  type VersionedObjects,
} from '../../../node/backup/store/conditional-writes.ts';
import type { ObjectStore } from '../../../node/backup/store/object-store.ts';

export type Objects = Map<string, Uint8Array>;

/**
 * A store in memory with the conditional writes of S3, whose versions depend only on the content.
 * It leaves out durability, and never fails. `adapt` can delay or change its requests.
 */
export function memoryStore(
  objects: Objects,
  adapt = (versioned: VersionedObjects): VersionedObjects => versioned,
): ObjectStore {
  const versionOf = (name: string): string | null => {
    const bytes = objects.get(name);
    return bytes === undefined ? null : hash('md5', bytes);
  };
  const versioned = adapt({
    location: 'memory',
    get: (name) => Promise.resolve(objects.get(name)?.slice() ?? null),
    put: (name, bytes) => Promise.resolve(void objects.set(name, Uint8Array.from(bytes))),
    versionOf: (name) => Promise.resolve(versionOf(name)),
    putIf: (name, bytes, expected) => {
      if (versionOf(name) !== expected) return Promise.resolve({ kind: 'refused' });
      objects.set(name, Uint8Array.from(bytes));
      return Promise.resolve({ kind: 'written', version: versionOf(name) });
    },
  });
  const store: ObjectStore = {
    location: 'memory',
    list: () => Promise.resolve([...objects.keys()]),
    get: versioned.get,
    put: versioned.put,
    remove: (name) => Promise.resolve(void objects.delete(name)),
    forWriter: (checkOwner) =>
      Promise.resolve({ ...store, put: conditionalPut(versioned, checkOwner) }),
  };
  return store;
}
