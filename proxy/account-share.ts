import { type RefusalCause, refusalCauses } from './core/admission/admission-step.ts';
import {
  type BreakerState,
  breakerStates,
  probesMax,
  type StatementCounts,
} from './core/admission/breaker.ts';

const Cell = {
  running: 0,
  waiting: 1,
  probes: 2,
  /** Index of a `BreakerState`. */
  breaker: 3,
  inTime: 4,
  timedOut: 5,
  /** One for each `RefusalCause`. */
  refused: 6,
  /** One cell for each worker: when its oldest waiting command arrived, in µs; 0 if none waits. */
  firstWorker: 6 + refusalCauses.length,
} as const;

/**
 * The counters of one account on this node, in memory that all threads share. Each running
 * statement or transaction holds one slot of the account's `running` limit.
 */
export class AccountShare {
  readonly buffer: SharedArrayBuffer;
  readonly #cells: BigInt64Array;

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.#cells = new BigInt64Array(buffer);
  }

  static allocate(workers: number): AccountShare {
    const bytes = (Cell.firstWorker + workers) * BigInt64Array.BYTES_PER_ELEMENT;
    return new AccountShare(new SharedArrayBuffer(bytes));
  }

  /** The sessions that have a statement or a transaction under way. */
  get running(): number {
    return this.#read(Cell.running);
  }

  /** Returns false if `max` slots are taken. */
  takeSlot(max: number): boolean {
    return this.#addBelow(Cell.running, max);
  }

  releaseSlot(): void {
    Atomics.sub(this.#cells, Cell.running, 1n);
  }

  /** The commands that wait for a slot. */
  get waiting(): number {
    return this.#read(Cell.waiting);
  }

  countWaiting(change: 1 | -1): void {
    Atomics.add(this.#cells, Cell.waiting, BigInt(change));
  }

  /** `sinceMs` is on the monotonic clock, and null if no command waits in this worker. */
  setOldestWaiter(worker: number, sinceMs: number | null): void {
    const us = sinceMs === null ? 0n : BigInt(Math.floor(sinceMs * 1000)) + 1n;
    Atomics.store(this.#cells, Cell.firstWorker + worker, us);
  }

  /** The worker whose command has waited longest for a slot; null if none waits. */
  get nextWorker(): number | null {
    let next: number | null = null;
    let oldestUs = 0n;
    for (let cell = Cell.firstWorker; cell < this.#cells.length; cell += 1) {
      const us = Atomics.load(this.#cells, cell);
      if (us === 0n || (next !== null && us >= oldestUs)) continue;
      next = cell - Cell.firstWorker;
      oldestUs = us;
    }
    return next;
  }

  get breaker(): BreakerState {
    return breakerStates[this.#read(Cell.breaker)] ?? 'closed';
  }

  /** Main thread only. */
  setBreaker(state: BreakerState): void {
    Atomics.store(this.#cells, Cell.breaker, BigInt(breakerStates.indexOf(state)));
  }

  /** The breaker is open, or as many probes run as it allows. */
  get isBreakerBlocking(): boolean {
    const { breaker } = this;
    return breaker === 'open' || (breaker === 'probing' && this.#read(Cell.probes) >= probesMax);
  }

  countProbe(change: 1 | -1): void {
    Atomics.add(this.#cells, Cell.probes, BigInt(change));
  }

  /** Totals since the account got its settings. */
  get statements(): StatementCounts {
    return { inTime: this.#read(Cell.inTime), timedOut: this.#read(Cell.timedOut) };
  }

  countStatement(end: keyof StatementCounts): void {
    Atomics.add(this.#cells, Cell[end], 1n);
  }

  refused(reason: RefusalCause): number {
    return this.#read(Cell.refused + refusalCauses.indexOf(reason));
  }

  countRefused(reason: RefusalCause): void {
    Atomics.add(this.#cells, Cell.refused + refusalCauses.indexOf(reason), 1n);
  }

  #read(cell: number): number {
    return Number(Atomics.load(this.#cells, cell));
  }

  #addBelow(cell: number, max: number): boolean {
    let count = Atomics.load(this.#cells, cell);
    while (count < max) {
      const found = Atomics.compareExchange(this.#cells, cell, count, count + 1n);
      if (found === count) return true;
      count = found;
    }
    return false;
  }
}
