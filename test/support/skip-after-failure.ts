import { beforeEach } from 'vitest';

// A setup file of vitest. The tests of one file share a cluster, and a test that fails may leave it
// broken. Each later test would then wait minutes for its time-out and report the same fault.

let failedTest: string | null = null;

beforeEach(({ skip, task, onTestFailed }) => {
  if (failedTest !== null) skip(`an earlier test of this file failed: ${failedTest}`);
  onTestFailed(() => {
    // This hook also runs for a test that is expected to fail.
    if (task.fails !== true) failedTest = task.name;
  });
});
