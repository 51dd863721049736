import type { Entry } from '../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { LogOutline } from '../log-outline.ts';
import type { StoredSnapshot, StoredState } from '../meta-codec.ts';
import { recordLength } from '../record-codec.ts';
import type { BatchHeader } from './batch-codec.ts';
import type { Checkpoint } from './checkpoint-codec.ts';
import { type Segment, SegmentIndex } from './segment-index.ts';

/** A batch that is durable at the end of the active segment. */
export interface DurableBatch {
  readonly header: BatchHeader;
  readonly headerBytes: number;
  readonly entries: readonly Entry[];
}

/**
 * The in-memory description of the segments: a checkpoint, advanced by each later batch. A batch
 * that has just been written and one that is replayed after a restart take the same path.
 */
export class SegmentContents {
  readonly salt: number;
  readonly outline: LogOutline;
  readonly index: SegmentIndex;
  #state: StoredState;
  #snapshot: StoredSnapshot | null;

  constructor(checkpoint: Checkpoint, full: readonly Segment[]) {
    const { salt, state, snapshot, termRuns, active } = checkpoint;
    const { firstIndex, lastIndex } = state;
    this.salt = salt;
    this.#state = state;
    this.#snapshot = snapshot;
    this.outline = new LogOutline({
      snapshot: snapshot?.meta ?? null,
      firstIndex,
      lastIndex,
      termRuns,
    });
    this.index = new SegmentIndex([...full, active], lastIndex);
  }

  get state(): StoredState {
    return this.#state;
  }

  get snapshot(): StoredSnapshot | null {
    return this.#snapshot;
  }

  /** The first index of about the newest `bytes` of the log. */
  recentFrom(bytes: number): LogIndex {
    const { firstIndex, lastIndex } = this.#state;
    return logIndex(Math.max(firstIndex, Math.min(this.index.indexBefore(bytes) ?? 0, lastIndex)));
  }

  /** Valid until the next batch. */
  get checkpoint(): Checkpoint {
    const { active, segments } = this.index;
    return {
      salt: this.salt,
      state: this.#state,
      snapshot: this.#snapshot,
      termRuns: this.outline.termRuns,
      firstSegment: (segments[0] ?? active).number,
      active,
    };
  }

  apply({ header, headerBytes, entries }: DurableBatch): void {
    const { truncateFrom, snapshot, state } = header;
    if (truncateFrom !== null) {
      this.outline.truncate(truncateFrom);
      this.index.truncate(truncateFrom);
    }
    if (snapshot !== null) {
      this.outline.compact(snapshot.meta);
      this.index.compact(state.firstIndex);
      this.#snapshot = snapshot;
    }
    this.index.addHeader(headerBytes);
    for (const entry of entries) {
      this.outline.append(entry);
      this.index.addRecord(recordLength(entry));
    }
    this.#state = state;
  }
}
