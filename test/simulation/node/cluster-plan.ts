import { SeededRandom } from '../../../base/random.ts';
import { defaultRaftTimings } from '../../../raft/index.ts';
import { happens, pickFrom } from '../kernel/random-streams.ts';
import {
  drawFaults,
  type FaultEvent,
  knobOf,
  type PlanOverrides,
  type RunPlan,
} from '../kernel/scenario.ts';
import type { DiskConditions } from '../kernel/sim-log-disk.ts';
import { adminFaultKinds } from './admin-faults.ts';
import { applierFaultKinds } from './applier-faults.ts';
import { directoryFaultKinds } from './directory-faults.ts';
import { diskFaultKinds } from './disk-faults.ts';
import { rejections } from './disturbances.ts';
import { faultKinds, sequenceKinds } from './faults.ts';
import { flowFaultKinds } from './flow-faults.ts';
import { memberFaultKinds } from './member-faults.ts';
import { reviewFaults } from './sim-review.ts';
import type { NodeSettings } from './sim-world.ts';
import { placementOf } from './sites-plan.ts';
import { cloneFaultKinds, snapshotFaultKinds } from './snapshot-faults.ts';
import { strayFaultKinds } from './stray-faults.ts';

/** The time for elections, data directories and tables. Times of faults count from its end. */
export const warmUpMs = 6_000;
/** With the warm-up and the healed phase, no run is shorter than 60 s. */
const defaultFaultyMs = 54_000;
/**
 * Five nodes cost 1.6 times as much as three, seven twice as much, and what they add (more ways to
 * split, larger joint configurations) needs fewer runs than everything else.
 */
const nodeCounts = [3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 7];

/**
 * Swarm testing (Groce et al. 2012): a run with few kinds of faults gets further with each than one
 * with all of them.
 */
export function drawClusterPlan(scenario: string, seed: number, overrides: PlanOverrides): RunPlan {
  const random = new SeededRandom(seed);
  const nodeCount = overrides.nodeCount ?? pickFrom(random, nodeCounts);
  const faultyMs = overrides.faultyMs ?? defaultFaultyMs;
  const isCalm = random.below(0, 20) === 0;
  const on = (percent: number): boolean => !isCalm && random.below(0, 100) < percent;
  /** Small values are the rule, the largest happens. */
  const some = (max: number): number => {
    const share = random.below(0, 1001) / 1000;
    return on(40) ? Math.max(1, Math.round(max * share * share)) : 0;
  };
  const knobs = {
    lossPermille: some(300),
    duplicatePermille: some(500),
    delayUsMax: random.below(200, 3_000) + some(20_000),
    slowPermille: some(60),
    slowUsMax: random.below(1_000, 300_000),
    syncUsMax: random.below(100, 1_000) + some(8_000),
    diskSlowPermille: some(20),
    diskSlowUsMax: random.below(10_000, 1_200_000),
    isLeaseOn: random.below(0, 6) === 0 ? 1 : 0,
    workers: random.below(1, 3),
    fragmentBytesMax: pickFrom(random, [256, 1_024, 4_096, 1_048_576]),
    largeBytes: random.below(50, 6_000),
    binlogBytesMax: pickFrom(random, [1_073_741_824, 1_073_741_824, 200_000, 30_000]),
    applierWorkers: random.below(1, 5),
    isOrphaning: on(20) ? 1 : 0,
    thinkMs: random.below(300, 1_200),
    flowLimitSeconds: 5,
  };
  const kinds = faultKinds.filter(() => on(30));
  const everyMs = random.below(1_000, 9_000);
  const faults = drawFaults({ random, kinds, everyMs, faultyMs, forMsMax: 9_000 });
  const plan = { scenario, seed, nodeCount, faultyMs, knobs, faults };
  if (isCalm) return plan;
  // Newer features are drawn last, so that a seed keeps the rest of its plan.
  const limited = withLimits(withChurn(plan, random), random);
  const hanging = withSometimes(limited, random, diskFaultKinds, {
    oneRunIn: 5,
    everyMs: [8_000, 20_000],
  });
  const administered = withSometimes(hanging, random, adminFaultKinds, {
    oneRunIn: 8,
    everyMs: [10_000, 30_000],
  });
  const complete = withSometimes(administered, random, sequenceKinds, {
    oneRunIn: 4,
    everyMs: [6_000, 20_000],
  });
  const isFromTheStart = random.below(0, 8) === 0;
  const operated = withOperators(complete, random);
  const isConfirmedOnce = random.below(0, 3) === 0 ? 1 : 0;
  const whole = {
    ...operated,
    knobs: {
      ...operated.knobs,
      ...noSnapshots,
      isConfirmedOnce,
      transactionReaders: seed % 3 === 0 ? 1 : 0,
      isCopyUnguarded: 0,
    },
  };
  const compacting = random.below(0, 4) === 0 ? whole : withSnapshots(whole, random);
  const isThrifty = random.below(0, 4) === 0 ? 0 : 1;
  const largeEventMs = pickFrom(random, [0, 5, 60, 300]);
  const hasLimits = seed % 3 === 0 ? 1 : 0;
  const drawn = {
    ...compacting,
    knobs: { ...compacting.knobs, isThrifty, largeEventMs, hasLimits },
  };
  const slowed = withSometimes(withClones(drawn, random), random, flowFaultKinds, {
    oneRunIn: 6,
    everyMs: [4_000, 12_000],
  });
  const strayed = withSometimes(slowed, random, strayFaultKinds, {
    oneRunIn: 6,
    everyMs: [8_000, 25_000],
  });
  const rejected = withSometimes(strayed, random, Object.keys(rejections), {
    oneRunIn: 5,
    everyMs: [5_000, 15_000],
  });
  const reviewed = withSometimes(rejected, random, Object.keys(reviewFaults), {
    oneRunIn: 6,
    everyMs: [6_000, 20_000],
  });
  return isFromTheStart ? fromTheStart(reviewed) : reviewed;
}

