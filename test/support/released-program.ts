import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { lastRelease } from '../../bench/core/last-release.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));

/** Writes the files of a commit into an existing directory. */
export function extractCommit(commit: string, directory: string): void {
  const archive = execFileSync('git', ['-C', root, 'archive', commit], { maxBuffer: 2 ** 28 });
  execFileSync('tar', ['-x', '-C', directory], { input: archive });
}

/**
 * The source of a release from the Git history, with today's dependencies. What only that release
 * imports must stay in `devDependencies`.
 */
export class ReleasedProgram implements Disposable {
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'binraft-released-'));
  readonly #source: string = join(this.#directory, 'source');

  constructor(commit: string = lastRelease.commit) {
    mkdirSync(this.#source);
    extractCommit(commit, this.#source);
    symlinkSync(join(root, 'node_modules'), join(this.#directory, 'node_modules'));
  }

  /** Its `main.ts`. */
  get main(): string {
    return join(this.#source, 'cli', 'main.ts');
  }

  /** Runs one of its commands, and rejects if that fails. */
  async run(args: readonly string[]): Promise<void> {
    await promisify(execFile)(process.execPath, [this.main, ...args]);
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
