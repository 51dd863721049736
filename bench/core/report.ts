import { numberText } from '../../base/latency-text.ts';
import { nearestRank } from '../../base/nearest-rank.ts';
import type { Verdict } from './bars.ts';
import type { ComparisonPlan, ContenderPlan } from './comparison.ts';
import {
  type Metric,
  metric,
  metricFormats,
  metricNames,
  p50,
  p99,
  pooledDistribution,
  ratioBetween,
  roundValues,
  type Series,
  type Statistic,
  type TurnSample,
} from './sample.ts';
import { median, type Spread, spreadOf } from './statistics.ts';

/** The content of a table, independent of its output format. */
export interface Table {
  readonly headers: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

const nothing = '-';

/**
 * A row per measure, x and contender: the median round with its spread, the latencies of all rounds
 * together, and the ratio of ours to it, pair by pair.
 */
export function resultTable(plan: ComparisonPlan, samples: readonly TurnSample[]): Table {
  const metrics = metricsIn(samples);
  const [reference] = plan.contenders;
  const hasX = plan.table.x !== '';
  const hasRatio = reference !== undefined && plan.contenders.length > 1;
  const { distribution } = plan.table;
  const headers = [
    'measure',
    ...(hasX ? [plan.table.x] : []),
    'contender',
    ...metrics.map(metricTitle),
    `${distribution} p50`,
    `${distribution} p99`,
    ...(hasRatio ? [`${reference.name} to this`] : []),
  ];
  const rows = groupsOf(samples).flatMap(({ measure, x }) =>
    plan.contenders.flatMap((contender) => {
      const series = { contender: contender.name, measure, x };
      if (!samples.some((sample) => matches(sample, series))) return [];
      return [
        [
          measure,
          ...(hasX ? [String(x)] : []),
          contender.name,
          ...metrics.map((name) => metricCell(samples, series, name)),
          ...[p50, p99].map((statistic) => distributionCell(samples, series, statistic)),
          ...(hasRatio ? [ratioCell(plan, samples, { reference, series })] : []),
        ],
      ];
    }),
  );
  return { headers, rows };
}

/** A row per target: the limit, the measured value, and whether the target is met. */
export function barTable(verdicts: readonly Verdict[]): Table {
  return {
    headers: ['what', 'target', 'measured', 'outcome'],
    rows: verdicts.map(({ bar, value, outcome }) => [
      bar.title,
      `${bar.limit.kind === 'at least' ? '≥' : '≤'} ${withUnit(String(bar.limit.value), bar.unit)}`,
      value === null ? nothing : barValue(value, bar.unit),
      outcome,
    ]),
  };
}

/**
 * The `summary` of a result file, which scripts read: a row per measure and x, a column per
 * contender, and `throughput (p50/p99)` in each cell. Measures with the same first contender share
 * a table. There is no table if nothing is varied.
 */
export function summaryTables(
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): readonly Table[] {
  if (plan.table.x === '') return [];
  const tookPart = (name: string, { measure, x }: Group): boolean =>
    samples.some((sample) => matches(sample, { contender: name, measure, x }));
  const names = plan.contenders.map(({ name }) => name);
  const byFirst = Map.groupBy(groupsOf(samples), (group) =>
    names.find((name) => tookPart(name, group)),
  );
  return [...byFirst.values()].map((groups) => {
    const columns = names.filter((name) => groups.some((group) => tookPart(name, group)));
    return {
      headers: ['measure', plan.table.x, ...columns],
      rows: groups.map(({ measure, x }) => [
        measure,
        String(x),
        ...columns.map((contender) => summaryCell(samples, { contender, measure, x })),
      ]),
    };
  });
}

export function markdownTable({ headers, rows }: Table): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(headers), `|${'---|'.repeat(headers.length)}`, ...rows.map(line)].join('\n');
}

function barValue(value: Spread, unit: Verdict['bar']['unit']): string {
  const middle = withUnit(numberText(value.median), unit);
  return value.min === value.max
    ? middle
    : `${middle} (${numberText(value.min)} to ${numberText(value.max)})`;
}

function withUnit(text: string, unit: Verdict['bar']['unit']): string {
  return unit === '' ? text : `${text} ${unit}`;
}

function metricTitle(name: Metric): string {
  const { title, unit } = metricFormats[name];
  return unit === '' ? title : `${title}, ${unit}`;
}

function metricCell(samples: readonly TurnSample[], series: Series, name: Metric): string {
  const spread = spreadOf(roundValues(samples, series, metric(name)).map(({ value }) => value));
  if (spread === null) return nothing;
  const text = (value: number): string => value.toFixed(metricFormats[name].digits);
  if (spread.min === spread.max) return text(spread.median);
  return `${text(spread.median)} (${text(spread.min)} to ${text(spread.max)})`;
}

function summaryCell(samples: readonly TurnSample[], series: Series): string {
  if (!samples.some((sample) => matches(sample, series))) return nothing;
  const throughputs = roundValues(samples, series, metric('throughput')).map(({ value }) => value);
  const values = pooledDistribution(samples, series);
  const figures = [median(throughputs), nearestRank(values, 0.5), nearestRank(values, 0.99)];
  const [throughput, middle, tail] = figures.map((figure) => numberText(figure ?? Number.NaN));
  return `${throughput} (${middle}/${tail})`;
}

function distributionCell(
  samples: readonly TurnSample[],
  series: Series,
  statistic: typeof p50,
): string {
  if (statistic.kind !== 'quantile') return nothing;
  const value = nearestRank(pooledDistribution(samples, series), statistic.share);
  return value === null ? nothing : `${numberText(value)} ms`;
}

function ratioCell(
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
  pair: { readonly reference: ContenderPlan; readonly series: Series },
): string {
  const { reference, series } = pair;
  if (series.contender === reference.name) return nothing;
  const statistic: Statistic = plan.table.ratioOf;
  const ours = { ...series, contender: reference.name };
  const spread = ratioBetween(samples, { ours, theirs: series, statistic });
  if (spread === null) return nothing;
  return `${numberText(spread.median)} (${numberText(spread.min)} to ${numberText(spread.max)})`;
}

function metricsIn(samples: readonly TurnSample[]): readonly Metric[] {
  const used = new Set(samples.flatMap((sample) => Object.keys(sample.metrics)));
  return metricNames.filter((name) => used.has(name));
}

type Group = Pick<Series, 'measure' | 'x'>;

/** Measures in the order of their first sample, and their xs ascending. */
function groupsOf(samples: readonly TurnSample[]): readonly Group[] {
  const measures = [...new Set(samples.map(({ measure }) => measure))];
  return measures.flatMap((measure) => {
    const xs = samples.filter((sample) => sample.measure === measure).map(({ x }) => x);
    return [...new Set(xs)].sort((left, right) => left - right).map((x) => ({ measure, x }));
  });
}

function matches(sample: TurnSample, series: Series): boolean {
  return (
    sample.contender === series.contender &&
    sample.measure === series.measure &&
    sample.x === series.x
  );
}
