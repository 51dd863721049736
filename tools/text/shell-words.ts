import { relative } from 'node:path';

/** Quotes `word`, if necessary, so that a shell reads it as one argument. */
export function quoteForShell(word: string): string {
  return /^[\w./:=@%+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** A `./` path if `path` is below the current directory, otherwise `path` itself. */
export function shortPath(path: string): string {
  const short = relative(process.cwd(), path);
  if (short.startsWith('..')) return path;
  return `./${short}`;
}
