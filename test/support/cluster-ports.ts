import { readdirSync, readFileSync } from 'node:fs';

// Assigns ports to the clusters of test files. All are below the ephemeral range (from 32768 on
// Linux), where an unrelated outgoing connection could occupy one.

const lowest = 2_500;
/** The ports of a local MySQL, of `low-port.ts` and of `binraft up` stay free. */
const reserved = [3_000, 4_000, 4_500, 7_000];
/** Five nodes use `base + 101` to `base + 510`. */
const portsEach = 500;

/** The benchmark needs more ports than a cluster, and has those below the list. */
export const benchBasePort = 1_100;

/**
 * Files that run beside each other, or after one that left something behind, never share a port.
 */
const users = [
  'applier-stops',
  'backup',
  'binlog-port',
  'certificates',
  'check',
  'rebuild-mark',
  'ddl-kill',
  'errant',
  'examples',
  'failover-ends',
  'faults-interrupted',
  'faults-mixed',
  'import',
  'installed',
  'ipv6',
  'kill-leader',
  'large-transactions',
  'members',
  'node',
  'oracle',
  'own-transactions',
  'kill-everything',
  'read-only-port',
  'same-on-all-nodes',
  'snapshots',
  'sql-guard',
  'stale-read',
  'status-explains',
  'transfer',
  'up',
  'other-history',
  'server-features',
  'page',
  'changes',
  'main-job',
  'power-cuts',
  'released-backups',
  'released-data',
  'released-upgrade',
  'repair',
  'damaged-pages',
  'mysql-upgrade',
  'replay',
  'replay-decisions',
  'replay-statements',
  'consumer-accounts',
  'session-moves',
  'accounts',
  'clones',
  'row-repair',
  'declared-members',
  'fault-test',
  'import-replay',
  'cutover',
  'last-copy',
  'full-disks',
] as const;

export type ClusterUser = (typeof users)[number];

/** The `--base-port` of a test file's cluster. */
export function basePortOf(user: ClusterUser): number {
  const base = lowest + portsEach * users.indexOf(user);
  return reserved.reduce((port, skipped) => (port < skipped ? port : port + portsEach), base);
}

/** Reports test files with a hard-coded base port, and a list that reaches the ephemeral range. */
export function portsOutOfList(): readonly string[] {
  const highest = lowest + portsEach * (users.length + reserved.length) + 10;
  const directory = new URL('../e2e/', import.meta.url).pathname;
  const own = readdirSync(directory).filter((name) =>
    /basePort(?:: | = )\d|LoneNodes\(\d|base-port',\s*'\d/.test(
      readFileSync(directory + name, 'utf8'),
    ),
  );
  return [
    ...own.map((name) => `${name} has ports of its own`),
    ...(highest < 32_768 ? [] : [`the list ends at ${highest}`]),
  ];
}
