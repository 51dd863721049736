import { BufferedHistogram } from '../../../base/buffered-histogram.ts';
import type { Clock } from '../../../base/clock.ts';
import type { HistogramSnapshot } from '../../../base/histogram-snapshot.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import type { RaftObserver } from '../../../raft/raft-observer.ts';
import { FineWallClock } from './fine-wall-clock.ts';

/** A transaction that has been proposed and waits for its ack. */
export interface TimedCommit {
  readonly lastIndex: LogIndex;
  /** When it was fully received, as returned by `received`. */
  readonly receivedAtMs: number;
  /** MySQL's id of the client's connection; 0 if the events do not name one. */
  readonly connectionId: number;
  /** MySQL requests one ack for a whole commit group, on its last transaction. */
  readonly needsAck: boolean;
}

/** The events that an intake reports for measuring commit latency. */
export interface IntakeTimings {
  /** Leadership begins. Earlier pending transactions are forgotten. */
  begin(): void;
  /**
   * A transaction has arrived, with the time at which MySQL wrote it. Returns the monotonic time.
   */
  received(commitTimestampUs: number): number;
  proposed(commit: TimedCommit): void;
  /**
   * An ack is about to be sent. It covers everything through the last transaction up to this index
   * that needs one.
   */
  acking(upTo: LogIndex): void;
}

export interface CommitTimingsOptions {
  readonly clock: Clock;
  /**
   * Called when the commit of this connection is acked, shortly before its client gets the result.
   */
  readonly onAck: (connectionId: number) => void;
  /** The capacity of the ring, a power of two. Transactions that do not fit are not measured. */
  readonly pendingMax?: number;
}

export interface CommitTimingsSnapshot {
  readonly binlogToBridge: HistogramSnapshot;
  readonly proposeToDurable: HistogramSnapshot;
  readonly proposeToQuorum: HistogramSnapshot;
  readonly quorumToAck: HistogramSnapshot;
  readonly logWrite: HistogramSnapshot;
}

const pendingMaxDefault = 16_384;

/**
 * Measures the stages of each commit, up to its ack. Transactions are kept in a ring buffer in log
 * order, without allocating objects. Three cursors advance over it: durable on this node, committed
 * by a quorum, and acked. The first may lag behind the others.
 */
export class CommitTimings implements RaftObserver, IntakeTimings {
  readonly #clock: Clock;
  readonly #onAck: (connectionId: number) => void;
  readonly #wallClock: FineWallClock;
  readonly #binlogToBridge = new BufferedHistogram();
  readonly #proposeToDurable = new BufferedHistogram();
  readonly #proposeToQuorum = new BufferedHistogram();
  readonly #quorumToAck = new BufferedHistogram();
  readonly #logWrite = new BufferedHistogram();
  readonly #mask: number;
  readonly #indexes: Float64Array;
  readonly #receivedAtMs: Float64Array;
  readonly #quorumAtMs: Float64Array;
  readonly #connectionIds: Uint32Array;
  readonly #needsAck: Uint8Array;
  // The number of transactions that reached each stage since `begin`. The nth is in slot n & mask.
  #pushed = 0;
  #durable = 0;
  #committed = 0;
  #acked = 0;

  constructor({ clock, onAck, pendingMax = pendingMaxDefault }: CommitTimingsOptions) {
    this.#clock = clock;
    this.#onAck = onAck;
    this.#wallClock = new FineWallClock(clock);
    this.#mask = pendingMax - 1;
    this.#indexes = new Float64Array(pendingMax);
    this.#receivedAtMs = new Float64Array(pendingMax);
    this.#quorumAtMs = new Float64Array(pendingMax);
    this.#connectionIds = new Uint32Array(pendingMax);
    this.#needsAck = new Uint8Array(pendingMax);
  }

  snapshot(): CommitTimingsSnapshot {
    return {
      binlogToBridge: this.#binlogToBridge.snapshot(),
      proposeToDurable: this.#proposeToDurable.snapshot(),
      proposeToQuorum: this.#proposeToQuorum.snapshot(),
      quorumToAck: this.#quorumToAck.snapshot(),
      logWrite: this.#logWrite.snapshot(),
    };
  }

  // The methods that the intake calls.

  begin(): void {
    this.#pushed = 0;
    this.#durable = 0;
    this.#committed = 0;
    this.#acked = 0;
  }

  received(commitTimestampUs: number): number {
    const nowMs = this.#clock.monotonicMs();
    this.#binlogToBridge.recordMs(this.#wallClock.wallMs(nowMs) - commitTimestampUs / 1000);
    return nowMs;
  }

  proposed({ lastIndex, receivedAtMs, connectionId, needsAck }: TimedCommit): void {
    const oldest = Math.min(this.#durable, this.#acked);
    if (this.#pushed - oldest > this.#mask) return;
    const slot = this.#pushed & this.#mask;
    this.#indexes[slot] = lastIndex;
    this.#receivedAtMs[slot] = receivedAtMs;
    this.#connectionIds[slot] = connectionId;
    this.#needsAck[slot] = needsAck ? 1 : 0;
    this.#pushed += 1;
  }

  acking(upTo: LogIndex): void {
    const end = this.#ackEnd(upTo);
    if (this.#acked === end) return;
    const nowMs = this.#clock.monotonicMs();
    for (; this.#acked < end; this.#acked += 1) {
      const slot = this.#acked & this.#mask;
      this.#quorumToAck.recordMs(nowMs - (this.#quorumAtMs[slot] ?? nowMs));
      const connectionId = this.#connectionIds[slot] ?? 0;
      if (connectionId !== 0) this.#onAck(connectionId);
    }
  }

  /**
   * Returns the cursor after the last transaction that the ack covers. A partly committed group
   * waits for its remaining transactions.
   */
  #ackEnd(upTo: LogIndex): number {
    let end = this.#acked;
    for (let nth = end; this.#isPassed(nth, this.#committed, upTo); nth += 1) {
      if (this.#needsAck[nth & this.#mask] === 1) end = nth + 1;
    }
    return end;
  }

  // The methods that Raft calls.

  wrote(durationMs: number): void {
    this.#logWrite.recordMs(durationMs);
  }

  durable(index: LogIndex): void {
    if (!this.#isPassed(this.#durable, this.#pushed, index)) return;
    const nowMs = this.#clock.monotonicMs();
    do {
      const slot = this.#durable & this.#mask;
      this.#proposeToDurable.recordMs(nowMs - (this.#receivedAtMs[slot] ?? nowMs));
      this.#durable += 1;
    } while (this.#isPassed(this.#durable, this.#pushed, index));
  }

  committed(index: LogIndex): void {
    if (!this.#isPassed(this.#committed, this.#pushed, index)) return;
    const nowMs = this.#clock.monotonicMs();
    do {
      const slot = this.#committed & this.#mask;
      this.#proposeToQuorum.recordMs(nowMs - (this.#receivedAtMs[slot] ?? nowMs));
      this.#quorumAtMs[slot] = nowMs;
      this.#committed += 1;
    } while (this.#isPassed(this.#committed, this.#pushed, index));
  }

  /**
   * Whether the nth transaction is before the cursor `end`, and at or below the index `reached`.
   */
  #isPassed(nth: number, end: number, reached: LogIndex): boolean {
    return nth < end && (this.#indexes[nth & this.#mask] ?? Infinity) <= reached;
  }
}
