import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import type { RaftConfig } from './core/config.ts';
import type { LogStore } from './log-store.ts';
import type { Machine } from './machine.ts';
import type { RaftObserver } from './raft-observer.ts';
import type { SnapshotStore } from './snapshot-store.ts';
import type { Transport } from './transport.ts';

export interface RaftNodeOptions {
  readonly config: RaftConfig;
  readonly machine: Machine;
  /** Stays open, and is closed by its owner after the node. */
  readonly store: LogStore;
  /** Opened and closed by the node. */
  readonly transport: Transport;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Called at most once: the log failed, or an invariant broke. The node is dead already; the
   * process should end.
   */
  readonly onFatal: (error: unknown) => void;
  /**
   * Without it the node neither offers nor installs snapshots, so it may compact its log only if it
   * has no database.
   */
  readonly snapshots?: SnapshotStore;
  /** Whether this node's own reads have kept its disk busy since the last call. */
  readonly wasDiskBusy?: () => boolean;
  /** Length of a tick; equal on all nodes. */
  readonly tickMs?: number;
  /** By how much the monotonic clocks of two nodes may differ in rate, for leases. */
  readonly driftBound?: number;
  /** Memory for the newest entries. */
  readonly cacheBytesMax?: number;
  readonly observer?: RaftObserver;
  /** For tests: see `Ticker`. */
  readonly afterPendingIo?: (callback: () => void) => void;
}
