import { assert } from '../../../base/assert.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';

/** The committed GTID set at a log index that lies between two transactions. */
export interface CommittedMark {
  readonly index: LogIndex;
  /** The set is never modified. */
  readonly committed: GtidSet;
}

/**
 * A sparse index from GTID sets to log indexes, like PREVIOUS_GTIDS at the head of each binlog
 * file. It finds where a server's `gtid_executed` ends in the log, without reading the log from its
 * start. When it is full, every second mark of the older half is dropped, because most lookups are
 * for recent entries.
 */
export class CommittedMarks {
  #marks: CommittedMark[];
  readonly #lengthMax: number;

  constructor(lengthMax: number, marks: readonly CommittedMark[] = []) {
    assert(lengthMax >= 4, 'thinning needs at least four marks');
    this.#lengthMax = lengthMax;
    this.#marks = [...marks];
  }

  get all(): readonly CommittedMark[] {
    return this.#marks;
  }

  get newest(): CommittedMark | null {
    return this.#marks.at(-1) ?? null;
  }

  add(mark: CommittedMark): void {
    assert(mark.index > (this.newest?.index ?? -1), 'marks are added in order');
    if (this.#marks.length === this.#lengthMax) {
      const half = this.#lengthMax >> 1;
      this.#marks = this.#marks.filter((_, at) => at >= half || at % 2 === 1);
    }
    this.#marks.push(mark);
  }

  dropUpTo(index: LogIndex): void {
    this.#marks = this.#marks.filter((mark) => mark.index > index);
  }

  /** The newest mark all of whose transactions are in `executed`. */
  newestWithin(executed: GtidSet): CommittedMark | null {
    return this.#newestWhere(({ committed }) => committed.isSubsetOf(executed));
  }

  /** The newest mark before this transaction. */
  newestWithout(gtid: Gtid): CommittedMark | null {
    return this.#newestWhere(({ committed }) => !committed.has(gtid));
  }

  /** A binary search. The sets only grow, so `holds` is true for a prefix of the marks. */
  #newestWhere(holds: (mark: CommittedMark) => boolean): CommittedMark | null {
    let low = 0;
    let high = this.#marks.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const mark = this.#marks[middle];
      if (mark !== undefined && holds(mark)) low = middle + 1;
      else high = middle;
    }
    return this.#marks[low - 1] ?? null;
  }
}
