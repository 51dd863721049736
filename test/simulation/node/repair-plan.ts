import { SeededRandom } from '../../../base/random.ts';
import { happens, pickFrom } from '../kernel/random-streams.ts';
import { drawFaults, type PlanOverrides, type RunPlan } from '../kernel/scenario.ts';
import { withClones } from './cluster-plan.ts';

/**
 * The flaws that one run combines. A lost row meets no stuck or damaged server, because those
 * cannot be compared before they are replaced (docs/operating/repair.md).
 */
const flawMixes: readonly (readonly string[])[] = [
  ['row-lost', 'statement-diverges'],
  ['row-lost', 'check-run'],
  ['page-damaged', 'statement-diverges'],
  ['entry-refused', 'statement-diverges', 'primary-lost-before-copy'],
  ['entry-refused', 'statement-diverges', 'primary-lost-after-copy'],
  ['entry-refused', 'page-damaged', 'statement-diverges'],
  ['harmless-set'],
  ['harmless-set', 'unlogged-delete'],
  ['unlogged-delete'],
  ['diverges-in-switchover', 'diverges-and-keeps-changing'],
  ['diverges-before-crash', 'diverges-before-stop', 'check-run'],
];
export const outages: readonly string[] = [
  'power-cut',
  'power-cut-all',
  'partition',
  'isolate',
  'crash-mysqld',
  'crash-mid-step',
  'transfer',
];

/** Flawed data together with outages. */
export function drawRepairPlan(seed: number, overrides: PlanOverrides): RunPlan {
  const random = new SeededRandom(seed);
  const nodeCount = overrides.nodeCount ?? pickFrom(random, [3, 3, 3, 3, 3, 5]);
  const faultyMs = overrides.faultyMs ?? 54_000;
  const knobs = {
    delayUsMax: random.below(200, 3_000),
    thinkMs: random.below(1_000, 2_000),
    // With the largest value the log stays whole.
    snapshotEveryBytes: pickFrom(random, [1, 5_000, 1_000_000_000]),
    snapshotsKept: random.below(1, 3),
    snapshotPieceMs: pickFrom(random, [5, 50, 300]),
  };
  const mixes = [
    flawMixes[seed % flawMixes.length] ?? [],
    outages.filter(() => happens(random, 500)),
  ];
  const faults = mixes
    .flatMap((kinds) =>
      drawFaults({
        random,
        kinds,
        everyMs: random.below(4_000, 14_000),
        faultyMs,
        forMsMax: 9_000,
      }),
    )
    .toSorted((left, right) => left.atMs - right.atMs);
  return withClones({ scenario: 'repair', seed, nodeCount, faultyMs, knobs, faults }, random);
}
