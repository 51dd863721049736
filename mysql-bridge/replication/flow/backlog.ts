import { endOnAssertion } from '../../../base/fatal.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import { type ReadableLog, readLog } from '../ledger/log-reader.ts';
import { type ApplyCost, noCost } from './core/apply-cost.ts';
import { LogCosts } from './core/log-costs.ts';
import { PayloadCosts } from './payload-cost.ts';

export interface BacklogOptions {
  readonly log: ReadableLog;
  readonly ledger: {
    readonly settledIndex: number;
    onEntries(listener: (entries: readonly Entry[]) => void): void;
  };
}

/** Keeps the costs of the committed log, from the entries that the ledger reads anyway. */
export class Backlog {
  readonly #log: ReadableLog;
  #reader: CostReader;
  #isReadingBack = false;

  constructor({ log, ledger }: BacklogOptions) {
    this.#log = log;
    this.#reader = new CostReader(ledger.settledIndex);
    ledger.onEntries((entries) => this.#take(entries));
  }

  get costs(): LogCosts {
    return this.#reader.costs;
  }

  /**
   * The ledger starts at its checkpoint, but a restarted or rebuilt server can be further back, for
   * example before a long `ALTER`. This reads the entries in between. Never rejects.
   */
  async readBackTo(appliedIndex: number): Promise<void> {
    const { costs } = this;
    const { firstIndex, commitIndex } = this.#log.status;
    const after = Math.max(appliedIndex, firstIndex - 1);
    const last = costs.knownAfter;
    // Just after a start, a low applied index may only reflect a low commit index.
    if (this.#isReadingBack || after >= last || appliedIndex >= commitIndex) return;
    this.#isReadingBack = true;
    try {
      const earlier = new CostReader(after);
      const range = { first: logIndex(after + 1), last: logIndex(last) };
      for await (const entries of readLog(this.#log, range)) earlier.take(entries);
      // Fragments at the end are of a transaction that was abandoned.
      if (earlier.costs.lastIndex < last) earlier.costs.add(last, noCost);
      if (costs.knownAfter === last) costs.prepend(earlier.costs);
    } catch (thrown) {
      // The log was compacted or closed meanwhile. The next call reads what is left of it.
      endOnAssertion(thrown);
    } finally {
      this.#isReadingBack = false;
    }
  }

  #take(entries: readonly Entry[]): void {
    const [first] = entries;
    if (first === undefined) return;
    // The ledger skips entries when the node has received a copy of another node's data.
    if (first.index > this.#reader.index + 1) this.#reader = new CostReader(first.index - 1);
    this.#reader.take(entries);
    this.costs.dropUpTo(this.#log.status.firstIndex - 1);
  }
}

/** Counts a transaction at its last entry, because no replica gets it earlier. */
class CostReader {
  readonly costs: LogCosts;
  /** The newest entry that was read. */
  index: number;
  readonly #payloadCosts = new PayloadCosts();
  #cost: ApplyCost = noCost;

  constructor(after: number) {
    this.costs = new LogCosts(after);
    this.index = after;
  }

  take(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.index = entry.index;
      if (entry.kind !== EntryKind.data) {
        this.costs.add(entry.index, noCost);
        continue;
      }
      const payload = decodeEntryPayload(entry.payload);
      if (payload.fragment === 0) this.#cost = this.#payloadCosts.next(payload);
      if (payload.isFinal) this.costs.add(entry.index, this.#cost);
    }
  }
}
