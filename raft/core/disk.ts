import type { Brand } from '../../base/brand.ts';

/**
 * Identifies a node's log storage. It is generated with the log, and lost with it. An emptied node,
 * or a new machine with an old node id, has a new disk id, which shows that it lacks the votes and
 * the acknowledged entries of its predecessor.
 */
export type DiskId = Brand<string, 'DiskId'>;

/** The disk of this node, as its log store found it. */
export interface Disk {
  readonly id: DiskId;
  /** Version 0.1.0a had no disk ids. This is false for its logs, which a cluster may rely on. */
  readonly isNew: boolean;
}

const diskIdPattern = /^[0-9a-f]{32}$/;

export function isDiskId(text: string): text is DiskId {
  return diskIdPattern.test(text);
}
