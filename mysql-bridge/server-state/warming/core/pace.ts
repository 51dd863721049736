import { stockLimits } from './read-stock.ts';

/** How hard a replica works on warming. It repeats reads in rounds, and rests between them. */
export interface WarmingPace {
  readonly sessions: number;
  readonly readsPerSecondMax: number;
  /** The share of one processor that MySQL and the node may use together. */
  readonly processorShare: number;
  /** A round begins at most this often, and begins no read after `roundMs`. */
  readonly periodMs: number;
  readonly roundMs: number;
}

export const paces: Readonly<Record<'keeping' | 'filling' | 'urgent', WarmingPace>> = {
  /** Enough to measure the warmth, and to follow slow changes of the load. */
  keeping: {
    sessions: 1,
    readsPerSecondMax: stockLimits.perSecondMin,
    processorShare: 0.01,
    periodMs: 2000,
    roundMs: 500,
  },
  filling: {
    sessions: 1,
    readsPerSecondMax: 1000,
    processorShare: 0.1,
    periodMs: 1000,
    roundMs: 500,
  },
  /** Before a planned switchover. Four reads at a time keep a network disk busy. */
  urgent: {
    sessions: 4,
    readsPerSecondMax: stockLimits.perSecondMax,
    processorShare: Number.POSITIVE_INFINITY,
    periodMs: 100,
    roundMs: 500,
  },
};

/** What the reads of a round have cost together. */
export interface RoundCost {
  readonly reads: number;
  readonly processorMs: number;
  readonly elapsedMs: number;
}

/** The node's own work for one read, which no counter tells apart from its other work. */
const nodeMsPerRead = 0.15;
const firstRoundReads = 20;

/** How many reads the next round can finish within its limits, judging by the previous one. */
export function readsForRound(pace: WarmingPace, previous: RoundCost | null): number {
  if (previous === null || previous.reads === 0) return firstRoundReads;
  const { reads, elapsedMs } = previous;
  const limits = [
    (pace.readsPerSecondMax * Math.max(pace.periodMs, pace.roundMs)) / 1000,
    (reads * pace.processorShare * pace.periodMs) / processorMsOf(previous),
    (reads * pace.roundMs) / Math.max(elapsedMs, 1),
  ];
  return Math.max(1, Math.floor(Math.min(...limits)));
}

/** The rest that keeps the budget, also if the round was far more expensive than expected. */
export function restAfter(pace: WarmingPace, cost: RoundCost): number {
  const periodMs = Math.max(pace.periodMs, processorMsOf(cost) / pace.processorShare);
  return Math.max(0, periodMs - cost.elapsedMs);
}

function processorMsOf({ processorMs, reads }: RoundCost): number {
  return processorMs + nodeMsPerRead * reads;
}
