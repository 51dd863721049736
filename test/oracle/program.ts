import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Terminal } from '../../cli/text/terminal.ts';

// A process for each command would take longer than a case does. So the functions behind
// `binraft changes`, `backup` and `restore` run in this process, and come from the tested release.

export type Program = typeof import('../../cli/changes/print-changes.ts') &
  typeof import('../../cli/backup/run-backup.ts') &
  typeof import('../../cli/client/open-store.ts') &
  typeof import('../../cli/restore/plan-restore.ts') &
  typeof import('../../cli/restore/restoration.ts') &
  typeof import('../../cli/snapshot/request-snapshot.ts') &
  typeof import('../../node/backup/backup-log.ts') &
  typeof import('../../node/backup/manifests.ts');

const paths: readonly string[] = [
  'changes/print-changes.ts',
  'backup/run-backup.ts',
  'client/open-store.ts',
  'restore/plan-restore.ts',
  'restore/restoration.ts',
  'snapshot/request-snapshot.ts',
  '../node/backup/backup-log.ts',
  '../node/backup/manifests.ts',
];

/** `main` is the `cli/main.ts` of a release. The default is the working tree's. */
export async function loadProgram(
  main: string = fileURLToPath(new URL('../../cli/main.ts', import.meta.url)),
): Promise<Program> {
  const modules = paths.map((path) => import(new URL(path, pathToFileURL(main)).href));
  return Object.assign({}, ...(await Promise.all(modules)));
}

export function terminalInto(lines: string[]): Terminal {
  return { hasColours: false, line: (text) => void lines.push(text), progress: () => undefined };
}