/** Most clusters have no standing snapshots. */
export function withClones(plan: RunPlan, random: SeededRandom): RunPlan {
  const knobs = {
    ...plan.knobs,
    isCloning: happens(random, 800) ? 1 : 0,
    hasSmallDisks: happens(random, 400) ? 1 : 0,
  };
  return withSometimes({ ...plan, knobs }, random, cloneFaultKinds, {
    oneRunIn: 2,
    everyMs: [8_000, 20_000],
  });
}

const noSnapshots = {
  snapshotEveryBytes: 0,
  snapshotsKept: 0,
  heldLogBytes: 0,
  snapshotPieceMs: 0,
};

/** Limits so small that the log is compacted every few seconds. */
function withSnapshots(plan: RunPlan, random: SeededRandom): RunPlan {
  const knobs = {
    ...plan.knobs,
    snapshotEveryBytes: pickFrom(random, [1, 5_000, 20_000]),
    snapshotsKept: random.below(1, 3),
    heldLogBytes: pickFrom(random, [0, 1, 1, growingHoldBytes]),
    snapshotPieceMs: pickFrom(random, [5, 50, 300]),
  };
  return withSometimes({ ...plan, knobs }, random, snapshotFaultKinds, {
    oneRunIn: 2,
    everyMs: [8_000, 20_000],
  });
}

/** Adds operator errors, on one node at a time. */
function withOperators(plan: RunPlan, random: SeededRandom): RunPlan {
  const knobs = {
    ...plan.knobs,
    beginsMistaken: random.below(0, 12) === 0 ? 1 : 0,
    // The second is longer than any run: an operator who takes long backups.
    readerHoldMs: pickFrom(random, [30_000, 600_000]),
  };
  const operated = withSometimes({ ...plan, knobs }, random, directoryFaultKinds, {
    oneRunIn: 4,
    everyMs: [5_000, 20_000],
  });
  return withSometimes(operated, random, applierFaultKinds, {
    oneRunIn: 4,
    everyMs: [4_000, 15_000],
  });
}

/** Starts the faults early, so that they also hit the bootstrap. */
function fromTheStart(plan: RunPlan): RunPlan {
  const faults = plan.faults.map((fault) => ({ ...fault, atMs: fault.atMs - warmUpMs }));
  return { ...plan, faults };
}

/** Some runs begin with a witness, and in some, members come and go. */
function withChurn(plan: RunPlan, random: SeededRandom): RunPlan {
  const knobs = {
    ...plan.knobs,
    hasWitness: random.below(0, 5) === 0 ? 1 : 0,
    checkpointEntries: pickFrom(random, [0, 10, 40, 150]),
  };
  if (random.below(0, 3) > 0) return { ...plan, knobs };
  const kinds = memberFaultKinds.filter(() => happens(random, 500));
  const everyMs = random.below(4_000, 15_000);
  const changes = drawFaults({
    random,
    kinds,
    everyMs,
    faultyMs: plan.faultyMs,
    forMsMax: 9_000,
  });
  return withFaults({ ...plan, knobs }, changes);
}

interface Sometimes {
  /** One run in so many has these faults. */
  readonly oneRunIn: number;
  readonly everyMs: readonly [low: number, high: number];
}

