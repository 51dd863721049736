import { SeededRandom } from '../../../base/random.ts';
import type { Trace } from './trace.ts';

/**
 * One fault of a run. The target is chosen when it happens, by `pick`, among those that then
 * qualify.
 */
export interface FaultEvent {
  readonly atMs: number;
  /** A name that the scenario knows: `crash-leader`, `partition-halves`, … */
  readonly kind: string;
  /** The seed for choosing targets. Each fault has its own, so dropping one changes no other. */
  readonly pick: number;
  /** The duration, for faults that have one. */
  readonly forMs: number;
}

/**
 * The plain data that determines a run. It is drawn from a seed, reduced by shrinking, and saved as
 * a regression. The seed also feeds the random streams of the network, disks and clients.
 */
export interface RunPlan {
  readonly scenario: string;
  readonly seed: number;
  readonly nodeCount: number;
  /**
   * Length of the first phase, with faults; the second, healed, lasts as long as the scenario
   * needs.
   */
  readonly faultyMs: number;
  /** The intensity of each kind of fault, by name. Zero or a missing name turns it off. */
  readonly knobs: Readonly<Record<string, number>>;
  /** The faults are sorted by time. */
  readonly faults: readonly FaultEvent[];
}

/** The caller's overrides of what the seed would draw. */
export interface PlanOverrides {
  readonly nodeCount: number | null;
  readonly faultyMs: number | null;
}

export interface RunReport {
  /** The hash of the whole trace, which is equal for equal plans. */
  readonly hash: string;
  readonly eventCount: number;
  readonly simulatedMs: number;
  readonly violation: { readonly rule: string; readonly message: string } | null;
  /** Counts of events, for totals and for the check that enough happened (HAZARDS C11). */
  readonly counts: Readonly<Record<string, number>>;
}

/** Something that can be run from a seed. Stateless: runs share nothing. */
export interface Scenario {
  readonly name: string;
  /** Swarm: the seed also decides which faults are on, and how hard. */
  draw(seed: number, overrides: PlanOverrides): RunPlan;
  /** Never rejects for what the run finds; a rejection is a fault of the simulation itself. */
  run(plan: RunPlan, trace: Trace): Promise<RunReport>;
  /** Describes the events that many runs together have failed to produce (HAZARDS C11). */
  missingIn?(totals: Readonly<Record<string, number>>, runs: number): readonly string[];
}

/** The value of a knob in the plan; 0 if it is off. */
export function knobOf(plan: RunPlan, name: string): number {
  return plan.knobs[name] ?? 0;
}

/** The random source for a fault's choices. */
export function randomOf(fault: FaultEvent): SeededRandom {
  return new SeededRandom(fault.pick);
}

/** Draws the times of faults: `kinds` with equal chance, about one every `everyMs`. */
export function drawFaults(options: {
  readonly random: SeededRandom;
  readonly kinds: readonly string[];
  readonly everyMs: number;
  readonly faultyMs: number;
  /** The longest that one lasts. */
  readonly forMsMax: number;
}): FaultEvent[] {
  const { random, kinds, everyMs, faultyMs, forMsMax } = options;
  const faults: FaultEvent[] = [];
  if (kinds.length === 0) return faults;
  let atMs = random.below(0, everyMs);
  while (atMs < faultyMs) {
    const kind = kinds[random.below(0, kinds.length)] ?? '';
    const pick = random.below(0, 0x7fff_ffff);
    // Short ones are the rule: a log scale between 50 ms and the longest.
    const share = random.below(0, 1000) / 1000;
    const forMs = Math.round(50 * (forMsMax / 50) ** share);
    faults.push({ atMs, kind, pick, forMs });
    atMs += random.below(1, 2 * everyMs);
  }
  return faults;
}
