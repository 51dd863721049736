import { assert } from '../../base/assert.ts';
import type { RaftConfig } from './config.ts';
import { InflightWindow } from './inflight-window.ts';
import { inflightFullAppendsMax } from './limits.ts';
import { type LogIndex, logIndex } from './types.ts';

/**
 * How a leader sends to one follower:
 * - `probe`: it does not know where the logs agree, and sends one append at a time to find out.
 * - `replicate`: it knows, and pipelines appends within the window.
 * - `snapshot`: the next entries are compacted. It has offered a snapshot, and sends only
 *   heartbeats until the follower has installed one.
 */
export type ProgressMode =
  | { readonly kind: 'probe'; readonly isAsked: boolean }
  | { readonly kind: 'replicate'; readonly window: InflightWindow }
  | {
      readonly kind: 'snapshot';
      /** This mode ends when the follower acknowledges this index. */
      readonly coversAtLeast: LogIndex;
      readonly offeredAtTick: number;
    };

const unasked: ProgressMode = { kind: 'probe', isAsked: false };
const asked: ProgressMode = { kind: 'probe', isAsked: true };

/**
 * One follower as the leader sees it.
 *
 * Invariant: `matchIndex < nextIndex`; `matchIndex` never decreases within a term.
 */
export class Progress {
  readonly #config: RaftConfig;
  #mode: ProgressMode = unasked;
  #matchIndex: LogIndex = logIndex(0);
  #nextIndex: LogIndex;
  #appliedIndex: LogIndex | null = null;
  #readRound = 0;
  #respondedAtTick: number | null = null;
  /** The commit index that was last sent to the follower. */
  sentCommitIndex: LogIndex = logIndex(0);
  /** When it was last sent entries. */
  sentAtTick: number | null = null;
  /** Whether it held the newest committed entry when that was committed. */
  wasInQuorum = true;

  constructor(config: RaftConfig, nextIndex: LogIndex) {
    this.#config = config;
    this.#nextIndex = nextIndex;
  }

  get mode(): ProgressMode {
    return this.#mode;
  }

  /** Newest entry the follower is known to hold durably, equal to the leader's. */
  get matchIndex(): LogIndex {
    return this.#matchIndex;
  }

  /** The next entry to send. */
  get nextIndex(): LogIndex {
    return this.#nextIndex;
  }

  get previousIndex(): LogIndex {
    return logIndex(this.#nextIndex - 1);
  }

  /** The follower's reported applied index; null before its first response. */
  get appliedIndex(): LogIndex | null {
    return this.#appliedIndex;
  }

  /** The newest quorum round it answered. */
  get readRound(): number {
    return this.#readRound;
  }

  /** The tick of its latest answer in this term; null before the first. */
  get respondedAtTick(): number | null {
    return this.#respondedAtTick;
  }

  /**
   * Records a response in this term. Responses can be duplicated and reordered (HAZARDS I12). The
   * applied index may really decrease, so it is not taken from a response to an older round.
   */
  responded(answer: {
    readonly tick: number;
    readonly readRound: number;
    readonly appliedIndex: LogIndex;
  }): void {
    this.#respondedAtTick = answer.tick;
    if (answer.readRound < this.#readRound) return;
    this.#readRound = answer.readRound;
    this.#appliedIndex = answer.appliedIndex;
  }

  /**
   * An append that ends at `lastIndex` was sent. While probing, `nextIndex` waits for the answer.
   */
  sent(append: { readonly lastIndex: LogIndex; readonly bytes: number }): void {
    assert(this.#mode.kind !== 'snapshot', 'a snapshot comes before what follows it');
    if (this.#mode.kind === 'probe') {
      this.#mode = asked;
      return;
    }
    this.#mode.window.add(append);
    this.#nextIndex = logIndex(append.lastIndex + 1);
  }

  /** Records the offer of a snapshot. */
  offered(snapshot: { readonly coversAtLeast: LogIndex; readonly tick: number }): void {
    const { coversAtLeast, tick } = snapshot;
    this.#mode = { kind: 'snapshot', coversAtLeast, offeredAtTick: tick };
  }

  /** The follower holds the leader's entries up to `matchIndex`, durably. */
  matched(matchIndex: LogIndex): void {
    if (matchIndex > this.#matchIndex) this.#matchIndex = matchIndex;
    const mode = this.#mode;
    if (mode.kind === 'replicate') mode.window.freeUpTo(matchIndex);
    else {
      const expected = mode.kind === 'snapshot' ? mode.coversAtLeast : this.previousIndex;
      if (matchIndex >= expected) this.#mode = this.#replicating();
    }
    if (this.#matchIndex >= this.#nextIndex) this.#nextIndex = logIndex(this.#matchIndex + 1);
  }

  /** Whether a conflict at `previousIndex` is current, and not from a stale response. */
  isConflictCurrent(previousIndex: LogIndex): boolean {
    if (previousIndex <= this.#matchIndex || this.#mode.kind === 'snapshot') return false;
    if (this.#mode.kind === 'replicate') return previousIndex < this.#nextIndex;
    return previousIndex === this.previousIndex;
  }

  /** The logs differ, or an append was lost: probe after the newest entry that both may have. */
  backUpTo(agreedAtMost: LogIndex): void {
    assert(agreedAtMost < this.previousIndex, 'a conflict moves the question back');
    this.#mode = unasked;
    this.#nextIndex = logIndex(Math.max(this.#matchIndex, agreedAtMost) + 1);
  }

  /**
   * Appends in flight may be lost. A follower in `replicate` mode is probed after its match index.
   * Any other gets the same probe again: its match index is not known yet, and starting at the
   * first entry would send it the whole log.
   */
  probeAgain(): void {
    if (this.#mode.kind === 'replicate') this.#nextIndex = logIndex(this.#matchIndex + 1);
    this.#mode = unasked;
  }

  #replicating(): ProgressMode {
    const window = new InflightWindow({
      countMax: this.#config.inflightAppendsMax,
      bytesMax: this.#config.appendBytesMax * inflightFullAppendsMax,
    });
    return { kind: 'replicate', window };
  }
}
