import { homedir } from 'node:os';
import { join } from 'node:path';

/**
 * Lets the programs that this process starts share their compiled code, which halves the processor
 * time of a start. Node.js compiles a module again if its text differs, as under a mutation.
 */
export function shareCompileCache(): void {
  // Not in `node_modules`: a test copies that while others run.
  process.env['NODE_COMPILE_CACHE'] ??= join(homedir(), '.cache', 'binraft-tests');
}
