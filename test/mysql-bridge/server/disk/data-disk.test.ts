import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DataDisk, diskProbeFile } from '../../../../mysql-bridge/server/disk/data-disk.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

test('a disk that takes writes has no fault, and the probe keeps its size', async () => {
  using directory = temporaryDirectory();
  const disk = new DataDisk({ directory: directory.path, clock: new FakeClock() });

  const faults = [await disk.fault(5000), await disk.fault(5000)];

  expect(faults).toEqual([null, null]);
  expect(readFileSync(join(directory.path, diskProbeFile)).length).toBe(512);
});

test('a disk with little free space is full only if a write fails, and the probe frees its space again (N7)', async () => {
  using directory = temporaryDirectory();
  const options = { directory: directory.path, clock: new FakeClock() };
  const disk = new DataDisk({ ...options, freeBytesMin: Number.MAX_SAFE_INTEGER });

  expect(await disk.fault(5000)).toBeNull();
  expect(readFileSync(join(directory.path, diskProbeFile)).length).toBe(512);
});

test('a disk on which a write fails with ENOSPC is full (N7)', async () => {
  using directory = temporaryDirectory();
  const options = { directory: directory.path, clock: new FakeClock() };
  const disk = new DataDisk({ ...options, freeBytesMin: Number.MAX_SAFE_INTEGER });
  // The device that is always full.
  symlinkSync('/dev/full', join(directory.path, diskProbeFile));

  expect(await disk.fault(5000)).toEqual({
    kind: 'full',
    text: `${directory.path}: the disk is full`,
  });
});

test('a directory that was deleted under a running server is a fault', async () => {
  using directory = temporaryDirectory();
  const disk = new DataDisk({ directory: join(directory.path, 'data'), clock: new FakeClock() });

  expect(await disk.fault(5000)).toEqual({
    kind: 'failing',
    text: `${directory.path}/data: the directory is gone`,
  });
});

test('the error of a failed write is reported', async () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'data');
  writeFileSync(path, 'no folder');
  const disk = new DataDisk({ directory: path, clock: new FakeClock() });

  expect((await disk.fault(5000))?.text).toMatch(/: the disk takes no write: ENOTDIR/);
});

test('a hanging write times out, is not started twice, and clears the timeout fault when it returns (N7)', async () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, diskProbeFile);
  // Opening a pipe to write waits in the kernel until somebody reads.
  execFileSync('mkfifo', [path]);
  const clock = new FakeClock();
  const disk = new DataDisk({ directory: directory.path, clock });

  const first = disk.fault(5000);
  clock.advance(5000);
  const second = disk.fault(5000);
  clock.advance(5000);
  const said = [(await first)?.text, (await second)?.text];
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const released = await disk.fault(5000);
  closeSync(reader);
  rmSync(path);

  const hangs = `${directory.path}: the disk did not take a write for 5000 ms`;
  expect(said).toEqual([hangs, hangs]);
  // A pipe has no positions: it is this one write that came back.
  expect(released?.text).toMatch(/: the disk takes no write: ESPIPE/);
  expect(await disk.fault(5000)).toBeNull();
});

test.each([
  ['go on', Infinity, 10_000],
  ['stop with it', 500, 5000],
])("a write hangs, and the server's reads %s", async (_, readsUntilMs, waitedMs) => {
  using directory = temporaryDirectory();
  const path = join(directory.path, diskProbeFile);
  execFileSync('mkfifo', [path]);
  const clock = new FakeClock();
  const beganMs = clock.monotonicMs();
  // MySQL reads 30 pages in each millisecond.
  const readBytes = (): number =>
    30 * 16_384 * Math.min(readsUntilMs, clock.monotonicMs() - beganMs);
  const disk = new DataDisk({ directory: directory.path, clock, readBytes });

  const asked = disk.fault(5000).then((fault) => [fault?.text, clock.monotonicMs() - beganMs]);
  for (let second = 0; second < 10; second += 1) {
    clock.advance(1000);
    await new Promise(setImmediate);
  }
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  await disk.fault(5000);
  closeSync(reader);

  const text = `${directory.path}: the disk did not take a write for ${waitedMs} ms`;
  expect(await asked).toEqual([text, waitedMs]);
});
