import { type EChartsOption, init, type LineSeriesOption } from 'echarts';
import type { ChartPlan, ComparisonPlan, ContenderPlan } from './core/comparison.ts';
import { cumulative } from './core/distribution.ts';
import { metric, pooledDistribution, roundValues, type TurnSample } from './core/sample.ts';
import { spreadOf } from './core/statistics.ts';

export interface ChartFile {
  readonly fileName: string;
  readonly title: string;
  readonly content: string;
}

const curvePointsMax = 200;
/** Okabe and Ito's palette, which people with any kind of colour vision can tell apart. */
const colours = ['#d55e00', '#0072b2', '#009e73', '#cc79a7', '#e69f00', '#56b4e9', '#000000'];
const axisName = { nameLocation: 'middle', nameGap: 30 } as const;

/** The charts of a comparison as SVG files; those for which nothing was measured are left out. */
export function renderCharts(
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): readonly ChartFile[] {
  return plan.charts.flatMap((chart) => {
    const option =
      chart.kind === 'throughput'
        ? throughputChart(chart, plan, samples)
        : distributionChart(chart, plan, samples);
    if (option === null) return [];
    const { title } = chart;
    return [{ fileName: `${plan.name}-${chart.name}.svg`, title, content: svgOf(title, option) }];
  });
}

/**
 * A dot is the median of the rounds, and the line through it reaches from the least to the most.
 */
function throughputChart(
  { measure }: Extract<ChartPlan, { kind: 'throughput' }>,
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): EChartsOption | null {
  const measured = samples.filter((sample) => sample.measure === measure);
  const xs = [...new Set(measured.map(({ x }) => x))].sort((left, right) => left - right);
  const series = plan.contenders.flatMap((contender, place): LineSeriesOption[] => {
    const points = xs.flatMap((x) => {
      const rounds = roundValues(
        samples,
        { contender: contender.name, measure, x },
        metric('throughput'),
      );
      const spread = spreadOf(rounds.map(({ value }) => value));
      return spread === null ? [] : [{ x: String(x), ...spread }];
    });
    if (points.length === 0) return [];
    const curve = curveOf(contender, place);
    const ranges = points.flatMap(({ x, min, max }) => [
      [x, min],
      [x, max],
      [x, null],
    ]);
    return [
      { ...curve, data: points.map(({ x, median }) => [x, median]), symbol: 'circle' },
      { ...curve, data: ranges, symbol: 'none', lineStyle: { width: 1 } },
    ];
  });
  if (series.length === 0) return null;
  return {
    xAxis: { ...axisName, type: 'category', name: plan.table.x, data: xs.map(String) },
    yAxis: { ...axisName, type: 'value', name: 'transactions per second', nameGap: 55 },
    series,
  };
}

function distributionChart(
  { curves }: Extract<ChartPlan, { kind: 'distribution' }>,
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): EChartsOption | null {
  const series = plan.contenders.flatMap((contender, place) =>
    curves.flatMap(({ measure, x }, at): LineSeriesOption[] => {
      const values = pooledDistribution(samples, { contender: contender.name, measure, x });
      // A logarithmic axis has no place for 0.
      const data = cumulative(values, curvePointsMax)
        .filter(({ value }) => value > 0)
        .map(({ value, share }) => [value, share * 100]);
      if (data.length === 0) return [];
      const name = curves.length === 1 ? contender.name : `${contender.name}: ${measure}`;
      return [{ ...curveOf(contender, place * curves.length + at), name, data, symbol: 'none' }];
    }),
  );
  if (series.length === 0) return null;
  const xName = `${plan.table.distribution}, ms`;
  return {
    xAxis: {
      ...axisName,
      type: 'log',
      name: xName,
      minorTick: { show: true, splitNumber: 9 },
      minorSplitLine: { show: true },
    },
    yAxis: { ...axisName, type: 'value', name: 'took at most this long, %', max: 100, nameGap: 55 },
    series,
  };
}

function curveOf({ name, isOurs }: ContenderPlan, colour: number): LineSeriesOption {
  return {
    type: 'line',
    name,
    color: colours[colour % colours.length] ?? '',
    symbolSize: 7,
    lineStyle: { width: isOurs ? 3 : 1.5 },
  };
}

function svgOf(title: string, option: EChartsOption): string {
  const chart = init(null, null, { renderer: 'svg', ssr: true, width: 780, height: 400 });
  try {
    chart.setOption({
      ...option,
      animation: false,
      backgroundColor: '#ffffff',
      title: { text: title, left: 70, top: 10, textStyle: { fontSize: 15 } },
      grid: { left: 80, right: 230, top: 50, bottom: 55 },
      legend: { orient: 'vertical', left: 565, top: 50 },
    });
    return `${chart.renderToSVGString()}\n`;
  } finally {
    chart.dispose();
  }
}
