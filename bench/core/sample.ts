import { type Distribution, pooled } from '../../base/distribution.ts';
import { nearestRank } from '../../base/nearest-rank.ts';
import {
  pairByRound,
  type RoundValue,
  ratioInterval,
  type Spread,
  spreadOf,
} from './statistics.ts';

/** The result of one measure for one contender in one round. */
export interface Sample {
  /** For example, `oltp_insert` or `planned transfer`. */
  readonly measure: string;
  /** The varied parameter, such as the number of threads; 0 if nothing is varied. */
  readonly x: number;
  readonly metrics: Readonly<Partial<Record<Metric, number>>>;
  /** Latencies or write gaps in milliseconds. Reports show their median and 99th percentile. */
  readonly distribution: Distribution;
  /** The metrics second by second, for measures that are charted over time. */
  readonly timeline?: readonly TimelinePoint[];
  /** The metrics of each slice. Those at the same position of a round are neighbours in time. */
  readonly slices?: readonly Sample['metrics'][] | undefined;
}

/** The measure of a system without any load. */
export const idleMeasure = 'idle';

/** The metrics of one second, counted from the start of a measure. */
export interface TimelinePoint {
  readonly second: number;
  readonly metrics: Readonly<Partial<Record<Metric, number>>>;
}

/** The metrics that a sample can have. Each also needs an entry in `metricFormats`. */
export const metricNames = [
  'throughput',
  'overhead',
  'sustained',
  'catchUpMs',
  'ignoredErrors',
  'dipPercent',
  'megabytesPerSecond',
  'startMs',
  'memoryMiB',
  'memoryRiseMiB',
  'cpuMicroseconds',
  'leaderCpuMicroseconds',
  'mainMicroseconds',
  'cpuPercent',
  'diskKiB',
  'writtenKiB',
  'writtenMiB',
  'diskRiseMiB',
  'seconds',
  'lagSeconds',
  'takeOverSeconds',
  'slowestMs',
  'medianMs',
  'recoverySeconds',
  'lostSeconds',
  'noticeSeconds',
  'cachedMiB',
] as const;
export type Metric = (typeof metricNames)[number];

/** How a metric is shown. */
export interface MetricFormat {
  readonly title: string;
  readonly unit: string;
  readonly digits: number;
}

export const metricFormats: Readonly<Record<Metric, MetricFormat>> = {
  throughput: { title: 'throughput', unit: '/s', digits: 0 },
  /** The processor time of the leader's host, divided by that of its mysqld. */
  overhead: { title: 'overhead', unit: '', digits: 2 },
  /** The throughput when the followers' catch-up time is included, so that deferred work counts. */
  sustained: { title: 'with catch-up', unit: '/s', digits: 0 },
  /** The time from the end of a load until all followers have applied it. */
  catchUpMs: { title: 'followers behind', unit: 'ms', digits: 0 },
  /** Deadlocks and lock waits, which the load generator tries again. */
  ignoredErrors: { title: 'deadlocks', unit: '', digits: 0 },
  /** How much less is written in the second around an event. */
  dipPercent: { title: 'dip', unit: '%', digits: 1 },
  /** The payload rate, in millions of bytes. */
  megabytesPerSecond: { title: 'payload', unit: 'MB/s', digits: 1 },
  /** The time from the start of a process until it listens for clients. */
  startMs: { title: 'start', unit: 'ms', digits: 0 },
  /** The peak private memory of the largest member. */
  memoryMiB: { title: 'memory', unit: 'MiB', digits: 0 },
  /** That peak, minus the memory before the load. */
  memoryRiseMiB: { title: 'memory above idle', unit: 'MiB', digits: 0 },
  /**
   * The CPU time of all members, without the client. Other load on the machine hardly affects it.
   */
  cpuMicroseconds: { title: 'CPU of members', unit: 'µs each', digits: 0 },
  /** The part of that time which the primary's host would bear. */
  leaderCpuMicroseconds: { title: 'CPU of leader', unit: 'µs each', digits: 0 },
  /** The part of that time which the main threads of all binraft nodes take. */
  mainMicroseconds: { title: 'main threads', unit: 'µs each', digits: 0 },
  cpuPercent: { title: 'CPU of members', unit: '% of a core', digits: 1 },
  /** Sent to the disk by all members, in whole pages. */
  diskKiB: { title: 'disk', unit: 'KiB each', digits: 1 },
  /** Written to files and sockets by all members. */
  writtenKiB: { title: 'written', unit: 'KiB each', digits: 1 },
  /** Sent to the disk by all processes during one action. */
  writtenMiB: { title: 'written', unit: 'MiB', digits: 0 },
  /** The peak size of a node's directory above its size before, on the node where that is most. */
  diskRiseMiB: { title: 'extra disk space', unit: 'MiB', digits: 0 },
  seconds: { title: 'duration', unit: 's', digits: 0 },
  /** The age of the best replica's data. */
  lagSeconds: { title: 'lag', unit: 's', digits: 1 },
  /** The best replica's estimate of the time that it needs to become the primary. */
  takeOverSeconds: { title: 'estimate to take over', unit: 's', digits: 1 },
  slowestMs: { title: 'slowest', unit: 'ms', digits: 0 },
  /** Only slices have it, so that a ratio of latencies gets an interval. */
  medianMs: { title: 'median latency', unit: 'ms', digits: 2 },
  /** The time from the clients' pause until they have 90% of their earlier throughput. */
  recoverySeconds: { title: 'until 90%', unit: 's', digits: 2 },
  /** The requests that were not answered, in seconds of the earlier throughput. */
  lostSeconds: { title: 'equivalent downtime', unit: 's', digits: 1 },
  /** The time from a command until the clients' pause. */
  noticeSeconds: { title: 'before the pause', unit: 's', digits: 1 },
  /** The data in the buffer pool of the colder replica, before the event. */
  cachedMiB: { title: 'cached on a replica', unit: 'MiB', digits: 0 },
};

