import { countOf, type Distribution, pooled } from '../../base/distribution.ts';
import { nearestRank } from '../../base/nearest-rank.ts';
import type { Sample } from './sample.ts';

/** What was counted while one contender had its load for a moment. */
export interface Slice {
  readonly seconds: number;
  readonly retries: number;
  readonly latenciesMs: Distribution;
  /** Processor time of the leader's mysqld, of the leader's host, and of all members. */
  readonly serverMicroseconds: number;
  readonly hostMicroseconds: number;
  readonly allMicroseconds: number;
  /** That of the main threads of all nodes; absent for other systems than binraft. */
  readonly mainMicroseconds?: number;
  /** How long the followers then took to catch up; null if there was nothing to wait for. */
  readonly catchUpMs: number | null;
}

/** The slices of one round as one sample. */
export function sampleOfSlices(slices: readonly Slice[]): Omit<Sample, 'measure' | 'x'> {
  const sum = (name: Exclude<keyof Slice, 'latenciesMs'>): number =>
    slices.reduce((total, slice) => total + (slice[name] ?? 0), 0);
  const distribution = pooled(slices.map(({ latenciesMs }) => latenciesMs));
  const transactions = countOf(distribution);
  const hasNodes = sum('mainMicroseconds') > 0;
  const rounded = (value: number): number => Number(value.toPrecision(4));
  return {
    metrics: {
      throughput: transactions / sum('seconds'),
      overhead: sum('hostMicroseconds') / sum('serverMicroseconds'),
      cpuMicroseconds: sum('allMicroseconds') / transactions,
      leaderCpuMicroseconds: sum('hostMicroseconds') / transactions,
      ...(hasNodes && { mainMicroseconds: sum('mainMicroseconds') / transactions }),
      ignoredErrors: sum('retries'),
      ...(slices.some(({ catchUpMs }) => catchUpMs !== null) && {
        catchUpMs: sum('catchUpMs'),
        sustained: transactions / (sum('seconds') + sum('catchUpMs') / 1000),
      }),
    },
    distribution,
    slices: slices.map((slice) => ({
      throughput: rounded(countOf(slice.latenciesMs) / slice.seconds),
      overhead: rounded(slice.hostMicroseconds / slice.serverMicroseconds),
      cpuMicroseconds: rounded(slice.allMicroseconds / (countOf(slice.latenciesMs) || 1)),
      sustained: rounded(
        countOf(slice.latenciesMs) / (slice.seconds + (slice.catchUpMs ?? 0) / 1000),
      ),
      ...(hasNodes && {
        mainMicroseconds: rounded(
          (slice.mainMicroseconds ?? 0) / (countOf(slice.latenciesMs) || 1),
        ),
      }),
      medianMs: rounded(nearestRank(slice.latenciesMs, 0.5) ?? 0),
    })),
  };
}
