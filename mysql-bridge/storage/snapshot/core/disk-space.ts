// How a node divides its free disk space between the log, snapshots and clones.

const mebibyte = 1024 * 1024;
/** On a large disk, the log leaves a tenth of its space free, and at least this much. */
const reserveBytesMin = 1024 * mebibyte;
/** A copy leaves this much free for the log and for MySQL. */
const spareBytes = 256 * mebibyte;
/** The temporary server that receives a clone. */
const recipientBytes = 128 * mebibyte;
/** Data that a repair has set aside is deleted before the free space falls below this. */
const setAsideFreeBytesMin = 256 * mebibyte;

/**
 * The maximum size of the log. On a small disk that is half of the available space, because the log
 * is measured only every few seconds, and a compaction frees space only gradually.
 */
export function logBudget(sizes: {
  readonly logBytes: number;
  readonly freeBytes: number;
  /** Members that follow normally need this much of the log, also on a full disk. */
  readonly logBytesMin: number;
}): number {
  const available = sizes.freeBytes + sizes.logBytes;
  const reserveBytes = Math.max(reserveBytesMin, available / 10);
  return Math.max(available - reserveBytes, available / 2, sizes.logBytesMin);
}

/**
 * The most log that is retained for somebody who is absent, and may never return. All nodes retain
 * it at once, so it leaves half of the space to the tables.
 */
export function heldBytesMax(sizes: {
  readonly heldLogBytes: number;
  readonly isHeldLogFixed: boolean;
  readonly logBytes: number;
  readonly freeBytes: number;
  /** The size of the clone that would replace the log. Infinite if no clone can. */
  readonly cloneBytes: number;
}): number {
  const { heldLogBytes, isHeldLogFixed, logBytes, freeBytes, cloneBytes } = sizes;
  if (isHeldLogFixed) return heldLogBytes;
  return Math.max(heldLogBytes, Math.min(cloneBytes, (freeBytes + logBytes) / 2));
}

/**
 * How much of the newest log a node without standing snapshots retains, for consumers and members
 * that it does not know of. It compacts when the log has twice this size.
 */
export function retainedLogBytes(everyLogBytes: number, budgetBytes: number): number {
  return Math.min(everyLogBytes, budgetBytes / 4);
}

/** A node with standing snapshots is rebuilt from one, so it keeps space for a second copy. */
export function bytesForSnapshot(tableBytes: number, { isStanding = true } = {}): number {
  return (isStanding ? 2 : 1) * tableBytes + spareBytes;
}

/**
 * A node cannot compact its log while it is rebuilt. So a clone is put beside old data only if
 * that leaves space for the log to grow.
 */
export function bytesForClone(tableBytes: number, { isBesideOldData = false } = {}): number {
  const logBytes = isBesideOldData ? spareBytes + tableBytes / 4 : 0;
  return tableBytes + recipientBytes + logBytes;
}

/** Returns a message about the shortage, or null if there is enough free space. */
export function spaceFault(freeBytes: number, neededBytes: number): string | null {
  if (freeBytes >= neededBytes) return null;
  const [free, needed] = [freeBytes, neededBytes].map((bytes) => Math.round(bytes / mebibyte));
  return `${free} MiB are free, and it needs ${needed} MiB`;
}

/** Whether the data that a repair has set aside must be deleted to free space. */
export function mustDeleteSetAside(sizes: {
  readonly setAsideBytes: number;
  readonly freeBytes: number;
  /** What a pending repair needs; 0 if there is none. */
  readonly neededBytes: number;
}): boolean {
  const { setAsideBytes, freeBytes, neededBytes } = sizes;
  return freeBytes < Math.max(setAsideFreeBytesMin, setAsideBytes / 10, neededBytes);
}
