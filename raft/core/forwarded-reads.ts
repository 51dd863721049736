import { waitingReadsMax } from './limits.ts';
import type { NodeId, Term } from './types.ts';

/** The leader that a request for a read index was sent to. */
export interface AskedLeader {
  readonly id: NodeId;
  readonly term: Term;
}

interface ForwardedRead {
  readonly sinceTick: number;
  asked: AskedLeader | null;
}

/** A follower's reads that wait for a read index from the leader, oldest first. */
export class ForwardedReads {
  readonly #reads = new Map<number, ForwardedRead>();

  get isEmpty(): boolean {
    return this.#reads.size === 0;
  }

  /** Returns false, and does not add the read, if too many are waiting. */
  add(readId: number, sinceTick: number): boolean {
    if (this.#reads.size >= waitingReadsMax) return false;
    this.#reads.set(readId, { sinceTick, asked: null });
    return true;
  }

  /** Returns the reads that were not yet sent to this leader, and marks them as sent. */
  takeUnasked(leader: AskedLeader): readonly number[] {
    const unasked: number[] = [];
    for (const [readId, read] of this.#reads) {
      if (read.asked?.id === leader.id && read.asked.term === leader.term) continue;
      read.asked = leader;
      unasked.push(readId);
    }
    return unasked;
  }

  /** Removes an answered read. Returns false if it is not waiting for this leader. */
  take(readId: number, leader: AskedLeader): boolean {
    const asked = this.#reads.get(readId)?.asked;
    const isExpected = asked?.id === leader.id && asked.term === leader.term;
    return isExpected && this.#reads.delete(readId);
  }

  /** Removes and returns the reads that began before `tick`. */
  takeOlderThan(tick: number): readonly number[] {
    const old: number[] = [];
    for (const [readId, { sinceTick }] of this.#reads) {
      if (sinceTick >= tick) break;
      old.push(readId);
    }
    for (const readId of old) this.#reads.delete(readId);
    return old;
  }

  takeAll(): readonly number[] {
    const all = [...this.#reads.keys()];
    this.#reads.clear();
    return all;
  }
}
