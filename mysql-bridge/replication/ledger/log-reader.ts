import { setImmediate as nextTurn } from 'node:timers/promises';
import { assert } from '../../../base/assert.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import type { Raft, RaftStatus } from '../../../raft/raft-api.ts';

/** The part of Raft that a reader of the log needs. A backup implements it too. */
export type ReadableLog = Pick<Raft, 'read' | 'onProgress'> & {
  readonly status: Pick<
    RaftStatus,
    'firstIndex' | 'lastIndex' | 'commitIndex' | 'leaderReadyIndex' | 'isTailDecided'
  >;
  /** Settles in the next turn of the event loop; Node's own unless a simulation has another. */
  readonly turn?: () => Promise<void>;
};

/** Small enough that processing a batch does not delay Raft's heartbeats (H29). */
const batchBytesMax = 256 * 1024;

/**
 * Yields the entries in `[first, last]` in batches. It yields to the event loop between batches,
 * because reading cached entries would never do so.
 */
export async function* readLog(
  log: ReadableLog,
  range: { readonly first: LogIndex; readonly last: LogIndex; readonly signal?: AbortSignal },
): AsyncGenerator<readonly Entry[], void> {
  const turn = log.turn ?? (() => nextTurn());
  let first = range.first;
  while (first <= range.last) {
    const entries = await log.read({ first, last: range.last, bytesMax: batchBytesMax });
    range.signal?.throwIfAborted();
    const newest = entries.at(-1);
    assert(newest !== undefined, `a read of entries ${first} to ${range.last} gave none`);
    yield entries;
    first = logIndex(newest.index + 1);
    if (first <= range.last) await turn();
  }
}
