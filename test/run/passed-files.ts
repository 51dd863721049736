import { relative } from 'node:path';
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';
import { assert } from '../../base/assert.ts';
import { isExpectedSkip } from './expected-skips.ts';
import { PassedParts } from './passed-parts.ts';

/**
 * A reporter of vitest that records each file in `$BINRAFT_TEST_PASSED` as soon as it has passed.
 * The JSON report would not do, because an interrupted run writes none.
 */
export default class PassedFiles implements Reporter {
  readonly #passed: PassedParts;
  readonly #recorded: string[] = [];
  #vitest: Vitest | null = null;

  constructor() {
    const directory = process.env['BINRAFT_TEST_PASSED'];
    assert(directory !== undefined, 'BINRAFT_TEST_PASSED names a directory');
    this.#passed = new PassedParts(directory);
  }

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestModuleEnd(file: TestModule): void {
    if (file.state() === 'passed' && [...file.children.allTests()].every(hasPassed)) {
      this.#recorded.push(file.moduleId);
      this.#passed.add(relative(process.cwd(), file.moduleId));
    }
    this.#revokeForUnhandledErrors();
  }

  onTestRunEnd(): void {
    this.#revokeForUnhandledErrors();
  }

  /** Such an error fails the run, but no test. If it names no file, any file may have caused it. */
  #revokeForUnhandledErrors(): void {
    for (const error of this.#vitest?.state.getUnhandledErrors() ?? []) {
      const origin: unknown = Reflect.get(Object(error), 'VITEST_TEST_PATH');
      for (const path of typeof origin === 'string' ? [origin] : this.#recorded)
        this.#passed.delete(relative(process.cwd(), path));
    }
  }
}

function hasPassed(test: TestCase): boolean {
  const { state } = test.result();
  return state === 'passed' || (state === 'skipped' && isExpectedSkip(test.name));
}
