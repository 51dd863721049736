import {
  defaultRaftTimings,
  NotLeaderError,
  type ProposalReceipt,
  type Raft,
  type RaftStatus,
  type Term,
} from '../raft/index.ts';

/** The size at which the binlog assembler splits large transactions. */
const chunkBytesMax = 1024 * 1024;
/** Half of a leader's limit. Further puts wait in this queue. */
const uncommittedBytesMax = defaultRaftTimings.uncommittedBytesMax / 2;

/** The log position of a put's last chunk. */
export interface PutPosition {
  readonly index: number;
  readonly term: Term;
}

interface Chunk {
  readonly payload: Uint8Array;
  /** Null except for the last chunk of a put. */
  readonly settle: Settle | null;
}

interface Settle {
  resolve(position: PutPosition): void;
  reject(reason: unknown): void;
}

interface Proposed {
  readonly chunk: Chunk;
  readonly position: PutPosition;
}

/**
 * Proposes the puts of one event-loop iteration as a batch, as the binlog tail does with a group
 * commit. Each put resolves when it is committed. A put that exceeds one entry is split into
 * chunks, which are proposed as fast as the leader accepts them.
 */
export class PutQueue {
  readonly #raft: Raft;
  readonly #waiting: Chunk[] = [];
  /** The uncommitted chunks, in log order. */
  readonly #proposed: Proposed[] = [];
  #uncommittedBytes = 0;
  #isFlushDue = false;

  constructor(raft: Raft) {
    this.#raft = raft;
    raft.onProgress(() => this.#follow(raft.status));
  }

  /**
   * Rejects with RAFT_NOT_LEADER if this member is not the leader, or loses leadership. The outcome
   * of the put is then unknown.
   */
  put(payload: Uint8Array): Promise<PutPosition> {
    const { promise, resolve, reject } = Promise.withResolvers<PutPosition>();
    for (let from = 0; ; from += chunkBytesMax) {
      const isLast = from + chunkBytesMax >= payload.length;
      const chunk = payload.subarray(from, from + chunkBytesMax);
      this.#waiting.push({ payload: chunk, settle: isLast ? { resolve, reject } : null });
      if (isLast) break;
    }
    this.#flushSoon();
    return promise;
  }

  /**
   * Flushes after all readable sockets have been served, so that their puts join the same batch.
   */
  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    const chunks = this.#takeChunksThatFit();
    if (chunks.length === 0) return;
    try {
      const receipt = this.#raft.propose(chunks.map(({ payload }) => payload));
      this.#remember(chunks, receipt);
    } catch (thrown) {
      this.#rejectAll(thrown, chunks);
    }
  }

  #takeChunksThatFit(): readonly Chunk[] {
    let count = 0;
    for (const { payload } of this.#waiting) {
      if (this.#uncommittedBytes + payload.length > uncommittedBytesMax) break;
      this.#uncommittedBytes += payload.length;
      count += 1;
    }
    return this.#waiting.splice(0, count);
  }

  #remember(chunks: readonly Chunk[], { firstIndex, term }: ProposalReceipt): void {
    for (const [offset, chunk] of chunks.entries()) {
      this.#proposed.push({ chunk, position: { index: firstIndex + offset, term } });
    }
  }

  #follow(status: RaftStatus): void {
    const [oldest] = this.#proposed;
    if (oldest === undefined) return;
    if (status.role !== 'leader' || status.term !== oldest.position.term) {
      this.#rejectAll(new NotLeaderError(status.leaderId), []);
      return;
    }
    const open = this.#proposed.findIndex(({ position }) => position.index > status.commitIndex);
    const committed = this.#proposed.splice(0, open === -1 ? this.#proposed.length : open);
    for (const { chunk, position } of committed) {
      this.#uncommittedBytes -= chunk.payload.length;
      chunk.settle?.resolve(position);
    }
    if (this.#waiting.length > 0) this.#flushSoon();
  }

  /** Rejects both queued and proposed puts, because one put may have chunks in both lists. */
  #rejectAll(reason: unknown, taken: readonly Chunk[]): void {
    const proposed = this.#proposed.splice(0).map(({ chunk }) => chunk);
    const waiting = this.#waiting.splice(0);
    this.#uncommittedBytes = 0;
    for (const { settle } of [...proposed, ...taken, ...waiting]) settle?.reject(reason);
  }
}
