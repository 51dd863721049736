import type { Clock } from '../../base/clock.ts';
import { type ReadableLog, readLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import type { Raft } from '../../raft/raft-api.ts';
import { encodeFrames, encodeWatermark, type LogWatermark } from './log-frames.ts';

/** The log of a node, with access to the leader's commit index. */
export type FedLog = ReadableLog & Pick<Raft, 'readIndexOfLeader'>;

export interface LogFeedOptions {
  readonly first: LogIndex;
  /** Whether to keep streaming the entries that commit later. */
  readonly isFollowed: boolean;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** The poll interval. It bounds both the lag of a backup and its load on an idle cluster. */
const pauseMs = 250;

/**
 * Streams the committed entries from `first` on, as frames. A watermark follows once everything up
 * to the leader's read index is sent. A partitioned node gets no read index, so it sends no
 * watermark, and the backup switches to another node.
 */
export async function* feedLog(log: FedLog, options: LogFeedOptions): AsyncGenerator<Uint8Array> {
  const { isFollowed, clock, signal } = options;
  let next = options.first;
  let mark: LogWatermark | null = null;
  while (!signal.aborted) {
    mark ??= await confirmedMark(log, clock);
    const last = log.status.commitIndex;
    if (next <= last) {
      for await (const entries of readLog(log, { first: next, last })) yield encodeFrames(entries);
      next = logIndex(last + 1);
    }
    if (mark !== null && next > mark.index) {
      yield encodeWatermark(mark);
      if (!isFollowed) return;
      mark = null;
    }
    await clock.delay(pauseMs, { signal }).catch(() => undefined);
  }
}

/** Null while no leader answers. */
async function confirmedMark(log: FedLog, clock: Clock): Promise<LogWatermark | null> {
  const atMs = Math.floor(clock.wallMs());
  const index = await log.readIndexOfLeader().catch(() => null);
  return index === null ? null : { index, atMs };
}
