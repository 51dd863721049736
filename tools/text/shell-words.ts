import { relative } from 'node:path';

/** One word of a command line, whatever is in it. */
export function quoteForShell(word: string): string {
  return /^[\w./:=@%+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Short where it can be, and always something a shell takes as a path. */
export function shortPath(path: string): string {
  const short = relative(process.cwd(), path);
  if (short.startsWith('..')) return path;
  return `./${short}`;
}
