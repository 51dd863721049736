import { relative } from 'node:path';

/** A `./` path if `path` is below the current directory, otherwise `path` itself. */
export function shortPath(path: string): string {
  const short = relative(process.cwd(), path);
  if (short.startsWith('..')) return path;
  return `./${short}`;
}