/** A sample with its contender and round. */
export interface TurnSample extends Sample {
  readonly contender: string;
  readonly round: number;
}

/** One number of a sample: a metric, or a quantile of its distribution. */
export type Statistic =
  | { readonly kind: 'metric'; readonly name: Metric }
  | { readonly kind: 'quantile'; readonly share: number };

export const p50: Statistic = { kind: 'quantile', share: 0.5 };
export const p99: Statistic = { kind: 'quantile', share: 0.99 };

export function metric(name: Metric): Statistic {
  return { kind: 'metric', name };
}

/** Selects the samples of one contender, one measure and one x. */
export interface Series {
  readonly contender: string;
  readonly measure: string;
  readonly x: number;
}

/** Returns null if the sample lacks the statistic. */
export function statisticOf(sample: Sample, statistic: Statistic): number | null {
  switch (statistic.kind) {
    case 'metric':
      return sample.metrics[statistic.name] ?? null;
    case 'quantile':
      return nearestRank(sample.distribution, statistic.share);
  }
}

export function samplesOf(samples: readonly TurnSample[], series: Series): readonly TurnSample[] {
  return samples.filter(
    (sample) =>
      sample.contender === series.contender &&
      sample.measure === series.measure &&
      sample.x === series.x,
  );
}

export function roundValues(
  samples: readonly TurnSample[],
  series: Series,
  statistic: Statistic,
): readonly RoundValue[] {
  return samplesOf(samples, series).flatMap((sample) => {
    const value = statisticOf(sample, statistic);
    return value === null ? [] : [{ round: sample.round, value }];
  });
}

/** The distributions of all rounds as one. */
export function pooledDistribution(samples: readonly TurnSample[], series: Series): Distribution {
  return pooled(samplesOf(samples, series).map(({ distribution }) => distribution));
}

/**
 * Our statistic divided by theirs. For slices, that is the mean ratio with its 95% interval. For
 * turns, it is the median round with the range. Null if the two were never measured side by side.
 */
export function ratioBetween(
  samples: readonly TurnSample[],
  pair: { readonly ours: Series; readonly theirs: Series; readonly statistic: Statistic },
): Spread | null {
  const { ours, theirs, statistic } = pair;
  const ratios = (values: typeof roundValues): readonly number[] =>
    pairByRound(
      values(samples, ours, statistic),
      values(samples, theirs, statistic),
      (our, their) => our / their,
    );
  return ratioInterval(ratios(sliceValues)) ?? spreadOf(ratios(roundValues));
}

/** Numbers the slices of all rounds as rounds of their own. A slice without work has no ratio. */
function sliceValues(
  samples: readonly TurnSample[],
  series: Series,
  statistic: Statistic,
): readonly RoundValue[] {
  if (statistic.kind !== 'metric') return [];
  return samplesOf(samples, series)
    .flatMap(({ slices = [] }) => slices)
    .map((slice, round) => ({ round, value: slice[statistic.name] ?? 0 }))
    .filter(({ value }) => value > 0);
}
