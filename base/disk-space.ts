import type { StatsFs } from 'node:fs';

/** The size of a file system, and how much of it a process without privileges can still use. */
export function spaceOf({ bavail, blocks, frsize }: StatsFs): {
  readonly freeBytes: number;
  readonly totalBytes: number;
} {
  // Blocks are counted in `frsize`. On virtiofs, the preferred size of a write is 256 times that.
  return { freeBytes: bavail * frsize, totalBytes: blocks * frsize };
}
