import { readdirSync } from 'node:fs';

const root = new URL('../../', import.meta.url).pathname;

/** The directories of the shipped code. */
export const productFolders: readonly string[] = [
  'base',
  'raft',
  'log-store',
  'mysql-bridge',
  'proxy',
  'node',
  'cli',
];

/** Lists the source files under a directory, relative to the project's root. */
export function sourceFiles(folder: string): string[] {
  return readdirSync(root + folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `${folder}/${name}`);
}
