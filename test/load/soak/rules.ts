import { timelineEventsMax } from '../../../node/cluster/timeline/timeline.ts';
import type { Settings } from '../../support/cluster-settings.ts';
import type { Rule } from './judge.ts';

// The settings of the soak's nodes, and the rule for everything that it measures. The limits are
// small, so that the run reaches them many times.

const bufferPoolMiB = 64;
/** Rows that nobody changes. They exceed the buffer pool, so that it is full from the start. */
export const ballastMiB = 80;
const redoLogMiB = 100;
const everyLogMiB = 32;
const auditMiB = 2;
/** What a snapshot copies: the ballast, the load's table, and MySQL's own tables and undo logs. */
const tablesMiB = ballastMiB + 90;
/** Compaction deletes whole segments, and the newest one has space allocated in advance. */
const segmentsMiB = 2 * 8;
/** A snapshot can take minutes beside the load. */
const snapshotSeconds = 300;
/** This node keeps standing snapshots. The others compact without, as by default. */
export const snapshotNode = 'n3';

export function settingsOf(node: string, backupTarget: string): Settings {
  return {
    mysql: { bufferPoolMiB, redoLogMiB },
    snapshots: { everyLogMiB, ...(node === snapshotNode && { kept: 2, everyHours: 0.02 }) },
    audit: { maxMiB: auditMiB },
    check: { pauseMinutes: 1 },
    backup: { target: backupTarget },
  };
}

/** The first pattern that matches a path in a node's directory gives its kind. */
const fileKinds: readonly (readonly [pattern: RegExp, kind: string, rule: Rule])[] = [
  // Compaction follows a poll, and waits for a backup or a replica that lags.
  [/^log\/segments\//, 'Raft log', { limit: 2 * everyLogMiB + segmentsMiB, graceSeconds: 60 }],
  // LevelDB writes a table when its write-ahead log has 4 MiB.
  [/^log\/level\//, 'Raft index', { noise: 4 }],
  [/^log\/reserve\//, 'Raft reserve', { limit: 64 }],
  // A snapshot has a redo log too until it is complete.
  [/^snapshots\//, 'snapshots', { limit: 4 * tablesMiB, graceSeconds: snapshotSeconds }],
  // The addition is for the writes of two seconds.
  [/^mysql\/data\/binlog\./, 'binlogs', { limit: 48 + 8 }],
  [/^mysql\/data\/relay/, 'relay logs', { limit: 128 }],
  [/^mysql\/data\/#innodb_redo\//, 'redo log', { limit: redoLogMiB }],
  // Each of the two undo tablespaces grows in steps of 16 MiB.
  [/^mysql\/data\/undo_/, 'undo logs', { noise: 32 }],
  [/^mysql\/(tmp\/|data\/(#innodb_temp\/|ibtmp))/, 'temporary files', { noise: 1 }],
  // A tablespace grows in steps of 4 MiB.
  [/^mysql\/data\/(.*\.(ibd|sdi|dblwr)|ibdata1)$/, 'tables', { noise: 4 }],
  // These two are rotated at intervals, so they may pass their size by a little.
  [/^mysql\/log\//, 'error log', { limit: 2 * 16 + 1 }],
  [/^node\.log/, 'node log', { limit: 2 * 64 + 1 }],
  [/^audit\//, 'audit log', { limit: auditMiB }],
];

export const historyLines = 'history, lines';
export const fileCount = 'files outside snapshots';
export const backupSize = 'backup, MiB';

const rules = new Map<string, Rule | null>([
  // Smaller changes are noise from garbage collection.
  ['private MiB', { noise: 16 }],
  // The side loads have a few connections open at any moment.
  ['descriptors', { noise: 8 }],
  ['threads', { noise: 2 }],
  ...fileKinds.map(([, kind, rule]) => [`${kind}, MiB`, rule] as const),
  // The file begins with an empty line.
  [historyLines, { limit: 2 * timelineEventsMax + 1 }],
  [fileCount, { noise: 20 }],
  // Its retention keeps at least a day.
  [backupSize, null],
]);

/** A file of no known kind is a kind of its own, with those that differ from it only in numbers. */
export function sizeNameOf(path: string): string {
  const known = fileKinds.find(([pattern]) => pattern.test(path));
  return `${known?.[1] ?? path.replaceAll(/[\da-f-]*\d[\da-f-]*/g, 'N')}, MiB`;
}

export function ruleOf(owner: string, what: string): Rule | null {
  // This log reaches back to the oldest snapshot, which stays until a new one is complete.
  if (owner === snapshotNode && what === 'Raft log, MiB')
    return { limit: 2 * tablesMiB + segmentsMiB, graceSeconds: snapshotSeconds };
  const rule = rules.get(what);
  return rule === undefined ? { noise: 1 / 16 } : rule;
}
