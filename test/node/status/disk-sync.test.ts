import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { DiskSyncWatch, type DiskTraffic } from '../../../node/status/disk-sync-watch.ts';
import { FileSyncProbe } from '../../../node/status/file-sync-probe.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('the times are those of the last ten seconds, and unknown before there are ten', async () => {
  const clock = new FakeClock();
  let syncMs = 0;
  const watch = new DiskSyncWatch(
    { measure: async () => syncMs, trafficOf: () => null, close: () => undefined },
    clock,
  );
  const pass = async (seconds: number, ms: number): Promise<DiskSyncWatch['times']> => {
    syncMs = ms;
    for (let second = 0; second < seconds; second += 1) {
      clock.advance(1000);
      await new Promise(setImmediate);
    }
    return watch.times;
  };

  expect(await pass(9, 2)).toBeNull();
  expect(await pass(9, 300)).toMatchObject({ minMs: 2, medianMs: 300 });
  expect(await pass(1, 300)).toMatchObject({ minMs: 300, medianMs: 300 });
});

test("the traffic is that of the node's processes in these seconds, also across a restart", async () => {
  const clock = new FakeClock();
  // Each process has read and written as many bytes in each second as its number says.
  const trafficOf = (pid: number): DiskTraffic => {
    const bytes = 1e9 + (pid * clock.monotonicMs()) / 1000;
    return { readBytes: bytes, writeBytes: 2 * bytes };
  };
  const watch = new DiskSyncWatch({ measure: async () => 1, trafficOf, close: () => {} }, clock);
  const pass = async (
    seconds: number,
    pids: readonly number[],
  ): Promise<DiskSyncWatch['times']> => {
    for (let second = 0; second < seconds; second += 1) {
      watch.countFor(pids);
      clock.advance(1000);
      await new Promise(setImmediate);
    }
    return watch.times;
  };

  expect(await pass(11, [10, 100])).toMatchObject({
    readBytesPerSecond: 110,
    writtenBytesPerSecond: 220,
  });
  expect(await pass(5, [10, 300])).toMatchObject({ readBytesPerSecond: 210 });
  expect(await pass(10, [10])).toMatchObject({ readBytesPerSecond: 10 });
});

test('a probe leaves no file behind, and skips a directory that is missing', async () => {
  using temporary = temporaryDirectory();
  const directory = temporary.path;
  const missing = join(directory, 'mysql');
  const probes = [[missing, directory], [missing]].map(
    (directories) => new FileSyncProbe(directories, new SystemClock()),
  );

  const times = await Promise.all(probes.map((probe) => probe.measure()));
  const files = readdirSync(directory);
  for (const probe of probes) probe.close();

  expect(times).toEqual([expect.any(Number), null]);
  expect(files).toEqual([]);
});
