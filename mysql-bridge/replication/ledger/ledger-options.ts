import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/logger.ts';
import type { CheckpointFiles } from './ledger-checkpoint.ts';
import type { MarkLimits } from './ledger-state.ts';
import type { ReadableLog } from './log-reader.ts';

export interface LedgerLimits extends MarkLimits {
  /**
   * A checkpoint is written when so many entries, or so many bytes, were read since the last one: a
   * start reads again what came behind it.
   */
  readonly checkpointEntries: number;
  readonly checkpointBytes: number;
}

export interface TransactionLedgerOptions {
  readonly raft: ReadableLog;
  /** Null keeps no checkpoint: each start reads the whole log. */
  readonly checkpointPath: string | null;
  /** For tests; the file system by default. */
  readonly checkpointFiles?: CheckpointFiles;
  /** What ledgers knew where the snapshots of this node were taken, oldest first. */
  readonly snapshots?: { readonly held: readonly { readonly ledger: string }[] } | undefined;
  readonly logger: Logger;
  readonly limits?: Partial<LedgerLimits>;
  /** Absent: each commit is followed at once. */
  readonly pace?: LedgerPace;
  /** The log cannot be read or understood any more; the node must not go on. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * A commit that comes alone is followed at once, and those behind it together, when the pause is
 * over: several cost hardly more than one, here and in the server that is fed, three of whose
 * threads wake up for each time. Whoever asks `caughtUpTo` does not wait for a pause.
 */
export interface LedgerPace {
  readonly clock: Clock;
  readonly pauseMs: number;
}
