import { SeededRandom } from '../../base/random.ts';
import { shuffled } from './nemesis/topology.ts';
import type { NemesisEntry } from './nemesis/variants.ts';

// The schedule of faults. The same seed and options give the same plan on every machine.

export interface PlanOptions {
  readonly seed: number;
  readonly durationMs: number;
  /** The faults to choose from. If there are none, the plan is empty. */
  readonly nemeses: readonly NemesisEntry[];
  /** These come first and in this order, however short the run is. */
  readonly opening?: readonly NemesisEntry[];
}

export interface PlannedFault {
  /** Faults are numbered from 0, in the order in which they begin. */
  readonly fault: number;
  readonly nemesis: string;
  readonly variant: string;
  /** Times count from the start of the load. */
  readonly beginMs: number;
  readonly endMs: number;
  /** The seed for the choice of nodes. */
  readonly seed: number;
  /** Another fault overlaps with this one. */
  readonly overlaps: boolean;
}

/** The run starts without faults, to show the normal rate. */
const leadMs = 8_000;
/** The run ends without faults, so that the cluster can recover from the last one. */
const tailMs = 12_000;
const restMs = [6_000, 10_000] as const;
/** One in this many faults gets an overlapping fault, if it allows one. */
const joinedOneIn = 3;
/** The cluster gets this long to react to a fault before an overlapping one begins. */
const joinAfterMs = 2_500;

/** A fault of this length is planned only if it takes less than a quarter of the run. */
const longMs = 60_000;

/**
 * Each round uses every nemesis once, in random order. No variant repeats before all others have
 * been used. There is a rest between faults, and sometimes two faults of different families
 * overlap.
 */
export function planFaults(options: PlanOptions): readonly PlannedFault[] {
  return planTurns(options, Infinity);
}

/** Like `planFaults`, but the plan ends when every nemesis has had `rounds` turns. */
export function planRounds(
  options: Omit<PlanOptions, 'durationMs'>,
  rounds: number,
): readonly PlannedFault[] {
  return planTurns({ ...options, durationMs: Infinity }, rounds * options.nemeses.length);
}

/** How long a plan takes if nothing is late. */
export function plannedMsOf(plan: readonly PlannedFault[]): number {
  return Math.max(leadMs, ...plan.map(({ endMs }) => endMs)) + tailMs;
}

function planTurns(
  { seed, durationMs, nemeses, opening = [] }: PlanOptions,
  turns: number,
): readonly PlannedFault[] {
  if (nemeses.length === 0) return [];
  const random = new SeededRandom(seed);
  const between = ([low, high]: readonly [number, number]): number => random.below(low, high);
  const fitsRun = ({ lastsMs: [, high] }: NemesisEntry): boolean =>
    high < longMs || 4 * high < durationMs || nemeses.length === 1;
  const draw = new Draw(nemeses.filter(fitsRun), opening, random);
  const planned: PlannedFault[] = [];
  const add = (drawn: Drawn, beginMs: number, endMs: number, overlaps: boolean): void => {
    const { entry, variant } = drawn;
    const fault = planned.length;
    planned.push({
      fault,
      nemesis: entry.name,
      variant,
      beginMs,
      endMs,
      seed: random.below(0, 0x1_0000_0000),
      overlaps,
    });
  };
  for (let turn = 0, beginMs = leadMs; turn < turns; turn += 1) {
    const first = draw.next();
    const endMs = beginMs + between(first.entry.lastsMs);
    if (endMs > durationMs - tailMs && turn >= opening.length) return planned;
    const joined = random.below(0, joinedOneIn) === 0 ? draw.otherFamily(first) : null;
    const joinMs = beginMs + joinAfterMs;
    const joinEndMs = joined === null ? 0 : joinMs + between(joined.entry.lastsMs);
    const isJoined = joined !== null && joinMs < endMs && joinEndMs <= durationMs - tailMs;
    add(first, beginMs, endMs, isJoined);
    if (isJoined) add(joined, joinMs, joinEndMs, true);
    beginMs = Math.max(endMs, isJoined ? joinEndMs : 0) + between(restMs);
    beginMs += first.entry.extraMs ?? 0;
  }
  return planned;
}

interface Drawn {
  readonly entry: NemesisEntry;
  readonly variant: string;
}

/** Draws nemeses and variants without replacement, and starts again when none is left. */
class Draw {
  readonly #nemeses: readonly NemesisEntry[];
  readonly #random: SeededRandom;
  #entries: NemesisEntry[];
  readonly #variants = new Map<string, string[]>();

  constructor(
    nemeses: readonly NemesisEntry[],
    opening: readonly NemesisEntry[],
    random: SeededRandom,
  ) {
    this.#entries = [...opening];
    this.#nemeses = nemeses;
    this.#random = random;
  }

  next(): Drawn {
    if (this.#entries.length === 0) this.#entries = [...shuffled(this.#nemeses, this.#random)];
    const entry = this.#entries.shift();
    if (entry === undefined) throw new Error('a plan needs faults to choose from');
    return this.#variantOf(entry);
  }

  /** Draws a fault that may overlap with the given one. Null if there is none. */
  otherFamily({ entry, variant }: Drawn): Drawn | null {
    const others = this.#nemeses.filter(
      ({ family, isAlone }) => family !== entry.family && !isAlone,
    );
    if (others.length === 0 || entry.isAlone || !leavesLeader(variant)) return null;
    const other = others[this.#random.below(0, others.length)];
    return other === undefined ? null : this.#variantOf(other);
  }

  #variantOf(entry: NemesisEntry): Drawn {
    const left = this.#variants.get(entry.name) ?? [];
    if (left.length === 0) left.push(...shuffled(entry.variants, this.#random));
    const variant = left.shift();
    this.#variants.set(entry.name, left);
    if (variant === undefined) throw new Error(`${entry.name} has no variant`);
    return { entry, variant };
  }
}

/** A fault may be aimed at the leader, so none overlaps with a fault that leaves no leader. */
function leavesLeader(variant: string): boolean {
  return !/^(majority|all)-|^(ring|everyone-alone|flapping)$/.test(variant);
}
