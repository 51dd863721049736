import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const root = fileURLToPath(new URL('../../', import.meta.url));

/** Writes the files of a commit into an existing directory. */
export function extractCommit(commit: string, directory: string): void {
  const archive = execFileSync('git', ['-C', root, 'archive', commit], { maxBuffer: 2 ** 28 });
  execFileSync('tar', ['-x', '-C', directory], { input: archive });
}

/** The source of an earlier release from the Git history, which runs with today's dependencies. */
export class ReleasedProgram implements Disposable {
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'binraft-released-'));

  constructor(commit: string) {
    extractCommit(commit, this.#directory);
    symlinkSync(join(root, 'node_modules'), join(this.#directory, 'node_modules'));
  }

  /** Its `main.ts`. */
  get main(): string {
    return join(this.#directory, 'cli', 'main.ts');
  }

  /** Runs one of its commands, and rejects if that fails. */
  async run(args: readonly string[]): Promise<void> {
    await promisify(execFile)(process.execPath, [this.main, ...args]);
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
