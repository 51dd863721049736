/**
 * The formats of a data directory. A release refuses a directory whose format is newer than its
 * own. A directory is created in the first format, because its cluster may be in the middle of an
 * upgrade.
 */
export const directoryFormats = {
  first: 1,
  /** Version 0.2.0: the log has a journal, and the primary does not sync its commits. */
  withJournal: 2,
  /** Version 0.3.0: the log is in segments, and may be compacted although there is no snapshot. */
  withoutSnapshots: 3,
  newest: 3,
} as const;

export type DirectoryFormat = (typeof directoryFormats)[keyof typeof directoryFormats];

export function isKnownFormat(format: unknown): format is DirectoryFormat {
  return Object.values(directoryFormats).some((known) => known === format);
}

/**
 * Whether a node may write data that the releases before some format cannot read. All formats are
 * on from the start in a new cluster, and after `binraft upgrade --finish` in an upgraded one.
 * Each node switches by itself, within seconds of the others, and never switches back.
 */
export interface NewFormats {
  /** True only when the data directory is durably marked, so that older releases refuse it. */
  readonly areOn: boolean;
  /** Calls `listener` once: at once if the formats are on, and otherwise when they come on. */
  whenOn(listener: () => void): void;
}
