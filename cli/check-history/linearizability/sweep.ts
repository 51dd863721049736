import type { CheckLimits } from '../verdict.ts';
import { clearBit, hasBit, setBit } from './bits.ts';
import { type Configuration, isDone } from './configuration.ts';
import type { Decision } from './decision.ts';
import { Frontier } from './frontier.ts';
import { OpenOperations } from './open-operations.ts';
import { chainsPerWay, type FreeMoves, Routes, tailsMax } from './routes.ts';
import { StepBudget } from './step-budget.ts';
import { type Timeline, timelineOf } from './timeline.ts';
import { anyState, at, type TransitionTable } from './transition-table.ts';

/** The configurations kept in the first pass, and the factor for each further pass. */
const widthMin = 8;
const widening = 4;
/** Each this many slots add the cost of one step to every step. */
const slotsPerWeight = 512;
/**
 * Narrow passes try few ways from each configuration, and finish quickly. Wide passes drop few,
 * because only a pass that drops none can prove a violation.
 */
const narrowMax = 128;
const waysOfNarrow = 8;
const waysShareOfWide = 1 / 4;
/** Memory estimates, rounded up. `bytesPerSet` is the overhead of a typed array. */
const bytesPerRow = 32;
const bytesPerConfiguration = 1024;
const bytesPerSet = 512;

/**
 * Decides linearizability by carrying all possible configurations from event to event (Lowe,
 * "Testing for linearizability", 2017, §3, the basis of Knossos' `linear`), except those that
 * another one dominates.
 *
 * They stay few because no operation is placed before it must be, and writes hardly ever must:
 *
 * - A *turn* is a write that takes effect and may be observed. Any other open write may have taken
 *   effect unobserved just before it, so a turn *excuses* all open writes from being placed. If one
 *   is needed later, it is placed before the turn then, with the reads that saw it. Only operations
 *   that were open at the turn are *offered* this. The latest turn is enough to remember, because
 *   an open operation that was open at an earlier turn was open at the latest.
 * - A chain of operations before a turn can be extended later from its *tail*, the value that it
 *   reached. The state that the turn overwrote is a tail too. Each turn has its own tails, because
 *   the operations that led to them are used up.
 * - A state is set only when an end forces it: the end of an operation that needs it, or of the
 *   write that sets it. An excused write could stay hidden instead, so its state must be observed
 *   before the next turn (`isUnseen`).
 * - A compare-and-set is placed in a chain, either before a turn or from the current state.
 * - Among equivalent operations, the one that ends first goes first.
 *
 * A dominated configuration (see `dominates`) may be dropped, because the better one can follow any
 * continuation of the worse one step by step. The states are equal. The better one has every write,
 * optional exchange, offer and tail that the worse one has, or no longer needs it: a read that is
 * already done is skipped, which changes no state. A write that only the worse one has used is
 * excused in the better one. Mandatory exchanges are done in both or in neither, and `isUnseen`
 * only forbids turns. After each step the conditions hold again, so the better one passes every end
 * that the worse one passes.
 *
 * If there are too many configurations, a pass keeps those with the least left to do, and the
 * shortest ways of each. An order that it finds is valid. If it finds none, a wider pass follows,
 * as long as memory and steps allow. Only a pass that dropped nothing but dominated configurations
 * returns `impossible`. The tests compare the results with the independent search.
 */
export function sweep(table: TransitionTable, limits: CheckLimits): Decision {
  const timeline = timelineOf(table);
  const bytesLeft = limits.memoryBytesMax - table.needs.length * bytesPerRow;
  const budget = new StepBudget(
    limits.stepsMax,
    1 + Math.floor(timeline.slotCount / slotsPerWeight),
  );
  let width = widthMin;
  for (; bytesOf(width, table, timeline) <= bytesLeft && !budget.isSpent; width *= widening) {
    const outcome = new Sweep(table, timeline, { width, budget }).run();
    if (outcome.kind !== 'narrowed') return { ...outcome, steps: budget.steps };
  }
  const reason = budget.isSpent
    ? `no answer after ${limits.stepsMax} steps`
    : `${width} orders of up to ${timeline.slotCount} open operations take more than ${limits.memoryBytesMax} bytes`;
  return { kind: 'undecided', reason, steps: budget.steps };
}

