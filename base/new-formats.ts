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
