import { mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { codeOf } from './errors.ts';

/**
 * Creates a directory and its missing parents with mode 0700, or throws the system's error.
 * `mkdirSync` with `recursive` is avoided because it loops forever if the system returns ENOENT
 * although the parent exists, as /proc and some network file systems do.
 */
export function makeDirectory(path: string): void {
  if (isDirectory(path)) return;
  if (dirname(path) !== path) makeDirectory(dirname(path));
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (thrown) {
    // Another process may have created it meanwhile.
    if (codeOf(thrown) !== 'EEXIST' || !isDirectory(path)) throw thrown;
  }
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}
