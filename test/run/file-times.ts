import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';
import { childrenByParent, processorSecondsOf } from '../support/processes.ts';
import type { FileResult } from './summary.ts';

const sampleMs = 500;

/**
 * A reporter of vitest that writes the times of each test file to `$BINRAFT_TEST_TIMES`. It samples
 * all processes below each worker, because killed servers are missing from their parents' times.
 * So it misses what a process uses after its last sample.
 */
export default class FileTimes implements Reporter {
  readonly #files: FileResult[] = [];
  /** The processor seconds of each process at the last sample. */
  #sampled = new Map<number, number>();
  /** The processor seconds that the present file of each worker has used. */
  readonly #used = new Map<number, number>();
  readonly #timer = setInterval(() => this.#sample(), sampleMs).unref();

  onTestModuleEnd(file: TestModule): void {
    const { workerPid = 0 } = file.meta();
    const { collectDuration, duration } = file.diagnostic();
    this.#sample();
    this.#files.push({
      path: relative(process.cwd(), file.moduleId),
      wallMs: Math.round(collectDuration + duration),
      processorMs: Math.round(1000 * (this.#used.get(workerPid) ?? 0)),
    });
    this.#used.delete(workerPid);
  }

  onTestRunEnd(): void {
    clearInterval(this.#timer);
    const path = process.env['BINRAFT_TEST_TIMES'];
    if (path !== undefined) writeFileSync(path, JSON.stringify(this.#files, null, 2));
  }

  #sample(): void {
    const children = childrenByParent();
    const before = this.#sampled;
    this.#sampled = new Map();
    const count = (pid: number, worker: number): void => {
      const seconds = processorSecondsOf(pid);
      if (seconds === null) return;
      this.#sampled.set(pid, seconds);
      this.#used.set(worker, (this.#used.get(worker) ?? 0) + seconds - (before.get(pid) ?? 0));
      for (const child of children.get(pid) ?? []) count(child, worker);
    };
    for (const worker of children.get(process.pid) ?? []) count(worker, worker);
  }
}