/**
 * The peak memory of a pass: its frontier, the next one of up to twice the width, the successors of
 * one configuration, and the indexes of the open operations.
 */
function bytesOf(width: number, { stateCount }: TransitionTable, { slotCount }: Timeline): number {
  const configurations = 3 * width + (2 * chainsPerWay + tailsMax + 2) * waysOf(width);
  const groups = Math.min(3 * stateCount, 2 * slotCount);
  const sets = groups + configurations * (3 + tailsMax);
  return configurations * bytesPerConfiguration + sets * (bytesPerSet + slotCount / 8);
}

function waysOf(width: number): number {
  return width <= narrowMax ? waysOfNarrow : width * waysShareOfWide;
}

type Outcome =
  | { readonly kind: 'linearizable' }
  | { readonly kind: 'impossible'; readonly blockedRow: number }
  /** The steps ran out, or the pass dropped configurations and found no order. */
  | { readonly kind: 'narrowed' };

class Sweep {
  readonly #events: Int32Array;
  readonly #open: OpenOperations;
  readonly #routes: Routes;
  readonly #budget: StepBudget;
  readonly #width: number;
  #frontier: Configuration[] = [];
  #isNarrowed = false;

  constructor(
    table: TransitionTable,
    timeline: Timeline,
    limits: { readonly width: number; readonly budget: StepBudget },
  ) {
    this.#events = timeline.events;
    this.#open = new OpenOperations(table, timeline, limits.budget);
    this.#width = limits.width;
    this.#budget = limits.budget;
    this.#routes = new Routes({
      open: this.#open,
      free: freeMovesOf(table),
      budget: this.#budget,
      waysMax: waysOf(limits.width),
    });
    this.#frontier.push({
      state: table.initial,
      isUnseen: false,
      tails: [],
      done: this.#open.emptySet(),
      excused: this.#open.emptySet(),
      offered: this.#open.emptySet(),
    });
  }

  run(): Outcome {
    for (const event of this.#events) {
      if (event >= 0) {
        this.#call(event);
        continue;
      }
      const row = -event - 1;
      this.#end(row);
      if (this.#budget.isSpent) return { kind: 'narrowed' };
      if (this.#frontier.length > 0) continue;
      const isNarrowed = this.#isNarrowed || this.#routes.isNarrowed;
      return isNarrowed ? { kind: 'narrowed' } : { kind: 'impossible', blockedRow: row };
    }
    return { kind: 'linearizable' };
  }

  #call(row: number): void {
    this.#open.open(row);
    const slot = this.#open.slotOf(row);
    const kind = this.#open.kindOf(row);
    const need = this.#open.needOf(row);
    const isOptional = hasBit(this.#open.optional, slot);
    for (const configuration of this.#frontier) {
      this.#budget.spend(1);
      const { state } = configuration;
      if (kind === 'read' && (need === anyState || need === state)) {
        setBit(configuration.done, slot);
        if (need === state) configuration.isUnseen = false;
      } else if (kind === 'write' && (isOptional || this.#open.resultOf(row) === state)) {
        setBit(configuration.excused, slot);
      }
    }
  }

  #end(row: number): void {
    const slot = this.#open.slotOf(row);
    const isDoneInAll = this.#frontier.every((configuration) => isDone(configuration, slot));
    this.#budget.spend(this.#frontier.length);
    const passed = isDoneInAll ? this.#frontier : this.#passAll(row);
    this.#open.close(row);
    for (const { done, excused, offered, tails } of passed) {
      for (const set of [done, excused, offered]) clearBit(set, slot);
      for (const tail of tails) clearBit(tail.offered, slot);
    }
    this.#frontier = passed;
  }

  #passAll(row: number): Configuration[] {
    const slot = this.#open.slotOf(row);
    const next = new Frontier({ open: this.#open, budget: this.#budget, width: this.#width });
    for (const configuration of this.#frontier) {
      if (this.#budget.isSpent) break;
      const ways = isDone(configuration, slot) ? [configuration] : this.#pass(configuration, row);
      for (const way of ways) {
        if (this.#budget.isSpent) break;
        this.#routes.dropTails(way);
        // The ended operation must not distinguish configurations. The tails are cleared later,
        // because configurations that are still to be processed share them.
        for (const set of [way.done, way.excused, way.offered]) clearBit(set, slot);
        next.add(way);
      }
    }
    const passed = next.all();
    this.#isNarrowed ||= next.isNarrowed;
    return passed;
  }

  /** Returns the configurations that get past the end of an operation that is not done. */
  #pass(configuration: Configuration, row: number): Configuration[] {
    switch (this.#open.kindOf(row)) {
      case 'read':
        return this.#passRead(configuration, row);
      case 'write':
        return this.#passWrite(configuration, row);
      default:
        return this.#passExchange(configuration, row);
    }
  }

  #passRead(configuration: Configuration, row: number): Configuration[] {
    const need = this.#open.needOf(row);
    const seenBefore = this.#routes.toStateBeforeTurn(configuration, need, row);
    for (const chain of seenBefore) this.#routes.endChain(chain);
    const seenNow = this.#routes.toStateNow(configuration, need);
    return [...seenNow, ...seenBefore.map((chain) => chain.configuration)];
  }

  #passWrite(configuration: Configuration, row: number): Configuration[] {
    const value = this.#open.resultOf(row);
    const isExcused = hasBit(configuration.excused, this.#open.slotOf(row));
    const passed: Configuration[] = [];
    const after = this.#routes.turn(configuration, row, value);
    if (after !== null) {
      if (configuration.state !== value) {
        after.isUnseen = isExcused && !this.#isSeenFirst(configuration, value);
      }
      passed.push(after);
    }
    if (isExcused) {
      // The write cannot be used after its end, so placing it before the turn costs nothing.
      if (this.#open.hasSlot(configuration.offered, row)) {
        this.#routes.writeBeforeTurn(configuration, row);
      }
      passed.push(configuration);
    }
    return passed;
  }

  /** Whether a read that is open waits for this value. */
  #isSeenFirst({ done }: Configuration, value: number): boolean {
    const reads = this.#open.readsOf(value);
    return reads?.some((word, index) => (word & ~at(done, index)) !== 0) === true;
  }

  #passExchange(configuration: Configuration, row: number): Configuration[] {
    const need = this.#open.needOf(row);
    const passed: Configuration[] = [];
    for (const ready of this.#routes.toStateNow(configuration, need)) {
      if (!isDone(ready, this.#open.slotOf(row))) this.#routes.exchangeNow(ready, row);
      passed.push(ready);
    }
    for (const chain of this.#routes.toStateBeforeTurn(configuration, need, row)) {
      const { configuration: ready } = chain;
      if (isDone(ready, this.#open.slotOf(row))) this.#routes.endChain(chain);
      else this.#routes.exchangeBeforeTurn(chain, row);
      passed.push(ready);
    }
    return passed;
  }
}

function freeMovesOf({ freeMoves }: TransitionTable): FreeMoves {
  const written = new Set<number>();
  const from = new Map<number, Set<number>>();
  const to = new Map<number, Set<number>>();
  for (const [need, made] of freeMoves) {
    if (need === anyState) written.add(made);
    else {
      from.set(need, (from.get(need) ?? new Set()).add(made));
      to.set(made, (to.get(made) ?? new Set()).add(need));
    }
  }
  return { written, from, to };
}
