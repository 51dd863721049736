import { SeededRandom } from '../../../base/random.ts';
import { happens, pickFrom } from '../kernel/random-streams.ts';
import { drawFaults, type PlanOverrides, type RunPlan } from '../kernel/scenario.ts';

/** Further faults of the slow replicas. The network and the disks stay healthy. */
const troubles = [
  'appliers-hang',
  'applier-waits',
  'crash-mysqld',
  'long-alter',
  'member-add',
  'quick-applier',
  'slow-applier',
  'slow-appliers',
  'switchover',
];
/** The crash of the primary comes this long before the faults are healed. */
const failoverMs = 12_000;

/** A sustained load on slow replicas, which ends with a failover. */
export function drawFlowPlan(seed: number, overrides: PlanOverrides): RunPlan {
  const random = new SeededRandom(seed);
  const nodeCount = overrides.nodeCount ?? pickFrom(random, [3, 3, 3, 3, 5]);
  const faultyMs = overrides.faultyMs ?? 60_000;
  const knobs = {
    delayUsMax: random.below(200, 3_000),
    thinkMs: random.below(100, 300),
    applierWorkers: random.below(1, 3),
    fragmentBytesMax: pickFrom(random, [256, 1_048_576]),
    largeBytes: random.below(50, 6_000),
    hasWitness: happens(random, 250) ? 1 : 0,
    isThrifty: happens(random, 750) ? 1 : 0,
    checkpointEntries: pickFrom(random, [0, 40]),
    flowLimitSeconds: 5,
  };
  const crashMs = Math.max(0, faultyMs - failoverMs);
  const pick = (): number => random.below(0, 0x7fff_ffff);
  const first = pickFrom(random, ['slow-appliers', 'slow-appliers', 'slow-applier']);
  const kinds = troubles.filter(() => happens(random, 300));
  const everyMs = random.below(8_000, 30_000);
  const faults = [
    { atMs: 0, kind: first, pick: pick(), forMs: 1 },
    ...drawFaults({ random, kinds, everyMs, faultyMs: crashMs, forMsMax: 9_000 }).map((fault) => ({
      ...fault,
      forMs: random.below(1_000, 9_000),
    })),
    { atMs: crashMs, kind: 'primary-crashes', pick: pick(), forMs: random.below(1, failoverMs) },
  ];
  return { scenario: 'flow', seed, nodeCount, faultyMs, knobs, faults };
}

/** Lists the events that many runs together have failed to produce. */
export function missingInFlow(totals: Readonly<Record<string, number>>, runs: number): string[] {
  const wanted = [...troubles, 'held commits', 'bounded backlogs', 'timed failovers'];
  return wanted.filter((name) => runs >= 50 && !totals[name]).map((name) => `no ${name}`);
}
