import { chmodSync, mkdtempSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { beforeAll, expect } from 'vitest';

// A setup file of vitest. It points TMPDIR at a directory in memory, so that the servers of a test
// file do not wait for the disk, nor for the syncs of the files that run beside it.

const memory = '/dev/shm';
/** Leaves room for the other files that run at the same time. */
const freeBytesMin = 8 * 1024 ** 3;
/** These test disks, crashes of the log, power cuts or `binraft doctor`, or copy installations. */
const needsDisk = /\/(?:faults-|power-cut|log-store-|raft-.*kill|hosts\.|installed)[^/]*$/;

const isChosenByUser = process.env['TMPDIR'] !== undefined;
if (!isChosenByUser && !needsDisk.test(expect.getState().testPath ?? '') && isMemoryUsable()) {
  const directory = mkdtempSync(`${memory}/binraft-`);
  // Some tests run programs as another user.
  chmodSync(directory, 0o1777);
  process.env['TMPDIR'] = directory;
  // What `beforeAll` returns runs last: after the clean-up of the test file, however that is given.
  beforeAll(() => () => {
    if (process.env['BINRAFT_TEST_KEEP'] !== undefined) return;
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });
}

/** Some tests run scripts from their directory. */
function isMemoryUsable(): boolean {
  const mount = readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .findLast((line) => line.includes(` ${memory} tmpfs rw`));
  if (mount === undefined || mount.includes('noexec')) return false;
  const { bavail, frsize } = statfsSync(memory);
  return bavail * frsize >= freeBytesMin;
}
