import type { Entry } from './core/entry.ts';
import type { SnapshotMeta } from './core/snapshot.ts';
import type { HardState, LogIndex, Term } from './core/types.ts';

/** The state of a store at open, without payloads. */
export interface LogStoreState {
  readonly hardState: HardState;
  /** Describes the compacted entries before `firstIndex`; null if there are none. */
  readonly snapshot: SnapshotMeta | null;
  /** The oldest entry in the log, right after `snapshot.last`; 1 if nothing was compacted. */
  readonly firstIndex: LogIndex;
  /** Newest entry held; `firstIndex - 1` when empty. */
  readonly lastIndex: LogIndex;
  /** The first index of each term, ascending. It gives the term of an index without a read. */
  readonly termRuns: readonly { readonly term: Term; readonly firstIndex: LogIndex }[];
  /**
   * The newest membership entries held, ascending: at least the last two, or all there are. Found
   * without reading the log.
   */
  readonly membershipEntries: readonly Entry[];
}

/** One write. All of it is durable when the promise settles, or none of it is. */
export interface LogBatch {
  readonly hardState: HardState | null;
  /** Entries from here on are removed first. */
  readonly truncateFrom: LogIndex | null;
  /**
   * Then this replaces the entries up to `snapshot.last.index`. A shorter log becomes empty, and
   * continues after that index. Reads of those entries are refused as soon as `write` returns.
   */
  readonly snapshot: SnapshotMeta | null;
  /** Appended last. They are consecutive, and directly follow the remaining log. */
  readonly entries: readonly Entry[];
}

/**
 * The durable Raft log of one node; owned by raft, implemented in log-store. Writes are carried out
 * in the order of the calls. A failed write is final: the store refuses every later one (an fsync
 * is never retried, HAZARDS R17).
 */
export interface LogStore {
  /** The state found at open, checked for continuity. */
  readonly opened: LogStoreState;
  /** Settles when the batch is durable. Each call costs one sync, so callers merge batches. */
  write(batch: LogBatch): Promise<void>;
  /**
   * Entries in `[first, last]`, ascending and without a hole, cut after at least one entry once
   * `bytesMax` payload bytes are reached. Rejects with LOG_STORE_CORRUPT (index and reason) on a
   * damaged record, LOG_STORE_COMPACTED below `firstIndex`. Reading past what was written is a
   * programming error.
   */
  read(range: {
    readonly first: LogIndex;
    readonly last: LogIndex;
    readonly bytesMax: number;
  }): Promise<readonly Entry[]>;
  close(): Promise<void>;
}
