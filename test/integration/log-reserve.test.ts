import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openLevelLogStore } from '../../log-store/index.ts';
import { freeSpaceForStart } from '../../node/directory/start-space.ts';
import { batch, entry, hardState, levelOptions, readAll } from '../log-store/support.ts';
import { until } from '../support/eventually.ts';
import { SmallDisk } from '../support/small-disk.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

test.each([
  { entryKiB: 60, perBatch: 1, storedMiBMin: 45 },
  { entryKiB: 900, perBatch: 12, storedMiBMin: 30 },
])(
  'a log without free space stores batches of $perBatch × $entryKiB KiB in its reserve, and opens again when that is used up',
  async ({ entryKiB, perBatch, storedMiBMin }) => {
    using directory = temporaryDirectory();
    using disk = await SmallDisk.mount(directory.path, 200);
    const node = disk.reach(directory.path);
    const options = levelOptions(join(node, 'log'));
    await using store = await openLevelLogStore({ ...options, keepsReserve: true });
    await store.write(batch({ hardState: hardState(1) }));
    await until(() => existsSync(join(node, 'log/reserve/8.spare')), 'the reserve is full');
    disk.fill(0);

    let last = 0;
    const writeForEver = async (): Promise<never> => {
      for (; ; last += perBatch) {
        const entries = Array.from({ length: perBatch }, (_, at) =>
          entry(last + at + 1, 1, Buffer.alloc(entryKiB * 1024, last + at)),
        );
        await store.write(batch({ entries, hardState: hardState(2, 'n2') }));
        disk.fill(0);
      }
    };
    await expect(writeForEver()).rejects.toMatchObject({ code: 'DISK_FULL' });
    await store.close();
    disk.fill(0);
    await freeSpaceForStart(node, {});

    await using reopened = await openLevelLogStore(options);
    expect((last * entryKiB) / 1024).toBeGreaterThan(storedMiBMin);
    expect(reopened.opened).toMatchObject({ lastIndex: last, hardState: hardState(2, 'n2') });
    const ends = (await readAll(reopened, 1, last)).map(({ payload }) => payload.at(-1));
    expect(ends).toEqual(Array.from({ length: last }, (_, at) => at % 256));
  },
);
