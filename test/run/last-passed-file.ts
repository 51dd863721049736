import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { badDaysPage } from '../bad-days/table.ts';
import { type LastPasses, lastPassesText, parseLastPasses } from './last-passes.ts';

export const lastPassedPath = 'test/LAST-PASSED.md';
/** A run writes these pages itself, so they do not count as changes of what it tests. */
const writtenPages: readonly string[] = [lastPassedPath, badDaysPage];

/** The committed table of long parts in a checkout. */
export class LastPassedFile {
  readonly #root: string;
  readonly #parts: readonly string[];

  constructor(root: string, parts: readonly string[]) {
    this.#root = root;
    this.#parts = parts;
  }

  /** The table as a commit has it. It is empty if that commit, or its table, is not there. */
  readAt(commit: string): LastPasses {
    return parseLastPasses(this.#git('show', `${commit}:${lastPassedPath}`) ?? '');
  }

  /**
   * Call this before a part runs, and the returned function when it has passed. That function
   * returns false, and writes nothing, unless the files were those of one commit at both times.
   */
  begin(part: string): (wallMs: number) => boolean {
    const commit = this.#git('rev-parse', '--short=8', 'HEAD')?.trim() ?? null;
    const wasUnchanged = commit !== null && this.#isCheckoutOf(commit);
    return (wallMs) => {
      if (commit === null || !wasUnchanged || !this.#isCheckoutOf(commit)) return false;
      const path = join(this.#root, lastPassedPath);
      const at = new Date().toISOString().slice(0, 16).replace('T', ' ');
      const passes = new Map(parseLastPasses(readFileSync(path, 'utf8')));
      passes.set(part, { commit, at, minutes: Math.ceil(wallMs / 60_000) });
      writeFileSync(path, lastPassesText(this.#parts, passes));
      return true;
    };
  }

  #isCheckoutOf(commit: string): boolean {
    const excluded = writtenPages.map((path) => `:!${path}`);
    return this.#git('diff', '--quiet', commit, '--', '.', ...excluded) !== null;
  }

  /** Null if the command fails. */
  #git(...args: readonly string[]): string | null {
    const { status, stdout } = spawnSync('git', args, { cwd: this.#root, encoding: 'utf8' });
    return status === 0 ? stdout : null;
  }
}
