// Who may import whom. `tidy.test.ts` holds the product to this file.

function within(parent: string, names: readonly string[]): readonly string[] {
  return names.map((name) => `${parent}/${name}`);
}

/** A folder imports only itself and those before it. A subfolder that is listed stands alone. */
export const importOrder: readonly string[] = [
  'base',
  'raft',
  'log-store',
  ...within('mysql-bridge', [
    'formats',
    'replication/role/core',
    'replication/cut',
    'replication/semisync',
    'replication/ledger',
    'server',
    'server/client',
    'replication/intake',
    'consumers',
    'replication/source',
    'storage/space',
    'replication/flow',
    'replication/replay',
    'replication/review',
    'server-state/events',
    'server-state/histograms',
    'server-state/settings',
    'consistency/repair',
    'server-state/warming',
    'replication/role',
    'storage/snapshot',
    'consistency',
  ]),
  'proxy',
  ...within('node', ['backup', 'cluster', 'admin', 'changes']),
  'node',
  ...within('cli', [
    // What several commands share.
    'text',
    'client',
    'find-mysql',
    'setup',
    // The work of each command.
    'status',
    'history',
    'latency',
    'check',
    'snapshot',
    'replay',
    'transfer',
    'drain',
    'restart',
    'members',
    'bootstrap',
    'upgrade',
    'report',
    'doctor',
    'init',
    'up',
    'scratch',
    'changes',
    'import',
    'cutover',
    'install-once',
    'restore',
    'recover',
    'adopt',
    'backup',
    'node',
    'bench',
    'check-history',
    'fault-test',
    // The command line.
    'shell',
    'commands',
  ]),
  'cli',
];

/** These use the log through Raft's interfaces, and so never import its store. */
const withoutLogStore = /^(?:mysql-bridge|proxy|node\/backup)\//;

/** The innermost listed folder that has the file. */
export function listedFolderOf(path: string): string {
  const around = importOrder.filter((folder) => path.startsWith(`${folder}/`));
  return around.toSorted((one, other) => other.length - one.length)[0] ?? '';
}

export function mayImport(path: string, target: string): boolean {
  if (withoutLogStore.test(path) && target.startsWith('log-store/')) return false;
  return importOrder.indexOf(listedFolderOf(target)) <= importOrder.indexOf(listedFolderOf(path));
}
