import { numberText } from '../../base/latency-text.ts';
import { nearestRank } from '../../base/nearest-rank.ts';
import {
  type Metric,
  metric,
  pooledDistribution,
  ratioBetween,
  roundValues,
  type Series,
  type TurnSample,
} from './sample.ts';
import { spreadOf } from './statistics.ts';

// The figures in the tables of the pages. One that was not measured is a dash.

type Samples = readonly TurnSample[];

export function medianText(samples: Samples, series: Series, name: Metric): string {
  const values = roundValues(samples, series, metric(name)).map(({ value }) => value);
  return numberText(spreadOf(values)?.median ?? Number.NaN);
}

export function quantileText(samples: Samples, series: Series, share: number): string {
  return numberText(nearestRank(pooledDistribution(samples, series), share) ?? Number.NaN);
}

export function ratioText(samples: Samples, ours: Series, peer: string): string {
  const theirs = { ...ours, contender: peer };
  const spread = ratioBetween(samples, { ours, theirs, statistic: metric('throughput') });
  if (spread === null) return '-';
  return `${numberText(spread.median)} (${numberText(spread.min)} to ${numberText(spread.max)})`;
}
