import { SeededRandom } from '../../../base/random.ts';
import { happens, pickFrom } from '../kernel/random-streams.ts';
import { drawFaults, knobOf, type PlanOverrides, type RunPlan } from '../kernel/scenario.ts';
import type { NodeSettings } from './sim-world.ts';

const troubles = [
  'cut-sites',
  'stop-node',
  'hasty-restarts',
  'power-cut',
  'power-cut-all',
  'partition',
  'isolate',
  'pause-sidecar',
  'crash-mysqld',
  'crash-mid-step',
  'hang-log',
  'transfer',
];

/** Two sites, between which operators move the votes. Three of four runs have other faults too. */
export function drawSitesPlan(seed: number, overrides: PlanOverrides): RunPlan {
  const random = new SeededRandom(seed);
  const faultyMs = overrides.faultyMs ?? 40_000;
  const knobs = {
    delayUsMax: random.below(200, 15_000),
    thinkMs: random.below(500, 1_500),
    hasWitness: Number(happens(random, 250)),
    eastPriority: pickFrom(random, [1, 10]),
    isThrifty: 1,
  };
  const mixes = [['zone-transfer'], troubles.filter(() => seed % 4 !== 0 && happens(random, 400))];
  const faults = mixes
    .flatMap((kinds) =>
      drawFaults({ random, kinds, everyMs: random.below(2_000, 8_000), faultyMs, forMsMax: 6_000 }),
    )
    .toSorted((left, right) => left.atMs - right.atMs);
  return { scenario: 'sites', seed, nodeCount: 6, faultyMs, knobs, faults };
}

export function siteOf(id: string): 'east' | 'west' {
  return ['n1', 'n2', 'n3'].includes(id) ? 'east' : 'west';
}

export function placementOf(plan: RunPlan): NodeSettings['placementOf'] {
  if (plan.scenario !== 'sites') return () => ({});
  return (id) => ({
    zone: siteOf(id),
    priority: siteOf(id) === 'east' ? knobOf(plan, 'eastPriority') : 1,
  });
}
