/** Which nodes lose power, and when. A run begins with each kind once, in this order. */
export const kinds = [
  'primary',
  'all',
  'primary, in a rotation',
  'former primary',
  'primary, again in its recovery',
  'replica',
  'all, in a rotation',
  'primary, after a compaction',
  'all, after a compaction',
] as const;

export type Kind = (typeof kinds)[number];

/** The kinds that lose the most come more often. */
const cycle: readonly Kind[] = [
  ...kinds,
  'primary',
  'all',
  'all, after a compaction',
  'primary, in a rotation',
  'primary',
];

/** `number` counts the cuts of a run from zero. */
export function kindOfCut(number: number): Kind {
  return cycle[number % cycle.length] ?? 'primary';
}

/** The conditions that a cut can hit, with their labels in the output. */
export const circumstances = {
  binlog: 'cuts that lost unsynced writes to a binlog',
  redo: 'cuts that lost unsynced writes to a redo log',
  commits: 'cuts that took acknowledged transactions from the engine of the primary',
  ddl: 'cuts with DDL or account statements in flight',
  rotation: 'cuts in or shortly after a binlog rotation',
  compaction: 'cuts shortly after a log compaction',
} as const;

export type Circumstance = keyof typeof circumstances;

/** A run without these losses proves no more than killing the processes would. */
export const requiredLosses: readonly Circumstance[] = ['binlog', 'redo', 'commits'];
