import { expect, test } from 'vitest';
import { openArchive } from '../../backup/archive.ts';
import { ArchiveWriter } from '../../backup/archive-writer.ts';
import { withEncryption } from '../../backup/store/encrypted-store.ts';
import { folderStore } from '../../backup/store/folder-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { memoryStore } from './memory-store.ts';
import { entries } from './numbered-log.ts';
import { checkEveryStall, newBucket, successorPlans } from './stalled-writer.ts';

// test/integration/backup-stores.test.ts has more schedules, a directory, and a real bucket.

test('a writer that stalls before any request does not damage the work of its successor', async () => {
  for (const plan of successorPlans) await checkEveryStall(newBucket, { plan, successorSteps: 1 });
}, 180_000);

test.each([
  ['a directory', folderStore],
  ['a bucket', () => memoryStore(new Map())],
])('in %s, a late writer does not replace the key of a new backup', async (_, open) => {
  using directory = temporaryFolder();
  const plain = open(directory.path);
  const [late, store] = [await withEncryption(plain, 'key'), await withEncryption(plain, 'key')];
  const stalled = await late.forWriter(() => Promise.resolve());
  await ArchiveWriter.open({ store, clusterId: 'shop' });

  await expect(stalled.put('archive.json', new Uint8Array(1))).rejects.toThrow('has begun');

  const { identity } = await openArchive(await withEncryption(plain, 'key'));
  expect(identity.clusterId).toBe('shop');
});

test.each(['unsupported', 'refused'] as const)(
  'a store that answers every conditional write with "%s" still takes a backup',
  async (kind) => {
    let conditionalWrites = 0;
    const store = memoryStore(new Map(), (requests) => ({
      ...requests,
      putIf: () => {
        conditionalWrites += 1;
        return Promise.resolve({ kind });
      },
    }));
    const writer = await ArchiveWriter.open({ store, clusterId: 'shop' });
    for (const entry of entries) await writer.add(entry);
    await writer.save(null);

    expect((await openArchive(store)).pieces).toMatchObject([{ last: entries.length }]);
    expect(conditionalWrites).toBeLessThan(4);
  },
);
