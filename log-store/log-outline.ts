import { assert, fail } from '../base/assert.ts';
import type { Entry } from '../raft/core/entry.ts';
import type { SnapshotMeta } from '../raft/core/snapshot.ts';
import type { TermRun } from '../raft/core/term-runs.ts';
import { type LogIndex, logIndex, type Term, term } from '../raft/core/types.ts';

/** In an empty log, `lastIndex` is `firstIndex - 1`. */
export interface OutlineState {
  /** Describes the compacted entries; null if there are none. */
  readonly snapshot: SnapshotMeta | null;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly termRuns: readonly TermRun[];
}

export const emptyOutline: OutlineState = {
  snapshot: null,
  firstIndex: logIndex(1),
  lastIndex: logIndex(0),
  termRuns: [],
};

/**
 * The shape of a log without its payloads: which indexes it holds and in which terms.
 *
 * Invariant: runs are ascending in both fields, the first starts at `firstIndex`, none starts past
 * `lastIndex`.
 */
export class LogOutline {
  #snapshot: SnapshotMeta | null;
  #firstIndex: LogIndex;
  #lastIndex: LogIndex;
  readonly #termRuns: TermRun[];

  constructor(state: OutlineState) {
    this.#snapshot = state.snapshot;
    this.#firstIndex = state.firstIndex;
    this.#lastIndex = state.lastIndex;
    this.#termRuns = [...state.termRuns];
  }

  get firstIndex(): LogIndex {
    return this.#firstIndex;
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  get termRuns(): readonly TermRun[] {
    return this.#termRuns;
  }

  get lastTerm(): Term {
    return this.#termRuns.at(-1)?.term ?? this.#snapshot?.last.term ?? term(0);
  }

  state(): OutlineState {
    return {
      snapshot: this.#snapshot,
      firstIndex: this.firstIndex,
      lastIndex: this.#lastIndex,
      termRuns: [...this.#termRuns],
    };
  }

  /** Removes the entries from `from` on. */
  truncate(from: LogIndex): void {
    assert(
      from >= this.firstIndex,
      `log index ${from} is behind the first index ${this.firstIndex}`,
    );
    if (from > this.#lastIndex) return;
    this.#lastIndex = logIndex(from - 1);
    const kept = this.#termRuns.findLastIndex((run) => run.firstIndex < from) + 1;
    this.#termRuns.length = kept;
  }

  /** Removes the entries that the snapshot covers. The snapshot may end after the log does. */
  compact(snapshot: SnapshotMeta): void {
    const { last } = snapshot;
    assert(last.index >= this.#firstIndex, `entry ${last.index} was compacted away already`);
    this.#snapshot = snapshot;
    this.#firstIndex = logIndex(last.index + 1);
    if (this.#lastIndex <= last.index) {
      this.#lastIndex = last.index;
      this.#termRuns.length = 0;
      return;
    }
    const position = this.#termRuns.findLastIndex((run) => run.firstIndex <= this.#firstIndex);
    this.#termRuns.splice(0, position);
    const [oldest] = this.#termRuns;
    assert(oldest !== undefined, `a term run covers entry ${this.#firstIndex}`);
    this.#termRuns[0] = { term: oldest.term, firstIndex: this.#firstIndex };
  }

  /** Adds the next entry. */
  append(entry: Pick<Entry, 'term' | 'index'>): void {
    const expected = this.#lastIndex + 1;
    if (entry.index !== expected) fail(`entry ${entry.index} does not follow: ${expected} is next`);
    const { lastTerm } = this;
    if (entry.term < lastTerm)
      fail(`the term falls from ${lastTerm} to ${entry.term} at ${entry.index}`);
    this.#lastIndex = entry.index;
    if (entry.term !== lastTerm || this.#termRuns.length === 0)
      this.#termRuns.push({ term: entry.term, firstIndex: entry.index });
  }

  /** Returns a copy of `[first, last]`, which later changes do not affect. */
  part(first: LogIndex, last: LogIndex): LogOutline {
    const start = this.#runPosition(first);
    const end = last < first ? start : this.#runPosition(last) + 1;
    const termRuns = this.#termRuns
      .slice(start, end)
      .map((run) => (run.firstIndex < first ? { ...run, firstIndex: first } : run));
    return new LogOutline({ snapshot: null, firstIndex: first, lastIndex: last, termRuns });
  }

  /** The term of a held entry, without a read. */
  termAt(index: LogIndex): Term {
    const run = this.#termRuns[this.#runPosition(index)];
    if (run === undefined || run.firstIndex > index) fail(`no term run covers entry ${index}`);
    return run.term;
  }

  /** Finds the position of the term run that contains this entry. */
  #runPosition(index: LogIndex): number {
    if (index < this.firstIndex || index > this.#lastIndex) fail(`entry ${index} is not held`);
    let low = 0;
    let high = this.#termRuns.length;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      const run = this.#termRuns[middle];
      if (run !== undefined && run.firstIndex <= index) low = middle;
      else high = middle;
    }
    return low;
  }
}
