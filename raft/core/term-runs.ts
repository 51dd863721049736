import { assert, fail } from '../../base/assert.ts';
import { type EntryId, type LogIndex, logIndex, type Term, term } from './types.ts';

/** The entries of one term: from `firstIndex` to the next run, or to the end of the log. */
export interface TermRun {
  readonly term: Term;
  readonly firstIndex: LogIndex;
}

/** The id before the first entry of a log that was never compacted. */
export const logStart: EntryId = { term: term(0), index: logIndex(0) };

/**
 * Maps log indexes to terms without reading the log. Terms never decrease along a log (Raft thesis
 * §3.5), so the first index of each is enough. The log begins after `base`, the newest compacted
 * entry, whose term is still known (§5.1).
 */
export class TermRuns {
  /** Ascending in term and in index; the oldest begins at the base. */
  #runs: TermRun[];
  #lastIndex: LogIndex;

  constructor(base: EntryId) {
    this.#runs = [{ term: base.term, firstIndex: base.index }];
    this.#lastIndex = base.index;
  }

  /** The entry just before the oldest one in the log. */
  get base(): EntryId {
    const { term: baseTerm, firstIndex } = this.#at(0);
    return { term: baseTerm, index: firstIndex };
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  get last(): EntryId {
    return { term: this.#newest().term, index: this.#lastIndex };
  }

  /** The term at `index`, from the base on; null before it and past the last. */
  termAt(index: LogIndex): Term | null {
    if (index > this.#lastIndex || index < this.base.index) return null;
    return this.#runAt(index).term;
  }

  /** Appends entries of one term, up to `lastIndex`. */
  extend(runTerm: Term, lastIndex: LogIndex): void {
    if (runTerm < this.#newest().term) fail(`term ${runTerm} behind term ${this.#newest().term}`);
    if (lastIndex <= this.#lastIndex) fail(`index ${lastIndex} behind index ${this.#lastIndex}`);
    if (runTerm > this.#newest().term) {
      this.#runs.push({ term: runTerm, firstIndex: logIndex(this.#lastIndex + 1) });
    }
    this.#lastIndex = lastIndex;
  }

  /** Forgets everything from `index` on. */
  truncateFrom(index: LogIndex): void {
    assert(index > this.base.index && index <= this.#lastIndex, `no entry ${index} to truncate`);
    while (this.#newest().firstIndex >= index) this.#runs.pop();
    this.#lastIndex = logIndex(index - 1);
  }

  /** Makes `index` the new base. */
  compactTo(index: LogIndex): void {
    const covering = this.termAt(index);
    assert(covering !== null, `no entry ${index} to compact`);
    const later = this.#runs.slice(this.#positionAt(index) + 1);
    this.#runs = [{ term: covering, firstIndex: index }, ...later];
  }

  /** Empties the log, which then continues after `base`. */
  resetTo(base: EntryId): void {
    this.#runs = [{ term: base.term, firstIndex: base.index }];
    this.#lastIndex = base.index;
  }

  /**
   * The newest entry at or before `index` whose term is at most `termMax`: conflict back-up by
   * whole terms, since no entry of a higher term can be shared with a log that has `termMax` there
   * (Raft thesis §3.5). Null when that is an entry before the base, and so unknown.
   */
  newestWithin(index: LogIndex, termMax: Term): EntryId | null {
    if (index < this.base.index) return null;
    let at = Math.min(index, this.#lastIndex);
    let position = this.#positionAt(at);
    while (this.#at(position).term > termMax) {
      if (position === 0) return null;
      at = this.#at(position).firstIndex - 1;
      position -= 1;
    }
    return { term: this.#at(position).term, index: logIndex(at) };
  }

  #newest(): TermRun {
    return this.#at(this.#runs.length - 1);
  }

  #runAt(index: number): TermRun {
    return this.#at(this.#positionAt(index));
  }

  /** Finds the run that contains `index`. The newest run is the usual case, and is tried first. */
  #positionAt(index: number): number {
    let high = this.#runs.length - 1;
    if (this.#at(high).firstIndex <= index) return high;
    let low = 0;
    while (low + 1 < high) {
      const middle = (low + high) >>> 1;
      if (this.#at(middle).firstIndex <= index) low = middle;
      else high = middle;
    }
    return low;
  }

  #at(position: number): TermRun {
    const run = this.#runs[position];
    assert(run !== undefined, 'a log has the run of its base');
    return run;
  }
}
