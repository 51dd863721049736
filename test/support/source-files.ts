import { readdirSync } from 'node:fs';

const root = new URL('../../', import.meta.url).pathname;

/** The folders of what is installed. */
export const productFolders: readonly string[] = [
  'base',
  'raft',
  'log-store',
  'mysql-bridge',
  'backup',
  'proxy',
  'cluster',
  'admin',
  'changes',
  'node',
  'tools',
  'fault-test',
  'cli',
  'checker',
];

/** The source below a folder of this project, by paths from its root. */
export function sourceFiles(folder: string): string[] {
  return readdirSync(root + folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `${folder}/${name}`);
}
