import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** package.json is one directory up in a checkout, and two in the package. */
const ownPackage = readPackage(['../', '../../']);

export const packageVersion: string = ownPackage.version;
/** It ends with a slash. Empty if the package was not found. */
export const packageDirectory: string = ownPackage.directory;

function readPackage(candidates: readonly string[]): {
  readonly version: string;
  readonly directory: string;
} {
  for (const candidate of candidates) {
    try {
      const directory = fileURLToPath(new URL(candidate, import.meta.url));
      const { name, version } = JSON.parse(readFileSync(`${directory}package.json`, 'utf8'));
      if (name === 'binraft' && typeof version === 'string') return { version, directory };
    } catch {
      // Try the next path.
    }
  }
  return { version: '0.0.0', directory: '' };
}
