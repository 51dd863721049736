import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { logIndex } from '../../../raft/core/types.ts';
import type { Raft } from '../../../raft/raft-api.ts';
import { type CommitQuestion, CommitSearch, type CommitVerdict } from './commit-search.ts';
import { type ReadableLog, readLog } from './log-reader.ts';

const pollMs = 20;
/**
 * A leader whose server has died steps down within this time. If it still leads afterwards, only
 * the session's connection broke, and its command may still be running.
 */
const stepDownMs = scaledDeadline(750);
/** The most that one search reads. */
const searchBytesMax = 256 * 1024 * 1024;

export interface CommitFinderOptions {
  readonly raft: ReadableLog & Pick<Raft, 'status' | 'readIndexOfLeader'>;
  readonly clock: Clock;
  /** The verdict is `unknown` if no new leader has committed anything by then. */
  readonly waitMs: number;
}

interface Waiting extends CommitQuestion {
  readonly askedAtMs: number;
  readonly answer: (verdict: CommitVerdict) => void;
}

/**
 * Looks up in this node's log what became of commands whose primary was lost. It waits until an
 * entry of a later term is committed: from then on, nothing of the lost primary can still commit.
 * One search answers all questions about a term.
 */
export class CommitFinder {
  readonly #options: CommitFinderOptions;
  readonly #waiting = new Set<Waiting>();
  #isRunning = false;
  #isProbing = false;

  constructor(options: CommitFinderOptions) {
    this.#options = options;
  }

  /** Never rejects. */
  find(question: CommitQuestion): Promise<CommitVerdict> {
    const { promise, resolve } = Promise.withResolvers<CommitVerdict>();
    const askedAtMs = this.#options.clock.monotonicMs();
    this.#waiting.add({ ...question, askedAtMs, answer: resolve });
    if (!this.#isRunning) void this.#run();
    return promise;
  }

  /** Resolves all pending lookups with `unknown`. */
  close(): void {
    this.#giveUp(() => true);
  }

  async #run(): Promise<void> {
    const { clock, raft, waitMs } = this.#options;
    this.#isRunning = true;
    while (this.#waiting.size > 0) {
      const { isTailDecided, term } = raft.status;
      const decided = [...this.#waiting].find((question) => isTailDecided && term > question.term);
      if (decided !== undefined) {
        await this.#answerAll(decided.term);
        continue;
      }
      const nowMs = clock.monotonicMs();
      this.#giveUp(({ askedAtMs }) => nowMs - askedAtMs >= waitMs);
      void this.#probe(nowMs - stepDownMs);
      await clock.delay(pollMs);
    }
    this.#isRunning = false;
  }

  /** Gives up the lookups from before `askedByMs` if the leader of their term still leads. */
  async #probe(askedByMs: number): Promise<void> {
    const { raft } = this.#options;
    const isDue = (question: Waiting): boolean =>
      question.askedAtMs <= askedByMs && question.term === raft.status.term;
    if (this.#isProbing || ![...this.#waiting].some(isDue)) return;
    this.#isProbing = true;
    const hasLeader = await raft.readIndexOfLeader().then(
      () => true,
      () => false,
    );
    this.#isProbing = false;
    if (hasLeader) this.#giveUp(isDue);
  }

  #giveUp(isMeant: (question: Waiting) => boolean): void {
    for (const question of this.#waiting) {
      if (!isMeant(question)) continue;
      this.#waiting.delete(question);
      question.answer('unknown');
    }
  }

  async #answerAll(term: number): Promise<void> {
    const { firstIndex } = this.#options.raft.status;
    this.#giveUp((question) => question.term === term && question.after + 1 < firstIndex);
    const questions = [...this.#waiting].filter((question) => question.term === term);
    if (questions.length === 0) return;
    for (const question of questions) this.#waiting.delete(question);
    const search = await this.#search(term, Math.min(...questions.map(({ after }) => after)));
    for (const question of questions) question.answer(search?.verdict(question) ?? 'unknown');
  }

  /** Null if the rest of the term is too long, or cannot be read. */
  async #search(term: number, after: number): Promise<CommitSearch | null> {
    const { raft } = this.#options;
    const search = new CommitSearch(term, after);
    const range = { first: logIndex(after + 1), last: raft.status.commitIndex };
    let bytes = 0;
    try {
      for await (const entries of readLog(raft, range)) {
        for (const entry of entries) {
          if (entry.term > term) return search;
          search.take(entry);
          bytes += entry.payload.length;
        }
        if (bytes > searchBytesMax) return null;
      }
    } catch {
      // The log was compacted or closed meanwhile. The store reports damage by itself.
      return null;
    }
    return search;
  }
}
