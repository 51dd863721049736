import { fileURLToPath } from 'node:url';

/**
 * The path of one of our programs, given without an extension and relative to the module at
 * `moduleUrl`. Programs end in .ts in a checkout, and in .js in the installed package.
 */
export function programPath(moduleUrl: string, relative: string): string {
  const extension = moduleUrl.endsWith('.ts') ? 'ts' : 'js';
  return fileURLToPath(new URL(`${relative}.${extension}`, moduleUrl));
}
