import { type Bits, bitCount, hasBit, isWithin } from './bits.ts';
import type { OpenOperations } from './open-operations.ts';
import { at } from './transition-table.ts';

/**
 * The result of one ordering of the operations so far. Its bit sets hold open operations.
 * `sweep.ts` defines the terms turn, excused, offered and tail.
 */
export interface Configuration {
  /** The register's state, or `anyState` while no operation has constrained it. */
  state: number;
  /** The state comes from an excused write, and no operation has observed it yet. */
  isUnseen: boolean;
  /** The points at which chains of operations before earlier turns can still be extended. */
  tails: readonly TurnStart[];
  /** The open operations that have taken effect. */
  readonly done: Bits;
  /** Writes that need not be placed: they were overwritten at once, or changed nothing. */
  readonly excused: Bits;
  /** The operations that were open at the latest turn, and can still be placed before it. */
  readonly offered: Bits;
}

/** A state just before a turn, with the operations that were open at that turn. */
export interface TurnStart {
  readonly value: number;
  readonly offered: Bits;
}

export function copyOf(configuration: Configuration): Configuration {
  const { done, excused, offered } = configuration;
  return {
    ...configuration,
    done: done.slice(),
    excused: excused.slice(),
    offered: offered.slice(),
  };
}

/**
 * Whether every continuation of `worse` is also one of `better`, so that `worse` can be dropped.
 * `sweep.ts` has the proof. The states must be equal, and `better` must:
 *
 * - not depend on its state being observed, unless `worse` does;
 * - have done all reads that `worse` has done;
 * - have done exactly the same mandatory exchanges, because each one changes the state;
 * - have used no write and no optional exchange that `worse` still has;
 * - excuse or have used each write that `worse` excuses or has used;
 * - offer each operation that `worse` offers, unless either has done it;
 * - match each tail of `worse` with one of the same value that offers the same operations or more.
 */
export function dominates(
  better: Configuration,
  worse: Configuration,
  open: OpenOperations,
): boolean {
  if (better.state !== worse.state || (better.isUnseen && !worse.isUnseen)) return false;
  for (let word = 0; word < better.done.length; word += 1) {
    const reads = at(open.reads, word);
    const writes = at(open.writes, word);
    const exchanges = at(open.exchanges, word);
    const optional = at(open.optional, word);
    const done = at(better.done, word);
    const otherDone = at(worse.done, word);
    if ((reads & otherDone & ~done) !== 0) return false;
    if ((exchanges & ~optional & (done ^ otherDone)) !== 0) return false;
    if (((writes | (exchanges & optional)) & done & ~otherDone) !== 0) return false;
    // A write that `worse` has used counts as excused there.
    const excused = at(worse.excused, word) | otherDone;
    if ((writes & ~done & excused & ~at(better.excused, word)) !== 0) return false;
    if ((at(worse.offered, word) & ~otherDone & ~done & ~at(better.offered, word)) !== 0) {
      return false;
    }
  }
  return haveTails(better.tails, worse.tails);
}

/**
 * Adds the candidate unless a kept configuration dominates it, and drops those that it dominates.
 * Returns the number of comparisons.
 */
export function keepBest(
  kept: Configuration[],
  candidate: Configuration,
  open: OpenOperations,
): number {
  let comparisons = 0;
  for (let index = 0; index < kept.length; index += 1) {
    const other = kept[index];
    comparisons += 1;
    if (other !== undefined && dominates(other, candidate, open)) return comparisons;
  }
  let count = 0;
  for (const other of kept) {
    comparisons += 1;
    if (dominates(candidate, other, open)) continue;
    kept[count] = other;
    count += 1;
  }
  kept.length = count;
  kept.push(candidate);
  return comparisons;
}

export function isDone({ done }: Configuration, slot: number): boolean {
  return hasBit(done, slot);
}

/** Whether each tail of `worse` is matched by a separate tail of `better`. */
function haveTails(better: readonly TurnStart[], worse: readonly TurnStart[]): boolean {
  if (better.length < worse.length) return false;
  const left = [...better];
  return worse.every(({ value, offered }) => {
    const index = left.findIndex((tail) => tail.value === value && isWithin(offered, tail.offered));
    if (index !== -1) left.splice(index, 1);
    return index !== -1;
  });
}

/** Ranks a configuration, lowest first: operations still to do, plus optional ones used up. */
export function burdenOf(configuration: Configuration, open: OpenOperations): number {
  const { done, isUnseen } = configuration;
  let burden = isUnseen ? 1 : 0;
  for (let word = 0; word < done.length; word += 1) {
    const taken = at(done, word);
    const optional = at(open.optional, word);
    const owed = at(open.reads, word) | (at(open.exchanges, word) & ~optional);
    burden += bitCount(owed & ~taken) + bitCount((optional | at(open.writes, word)) & taken);
  }
  return burden;
}
