import { globSync } from 'node:fs';

// The test files that need more than Node, and their tiers.

const root = new URL('../../', import.meta.url).pathname;

export const mainJobFile = 'test/e2e/main-job.test.ts';

/** What binraft relies on in one real MySQL. These are part of `npm test`. */
export const oneServerFiles: readonly string[] = [
  'mysql-model',
  'binlog-cut',
  'binlog-intake',
  'proxy-commands',
].map((name) => `test/integration/${name}.test.ts`);

/** Tests without a MySQL server that need a program which `npm ci` does not install. */
export const toolFiles: readonly string[] = [
  'test/bench/slowdown.test.ts',
  'test/deploy.test.ts',
  'test/deploy/chart.test.ts',
  'test/monitoring/alert-rules.test.ts',
  'test/run/workflow.test.ts',
  'test/cli/import/input.test.ts',
];

/** These are slow, and few changes can break them. They are part of `test:long`. */
export const longTierFiles: readonly string[] = [
  'test/e2e/faults-interrupted.test.ts',
  'test/e2e/host-packages.test.ts',
  'test/e2e/installed.test.ts',
  'test/e2e/mysql-upgrade.test.ts',
  'test/e2e/oracle.test.ts',
  'test/e2e/slow-jobs.test.ts',
  'test/integration/bench.test.ts',
];

/** These run nodes with the deadlines of production, so they need two cores each. */
export const impatientFiles: readonly string[] = [
  'test/e2e/{ddl-kill,kill-everything,kill-leader,stale-read}.test.ts',
  'test/e2e/{fault-test,faults-interrupted,installed}.test.ts',
  'test/integration/bench.test.ts',
];

/** The e2e files that take two minutes or more on one core, the longest first. */
const longest: readonly string[] = [
  'installed',
  'host-packages',
  'mysql-upgrade',
  'released-upgrade',
  'released-data',
  'released-backups',
  'slow-copies',
  'clones',
  'check',
  'faults-mixed',
  'cutover',
  'adopt-sources',
  'adopt',
  'adopt-backups',
  'backup',
  'import-replay',
  'snapshots',
  'errant',
  'replay',
  'production-move',
  'repair',
  'unverified',
  'power-cuts',
  'members',
  'import',
  'applier-stops',
  'declared-members',
  'production-logins',
  'fault-test',
  'session-moves',
  'damaged-pages',
  'row-repair',
  'last-copy',
  'replay-statements',
  'sql-guard',
  'replay-decisions',
  'server-features',
  'consumer-accounts',
  'transfer',
  'page',
];

/** Sorts long files before short ones. */
export function durationRank(path: string): number {
  const rank = longest.findIndex((name) => path.endsWith(`test/e2e/${name}.test.ts`));
  return rank === -1 ? longest.length : rank;
}

/** The files of `test:full`, the longest first. */
export function fullTierFiles(): readonly string[] {
  const withServers = globSync('test/{e2e,integration}/**/*.test.ts', { cwd: root }).sort();
  return [...withServers, ...toolFiles]
    .filter((path) => ![mainJobFile, ...oneServerFiles, ...longTierFiles].includes(path))
    .sort((one, other) => durationRank(one) - durationRank(other));
}
