import { beforeAll } from 'vitest';

// A setup file of vitest. It tells `file-times.ts` which process runs a test file.

declare module 'vitest' {
  interface TaskMeta {
    workerPid?: number;
  }
}

// biome-ignore lint/correctness/noEmptyPattern: vitest requires a pattern for its fixtures.
beforeAll(({}, file) => {
  file.meta.workerPid = process.pid;
});
