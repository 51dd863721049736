import { expect, test } from 'vitest';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import { openBackup } from '../../../node/backup/open-backup.ts';
import { directoryStore } from '../../../node/backup/store/directory-store.ts';
import { withEncryption } from '../../../node/backup/store/encrypted-store.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { memoryStore } from './memory-store.ts';
import { entries } from './numbered-log.ts';
import { checkEveryStall, newBucket, successorPlans } from './stalled-writer.ts';

// test/integration/backup-stores.test.ts has more schedules, a directory, and a real bucket.

test('a writer that stalls before any request does not damage the work of its successor', async () => {
  for (const plan of successorPlans) await checkEveryStall(newBucket, { plan, successorSteps: 1 });
}, 180_000);

test.each([
  ['a directory', directoryStore],
  ['a bucket', () => memoryStore(new Map())],
])('in %s, a late writer does not replace the key of a new backup', async (_, open) => {
  using directory = temporaryDirectory();
  const plain = open(directory.path);
  const [late, store] = [await withEncryption(plain, 'key'), await withEncryption(plain, 'key')];
  const stalled = await late.forWriter(() => Promise.resolve());
  await BackupWriter.open({ store, clusterId: 'shop' });

  await expect(stalled.put('archive.json', new Uint8Array(1))).rejects.toThrow('has begun');

  const { identity } = await openBackup(await withEncryption(plain, 'key'));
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
    const writer = await BackupWriter.open({ store, clusterId: 'shop' });
    for (const entry of entries) await writer.add(entry);
    await writer.save(null);

    expect((await openBackup(store)).segments).toMatchObject([{ last: entries.length }]);
    expect(conditionalWrites).toBeLessThan(4);
  },
);
