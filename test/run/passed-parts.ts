import { mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The parts whose last run has passed, for `--continue`. Each is an empty file, so that a kill
 * damages nothing, and several runs can add to the record at once.
 */
export class PassedParts {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  add(part: string): void {
    mkdirSync(this.directory, { recursive: true });
    writeFileSync(this.#pathOf(part), '');
  }

  delete(part: string): void {
    rmSync(this.#pathOf(part), { force: true });
  }

  passedAtMs(part: string): number | null {
    return statSync(this.#pathOf(part), { throwIfNoEntry: false })?.mtimeMs ?? null;
  }

  #pathOf(part: string): string {
    return join(this.directory, encodeURIComponent(part));
  }
}
