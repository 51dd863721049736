import { readFileSync } from 'node:fs';

/** Read from package.json, which is one directory up in a checkout and two in the package. */
export const packageVersion: string = readVersion(['../package.json', '../../package.json']);

function readVersion(candidates: readonly string[]): string {
  for (const candidate of candidates) {
    try {
      const { name, version } = JSON.parse(
        readFileSync(new URL(candidate, import.meta.url), 'utf8'),
      );
      if (name === 'binraft' && typeof version === 'string') return version;
    } catch {
      // Try the next path.
    }
  }
  return '0.0.0';
}