function withSometimes(
  plan: RunPlan,
  random: SeededRandom,
  kinds: readonly string[],
  { oneRunIn, everyMs: [low, high] }: Sometimes,
): RunPlan {
  if (random.below(0, oneRunIn) > 0) return plan;
  const everyMs = random.below(low, high);
  const { faultyMs } = plan;
  return withFaults(plan, drawFaults({ random, kinds, everyMs, faultyMs, forMsMax: 9_000 }));
}

function withFaults(plan: RunPlan, more: readonly FaultEvent[]): RunPlan {
  const faults = [...plan.faults, ...more].toSorted((left, right) => left.atMs - right.atMs);
  return { ...plan, faults };
}

/**
 * Limits of Raft, so small now and then that proposals wait and a transaction takes several
 * appends.
 */
function withLimits(plan: RunPlan, random: SeededRandom): RunPlan {
  const limits = {
    appendEntriesMax: happens(random, 200) ? random.below(1, 20) : 0,
    uncommittedBytesMax: happens(random, 200) ? random.below(2_000, 40_000) : 0,
  };
  return { ...plan, knobs: { ...plan.knobs, ...limits } };
}

export function diskOf(plan: RunPlan): DiskConditions {
  return {
    syncUsMin: 80,
    syncUsMax: Math.max(100, knobOf(plan, 'syncUsMax')),
    readUsMax: 200,
    slowPermille: knobOf(plan, 'diskSlowPermille'),
    slowReadPermille: 0,
    slowUsMax: knobOf(plan, 'diskSlowUsMax'),
  };
}

/** A knob that shrinking turned off falls back to what is usual. */
export function nodeSettingsOf(plan: RunPlan): NodeSettings {
  const usual = defaultRaftTimings;
  const uncommittedBytesMax = knobOf(plan, 'uncommittedBytesMax') || usual.uncommittedBytesMax;
  return {
    placementOf: placementOf(plan),
    tickMs: 25,
    readMode: knobOf(plan, 'isLeaseOn') === 1 ? 'lease' : 'read-index',
    isThrifty: knobOf(plan, 'isThrifty') === 1,
    workers: knobOf(plan, 'workers') || 1,
    confirmOnce: knobOf(plan, 'isConfirmedOnce') === 1 ? 'all' : [],
    fragmentBytesMax: knobOf(plan, 'fragmentBytesMax') || 1_048_576,
    checkpointEntries: knobOf(plan, 'checkpointEntries'),
    snapshots: snapshotsOf(plan),
    hasSmallDisks: hasSmallDisks(plan),
    hasSmallWitness: knobOf(plan, 'hasSmallDisks') === 1,
    diesWithParent: knobOf(plan, 'isOrphaning') === 0,
    probeTimeoutMs: knobOf(plan, 'probeTimeoutMs') || 2_000,
    diskTimeoutMs: 5_000,
    transferDeadlineMs: 3_000,
    readerHoldMs: knobOf(plan, 'readerHoldMs') || 30_000,
    // Plans that were saved without this knob run as they did then.
    flowLimitSeconds: knobOf(plan, 'flowLimitSeconds'),
    raftLimits: {
      appendEntriesMax: knobOf(plan, 'appendEntriesMax') || usual.appendEntriesMax,
      appendBytesMax: Math.min(usual.appendBytesMax, uncommittedBytesMax),
      uncommittedBytesMax,
    },
  };
}

/** Only a cluster that clones can do with small disks. */
function hasSmallDisks(plan: RunPlan): boolean {
  const needed = ['hasSmallDisks', 'isCloning'];
  return needed.every((knob) => knobOf(plan, knob) === 1) && knobOf(plan, 'hasWitness') === 0;
}

/** With this value of `heldLogBytes`, the limit grows with the disk and the tables. */
const growingHoldBytes = 19_000;

function snapshotsOf(plan: RunPlan): NodeSettings['snapshots'] {
  return {
    // With 0, nodes take no snapshots by themselves.
    everyLogBytes: knobOf(plan, 'snapshotEveryBytes'),
    kept: knobOf(plan, 'snapshotsKept') || 2,
    heldLogBytes: knobOf(plan, 'heldLogBytes') || Infinity,
    isHeldLogFixed: knobOf(plan, 'heldLogBytes') !== growingHoldBytes,
    isStandingAskedFor: knobOf(plan, 'isCloning') === 0,
    logBytesMin: 0,
    pieceMs: knobOf(plan, 'snapshotPieceMs') || 5,
    pollMs: 1_000,
  };
}
