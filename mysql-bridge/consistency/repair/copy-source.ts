import type { RebuildCause } from '../../replication/role/core/role-types.ts';
import type { SnapshotOrigin } from '../../server/copy/install-snapshot.ts';
import type { SnapshotCopy } from '../../server/copy/snapshot-files.ts';
import type { ReplayBarrier } from './core/repair-types.ts';

/** Where the data for a repair comes from. Repairs know nothing else about snapshots. */
export interface CopySource {
  /** The snapshot from which the present data was built; null for the whole log. */
  origin(): Promise<SnapshotOrigin | null>;
  /** Whether an empty server could be built from this node's log alone. */
  isLogWhole(): boolean;
  /** The present data was wrong at this time, so its copies and its origin may be wrong too. */
  distrust(untilMs: number): Promise<void>;
  /** The present data may be wrong after this log index, and so may its later copies. */
  distrustAfter(index: number): Promise<void>;
  /** From now on no server is built by replaying these entries. */
  forbidReplay(barrier: ReplayBarrier): Promise<void>;
  /** Obtains a copy of the primary itself, which `replacementData` then prefers. Null ends that. */
  wantSeed(request: SeedRequest | null): void;
  hasSeed(): boolean;
  /** Returns the data from which a rebuild would start now, or why it must wait for a copy. */
  replacementData(fault: Pick<RebuildCause, 'isFresh'> | null): Promise<RebuildStart>;
  /** Whether the copy was read and found intact. The first call begins to read it. */
  isVerified(copy: SnapshotCopy): boolean;
  /** Stops using a copy whose files are damaged. */
  discard(copy: SnapshotCopy): Promise<void>;
  /** Set while a donor is willing, and only the present data leaves no space for its clone. */
  cloneSpaceFault(): string | null;
  /** Whether the present data is there, and is all that is left to delete for more space. */
  canDeleteData(): Promise<boolean>;
  /** Deletes the data of a server that is marked for rebuild. */
  deleteData(): Promise<void>;
}

/** The copy of the primary that a replica is to be reseeded from. */
export interface SeedRequest {
  readonly takenBy: string;
  readonly fromIndex: number;
}

/** `copy` is null if the server is rebuilt from the whole log. */
export type RebuildStart =
  | { readonly kind: 'ready'; readonly copy: SnapshotCopy | null }
  | { readonly kind: 'wait'; readonly reason: string };
