import { SeededRandom } from '../../../base/random.ts';
import { happens, pickFrom } from '../kernel/random-streams.ts';
import { drawFaults, knobOf, type PlanOverrides, type RunPlan } from '../kernel/scenario.ts';
import type { SimClusterOptions } from './sim-cluster.ts';

const troubles = [
  'wrong-declaration',
  'log-damaged',
  'other-logs-unreadable',
  'empty-folder',
  'stop-node',
  'hasty-restarts',
  'power-cut',
  'power-cut-all',
  'partition',
  'isolate',
  'pause-sidecar',
  'crash-mysqld',
  'crash-mid-step',
  'transfer',
];

/** Declared members that are scaled up and down. Three of four runs have other faults too. */
export function drawDeclaredPlan(seed: number, overrides: PlanOverrides): RunPlan {
  const random = new SeededRandom(seed);
  const nodeCount = overrides.nodeCount ?? pickFrom(random, [3, 5]);
  const faultyMs = overrides.faultyMs ?? 80_000;
  const knobs = {
    delayUsMax: random.below(200, 3_000),
    thinkMs: random.below(1_000, 2_000),
    bootstrapMs: random.below(0, 4_000),
    fileDelayMsMax: pickFrom(random, [0, 5_000, 20_000, 60_000]),
    snapshotEveryBytes: pickFrom(random, [1, 5_000, 1_000_000_000]),
    isCloning: 1,
    isThrifty: 1,
  };
  const mixes = [['scale'], troubles.filter(() => seed % 4 !== 0 && happens(random, 400))];
  const faults = mixes
    .flatMap((kinds) =>
      drawFaults({
        random,
        kinds,
        everyMs: random.below(4_000, 20_000),
        faultyMs,
        forMsMax: 9_000,
      }),
    )
    .toSorted((left, right) => left.atMs - right.atMs);
  return { scenario: 'declared', seed, nodeCount, faultyMs, knobs, faults };
}

export function orchestrationOf(plan: RunPlan): SimClusterOptions['orchestration'] {
  if (plan.scenario !== 'declared') return null;
  return {
    bootstrapMs: knobOf(plan, 'bootstrapMs'),
    fileDelayMsMax: knobOf(plan, 'fileDelayMsMax'),
    isCalm: plan.faults.every(({ kind }) => kind === 'scale'),
  };
}
