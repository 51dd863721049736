import { expect } from 'vitest';
import { fromUtf8, utf8 } from '../../../base/bytes.ts';
import type { ObjectStore } from '../../../node/backup/store/object-store.ts';

/** Checks that an empty store behaves as a backup requires. */
export async function checkStore(store: ObjectStore): Promise<void> {
  expect(await store.list()).toEqual([]);
  expect(await store.get('a')).toBeNull();

  await store.put('a', utf8('first'));
  await store.put('a', utf8('second'));
  await store.put('b.0.log', new Uint8Array(0));

  expect((await store.list()).toSorted()).toEqual(['a', 'b.0.log']);
  expect(fromUtf8((await store.get('a')) ?? utf8(''))).toBe('second');
  expect(await store.get('b.0.log')).toHaveLength(0);
  await store.remove('b.0.log');
  await store.remove('b.0.log');
  expect(await store.list()).toEqual(['a']);
}
